package kubeadm

import "testing"

func TestExtraConfigurationKeepsTheFixturesSettings(t *testing.T) {
	const base = "apiServer:\n  extraArgs:\n  - a\nclusterName: kubernetes\n"
	for _, c := range []struct{ name, extra, want string }{
		{"empty", "", base},
		{"scalar", "clusterName: shop", "apiServer:\n  extraArgs:\n  - a\nclusterName: shop\n"},
		{"map and list", "apiServer: {certSANs: [x], extraArgs: [b]}", "apiServer:\n  certSANs:\n  - x\n  extraArgs:\n  - a\n  - b\nclusterName: kubernetes\n"},
	} {
		if got, err := mergeYAML([]byte(base), []byte(c.extra)); err != nil || string(got) != c.want {
			t.Errorf("%s: got %q, %v; want %q", c.name, got, err, c.want)
		}
	}
}
