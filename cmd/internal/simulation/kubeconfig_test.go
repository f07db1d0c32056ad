package simulation

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/e2e/history"
)

func TestKubeconfigAvoidsAPartitionedControlPlane(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		requireDefault := func(host string) {
			config, err := clientcmd.RESTConfigFromKubeConfig([]byte(s.exits(0, "kubeconfig").Stdout))
			must(t, err)
			if want := fmt.Sprintf("https://%s:6443", s.Address(host)); config.Host != want {
				t.Errorf("the default server is %s, want %s", config.Host, want)
			}
		}
		s.reach("cp-1 cp-2 cp-3")
		requireDefault("cp-1")
		s.Inflict(history.Partition, "cp-1")
		s.Pass(time.Minute)
		requireDefault("cp-2")
	})
}
