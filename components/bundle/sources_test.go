package bundle

import (
	"errors"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestOnlyACopyWithTheRightChecksumIsUsed(t *testing.T) {
	const genuine = "genuine"
	a := Artifact{Name: "runc", SHA256: sha256Hex([]byte(genuine)), Size: int64(len(genuine))}
	with := func(content string) Copy {
		return Copy{Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }}
	}
	invalid := []Copy{with("altered"), with("gen"), with(genuine + " and more"), {Open: func() (io.ReadCloser, error) { return nil, io.ErrClosedPipe }}}
	described := Describe(t.TempDir(), Manifest{Artifacts: []Artifact{a}})
	fetch := func(copies ...Copy) error {
		return described.WithCopies(t.Context(), func(Artifact) iter.Seq[Copy] { return slices.Values(copies) }).Fetch(a)
	}

	if err := fetch(invalid...); err == nil {
		t.Error("an invalid copy was accepted")
	}
	if _, err := os.Stat(described.Path(a)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("an invalid copy was stored: %v", err)
	}
	if err := fetch(append(invalid, with(genuine))...); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(described.Path(a)); err != nil || string(got) != genuine {
		t.Errorf("the store has %q: %v", got, err)
	}
	if err := fetch(); err != nil {
		t.Errorf("the stored copy was not used: %v", err)
	}
}
