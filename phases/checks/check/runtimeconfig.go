package check

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/hashicorp/go-version"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// unservedAPIs warns about the API versions that --runtime-config enables although a Kubernetes version has removed them.
// The API server accepts such an entry, and skips it.
func unservedAPIs(kubernetes, runtimeConfig string) (out []finding.Finding) {
	target, err := version.NewSemver(kubernetes)
	if err != nil {
		return nil // Validation reports it.
	}
	for entry := range strings.SplitSeq(runtimeConfig, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(entry), "=")
		api, err := schema.ParseGroupVersion(name)
		if err != nil || value == "false" {
			continue
		}
		if removed := removedIn(api); removed > 0 && target.Segments()[1] >= removed {
			out = append(out, finding.Finding{Check: "deprecated-settings", Severity: finding.SeverityWarning,
				Message: fmt.Sprintf("runtime-config enables %s, which Kubernetes does not serve from version 1.%d", name, removed),
				Remedy:  remedy.Do("move its clients to a newer API version, and remove the entry from spec.kubernetes.apiServerArgs")})
		}
	}
	return out
}

// removedIn returns the minor version that removes the last kind of an API version, or 0 if none is known to.
func removedIn(api schema.GroupVersion) (last int) {
	for _, kind := range scheme.Scheme.KnownTypes(api) {
		lifecycle, ok := reflect.TypeAssert[interface{ APILifecycleRemoved() (major, minor int) }](reflect.New(kind))
		if !ok {
			continue
		}
		_, minor := lifecycle.APILifecycleRemoved()
		last = max(last, minor)
	}
	return last
}
