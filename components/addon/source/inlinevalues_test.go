package source

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestSizeOfValuesIsLimited(t *testing.T) {
	for size, refused := range map[int]bool{16 << 20: false, 16<<20 + 1: true} {
		r := Reader{Dir: t.TempDir()}
		if err := os.WriteFile(filepath.Join(r.Dir, "values.yaml"), []byte("a: "+strings.Repeat("x", size-3)), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := r.values(spec.Chart{ValuesFiles: []string{"values.yaml"}})
		if (err != nil) != refused || refused && !strings.HasSuffix(err.Error(), "values.yaml: the file is larger than 16 MiB") {
			t.Errorf("%d bytes: error %v", size, err)
		}
	}
}

func TestInlineValuesEqualAValuesFile(t *testing.T) {
	for _, values := range []string{
		`{public: no, debug: off, day: 2024-01-01}`,
		`{a: [y, Y, yes, Yes, YES, yEs, n, N, No, NO, on, On, ON, Off, OFF, true, False, "no", 'on', !!str no, !!bool yes]}`,
		`{a: [2024-01-01T10:00:00+02:00, 2024-1-1, 2024-01-01 10:00:00, "2024-01-01", 12:30, 1:2:3]}`,
		`{a: [0644, 0o17, 0x1F, 0b11, 1_000, 1e3, 1.10, 08, +1, .5, 12345678901234567890, ~, null, "", =, !!binary aGk=], b: }`,
		`{on: a, n: b, tcp: {5432: db, 0x10: a, 1.50: b, 2024-01-01: c, "y": d, "": e}}`,
		`{base: &b {a: no, c: &c off}, copy: *b, more: {<<: *b, a: yes}, list: [*c]}`,
	} {
		r := Reader{Dir: t.TempDir()}
		if err := os.WriteFile(filepath.Join(r.Dir, "values.yaml"), []byte(values), 0o600); err != nil {
			t.Fatal(err)
		}
		want, err := r.values(spec.Chart{ValuesFiles: []string{"values.yaml"}})
		if err != nil {
			t.Fatal(err)
		}
		c, err := spec.Parse("c.yaml", []byte(`{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: a}, spec: {kubernetes: {version: v1.37.4},
  provider: {local: {}}, controlPlane: {replicas: 1}, addons: {charts: [{name: a, chart: ./a, values: `+values+`}]}}}`))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := r.values(c.Spec.Addons.Charts[0]); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("inline: %v\nfile:   %v\nerror %v", got, want, err)
		}
	}
}
