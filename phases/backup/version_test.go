package backup

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/phases/clients/etcdapi"
)

func TestVersionOfABackup(t *testing.T) {
	withKubelets := func(storage string, versions ...string) string {
		nodes := map[string]runtime.Object{}
		for _, v := range versions {
			nodes["/registry/minions/"+v] = &corev1.Node{
				TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, Status: corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{KubeletVersion: v}},
			}
		}
		return database(t, storage, nodes)
	}
	for name, c := range map[string]struct {
		backup Kept
		want   string
	}{
		"recorded":                   {Kept{Record: &Record{Kubernetes: "v1.36.2", Snapshot: etcdapi.Snapshot{Storage: "3.6.0"}}}, "v1.36.2"},
		"recorded after etcd's step": {Kept{Record: &Record{Kubernetes: "v1.36.2", Snapshot: etcdapi.Snapshot{Storage: "3.7.0"}}}, "v1.37."},
		"from a host":                {Kept{Path: withKubelets("3.6.0", "v1.35.1", "v1.36.2"), Record: &Record{}}, "v1.36.2"},
		"from etcdctl":               {Kept{Path: withKubelets("", "v1.35.1")}, "v1.35.1"},
		"after etcd's step":          {Kept{Path: withKubelets("3.7.0", "v1.36.2")}, "v1.37."},
		"no nodes":                   {Kept{Path: withKubelets("3.6.0")}, ""},
	} {
		got := ""
		if v := Version(c.backup); v != nil {
			got = v.Original()
		}
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
