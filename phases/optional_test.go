package phases_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"clusterctl/components/optional"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/spec"
)

// TestOptionalComponentsRemoveWhatTheyInstall compares each row's Absent with the difference that the row makes to a cluster.
func TestOptionalComponentsRemoveWhatTheyInstall(t *testing.T) {
	aws, err := os.ReadFile(filepath.Join("..", "examples", "aws.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	ssh := phasetest.SSHSpec("v1.37.4", 3, 1, "")
	cases := map[string]struct {
		text   string
		toggle func(s *spec.Cluster, on bool)
	}{
		"aws-cloud-controller-manager": {string(aws), func(s *spec.Cluster, on bool) { s.Spec.Provider.AWS.CloudController.Enabled = &on }},
		"clusterctl-vip": {ssh, func(s *spec.Cluster, on bool) {
			if on {
				s.Spec.ControlPlane.VirtualIP = "192.0.2.200"
			}
		}},
		"clusterctl-autoscaler": {ssh, func(s *spec.Cluster, on bool) {
			if on {
				s.Spec.Workers[0].Autoscaling = &spec.Autoscaling{Max: 1}
			}
		}},
		"clusterctl-offsite": {ssh, func(s *spec.Cluster, on bool) {
			if s.Spec.Etcd.BackupBucket = new(spec.Bucket); on {
				s.Spec.Etcd.BackupUpload = &spec.BackupUpload{InstanceRole: true}
			}
		}},
	}
	for _, row := range optional.All() {
		c, ok := cases[row.Name]
		if !ok {
			t.Errorf("%s has no test case", row.Name)
			continue
		}
		keys := map[bool][]resource.Key{}
		var host string
		for _, on := range []bool{false, true} {
			s, inv := phasetest.Parse(t, c.text)
			c.toggle(s, on)
			model := phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t))
			wants, err := engine.Wants(model, phases.Up())
			if err != nil {
				t.Fatal(err)
			}
			host = inv.ControlPlanes()[0].Name
			for _, r := range wants {
				if k := r.Key(); k.Host == host && (k.Kind == resource.KindFile || k.Kind == resource.KindUnit) {
					keys[on] = append(keys[on], k)
				}
			}
			missing, err := cluster.MissingArtifacts(s, nil)
			if err != nil || slices.Contains(missing, row.Name) != on {
				t.Errorf("%s enabled %v: the bundle must have %v; error %v", row.Name, on, missing, err)
			}
		}
		added := slices.DeleteFunc(keys[true], func(k resource.Key) bool { return slices.Contains(keys[false], k) })
		if len(added) == 0 {
			t.Errorf("%s installs nothing", row.Name)
		}
		for _, k := range added {
			if !slices.ContainsFunc(row.Absent(host), func(r resource.Resource) bool { return slices.Contains(r.(resource.Ending).Ends(), k) }) {
				t.Errorf("%s leaves %s behind", row.Name, k)
			}
		}
	}
}
