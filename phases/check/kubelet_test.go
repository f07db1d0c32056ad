package check

import (
	"strings"
	"testing"

	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/provision/spec"
)

func TestAPartialEvictionFlagIsAWarning(t *testing.T) {
	for thresholds, warned := range map[string]bool{"memory.available<1Gi": true, "memory.available<1Gi,nodefs.available<5%": false} {
		s := &spec.Cluster{}
		s.Spec.Kubernetes.KubeletArgs = map[string]string{"eviction-hard": thresholds}
		found := kubeletArgs(t.Context(), &engine.Env{Cluster: &cluster.Cluster{Wanted: cluster.Wanted{Spec: s}}})
		if (len(found) == 1) != warned {
			t.Fatalf("%s: found %+v", thresholds, found)
		}
		if warned && !strings.Contains(string(found[0].Remedy), "correct this entry, or replace it with a valid setting in spec.kubernetes.kubeletConfig") {
			t.Errorf("remedy %q", found[0].Remedy)
		}
	}
}
