package main

import (
	"os"
	"path/filepath"

	"clusterctl/components/release"
)

// upstreamPins returns the version of each library that a Kubernetes release holds back on purpose.
func upstreamPins(kubernetes string) (map[string]string, error) {
	var source struct{ Dir string }
	if err := ask(&source, "mod", "download", "-json", release.KubernetesModule+"@"+kubernetes); err != nil {
		return nil, err
	}
	return release.UpstreamPins(os.DirFS(source.Dir))
}

// violatedPins returns the pins that the modules which build Kubernetes do not obey, by module directory.
// Other projects, such as containerd, keep the versions that they require.
func violatedPins(root string, r release.Release, pins map[string]string) (map[string]map[string]string, error) {
	out := map[string]map[string]string{}
	for _, c := range r.Components {
		if c.Module != release.KubernetesModule {
			continue
		}
		libraries, err := required(filepath.Join(root, c.Dir, "go.mod"))
		if err != nil {
			return nil, err
		}
		for library, pin := range pins {
			if have := libraries[library]; have == "" || have == pin {
				continue
			}
			if out[c.Dir] == nil {
				out[c.Dir] = map[string]string{}
			}
			out[c.Dir][library] = pin
		}
	}
	return out, nil
}
