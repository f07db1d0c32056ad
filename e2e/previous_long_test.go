//go:build long

package e2e

import (
	"os/exec"
	"testing"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
)

// TestAClusterOfThePreviousReleaseContinues starts from the last release of cluster formats 1 and 2.
func TestAClusterOfThePreviousReleaseContinues(t *testing.T) {
	t.Parallel()
	for _, r := range []struct {
		commit string
		format int
	}{{"4abefdbfcfde97a90c797635ef8e4cba3e02bd58", release.Format1}, {"427cb431939505c52fafd6676a6021da096b161f", release.Format2}} {
		t.Run(r.commit[:8], func(t *testing.T) { continuesFrom(t, previousBinary(t, r.commit), r.format) })
	}
}

func continuesFrom(t *testing.T, previous string, format int) {
	c := harness.NewCluster(t, "e2e-previous", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-previous}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider: {local: {}}
  controlPlane: {replicas: 1}
`)
	for _, args := range [][]string{{"up", c.Spec, "--yes"}, {"etcd", "backup", c.Spec}} {
		if out, err := exec.CommandContext(t.Context(), previous, args...).CombinedOutput(); err != nil {
			t.Fatalf("previous release, %v: %v\n%s", args, err, out)
		}
	}
	c.Kubectl(t, "run", "workload", "--image="+release.PauseImage, `--overrides={"spec":{"tolerations":[{"operator":"Exists"}]}}`)
	c.Kubectl(t, "wait", "pod/workload", "--for=condition=Ready", "--timeout=120s")
	container := func() string {
		return c.Kubectl(t, "get", "pod/workload", "--output=jsonpath={.status.containerStatuses[0].containerID}")
	}
	dnsImage := func() string {
		return c.Kubectl(t, "get", "deployment/coredns", "--namespace=kube-system", "--output=jsonpath={.spec.template.spec.containers[0].image}")
	}
	before, imageBefore := container(), dnsImage()
	withoutBundle := func(args ...string) {
		t.Helper()
		c.CLI(t, append(args, c.Spec, "--bundle-dir", t.TempDir())...).Exits(t, 0)
	}
	withoutBundle("status")
	withoutBundle("certs", "check")
	c.CLI(t, "etcd", "backups", c.Spec).Exits(t, 0).Says(t, ".db")

	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	withoutBundle("plan", "--detailed-exitcode")
	if after := container(); after != before {
		t.Errorf("the workload was restarted: %s, then %s", before, after)
	}
	if after := dnsImage(); after != imageBefore {
		t.Errorf("CoreDNS has another image name: %s, then %s", imageBefore, after)
	}
	if id, _, err := c.State().Identity(); err != nil || id.Format.Version != release.CurrentFormat || id.Format.Created != format {
		t.Errorf("format %+v, error %v", id.Format, err)
	}

	c.Edit(t, harness.KubernetesVersion, "v1.30.0") // as if support for the cluster's minor version had ended
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, harness.KubernetesVersion)
	withoutBundle("etcd", "backup")
	withoutBundle("down", "--yes")
}

// TestUpdatingTheCLIRestartsNothing applies the spec of a cluster that the latest release created.
func TestUpdatingTheCLIRestartsNothing(t *testing.T) {
	t.Parallel()
	updateRestartsNothing(t, previousBinary(t, "44ac0d1c"))
}
