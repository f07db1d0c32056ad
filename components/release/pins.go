package release

import (
	"encoding/json"
	"fmt"
	"io/fs"
)

// UpstreamPins returns the version of each library that a Kubernetes source tree holds back on purpose.
func UpstreamPins(source fs.FS) (map[string]string, error) {
	const name = "hack/unwanted-dependencies.json"
	text, err := fs.ReadFile(source, name)
	if err != nil {
		return nil, err
	}
	var policy struct {
		Spec struct {
			PinnedModules map[string]struct{ Version string }
		}
	}
	if err := json.Unmarshal(text, &policy); err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", name, err)
	}
	pins := map[string]string{}
	for library, pin := range policy.Spec.PinnedModules {
		pins[library] = pin.Version
	}
	return pins, nil
}
