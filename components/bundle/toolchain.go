package bundle

import (
	"context"
	"errors"
	"fmt"
	"go/version"
	"os"
	"os/exec"
	"strings"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// toolchain is the selected Go toolchain and the platform that it builds for.
type toolchain struct {
	goos, goarch string
	name         string // the value of GOTOOLCHAIN that selects it
	version      string // as go env GOVERSION reports it
}

// installedToolchain is the value of GOTOOLCHAIN that selects the go command on PATH.
const installedToolchain = "local"

// findToolchain selects the toolchain that GOTOOLCHAIN names, or else the pinned one. The go command downloads it.
// Values without a version select nothing, because Go's container images and some distributions set "local" for everyone.
// If the pinned toolchain cannot be downloaded, the installed one is used, so that air-gapped builds still work.
func findToolchain(ctx context.Context, goos, goarch string) (toolchain, error) {
	t := toolchain{goos: goos, goarch: goarch}
	candidates := []string{release.GoToolchain(), installedToolchain}
	if name, _, _ := strings.Cut(os.Getenv("GOTOOLCHAIN"), "+"); strings.HasPrefix(name, "go") {
		candidates = []string{name}
	}
	var err error
	for _, t.name = range candidates {
		var out []byte
		if out, err = t.run(ctx, "/", "env", "GOVERSION"); err == nil {
			t.version = strings.TrimSpace(string(out))
			return t, nil
		}
	}
	if errors.Is(err, exec.ErrNotFound) || t.name == installedToolchain {
		return t, &remedy.Error{Err: fmt.Errorf("building requires Go: %w", err), Remedy: installGo}
	}
	return t, &remedy.Error{Err: fmt.Errorf("the Go toolchain %s is not available: %w", t.name, err), Remedy: selectGo}
}

const (
	installGo remedy.Text = "install a current Go toolchain from https://go.dev/dl"
	selectGo  remedy.Text = "set GOTOOLCHAIN to a Go version that is installed or that your module proxy serves"
)

// checkGo refuses a toolchain that is older than the go line of a module.
func (t toolchain) checkGo(subject, need string) error {
	have := release.GoVersion(t.version)
	if !version.IsValid(have) || version.Compare(have, "go"+need) >= 0 {
		return nil
	}
	return &remedy.Error{Err: fmt.Errorf("%s requires Go %s or later, but the toolchain is %s", subject, need, have), Remedy: selectGo}
}
