//go:build soak

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
)

// TestObservationOfPods covers the faults that only a test from a pod, or of the failing path, can find.
func TestObservationOfPods(t *testing.T) {
	s := foundSite(t, "e2e-observe", harness.KubernetesVersion, 1, 1)
	worker := s.workers[0]
	s.Kubectl(t, "run", "tenant", "--image="+release.NewFormat().ImageName(release.PauseImage))
	s.Kubectl(t, "wait", "pod/tenant", "--for=condition=Ready", "--timeout=2m")
	// No policy keeps a pod from the API server on its own node.
	s.Kubectl(t, "cordon", s.planes[0])
	s.Kubectl(t, "delete", "pods", "--namespace=kube-system", "--selector=k8s-app=kube-dns")
	s.Kubectl(t, "rollout", "status", "--namespace=kube-system", "deployment/coredns")
	s.Kubectl(t, "uncordon", s.planes[0])
	s.Run(t, []harness.Scenario{
		{Name: "Healthy", Run: func(t *testing.T, c *harness.Cluster) {
			var seen struct{ Untested []json.RawMessage }
			if err := json.Unmarshal([]byte(c.CLI(t, "status", c.Spec, "-o", "json").Exits(t, 0).Stdout), &seen); err != nil || len(seen.Untested) > 0 {
				t.Errorf("untested: %s, error %v", seen.Untested, err)
			}
		}},
		{Name: "DefaultDeny", Run: denyKubeSystem},
		{Name: "HungMount", Run: func(t *testing.T, c *harness.Cluster) {
			const daemonless = "exec 9<>/run/fuse && mount -i -t fuse -o fd=9,rootmode=40000,user_id=0,group_id=0 dead /mnt && exec tail -f /dev/null"
			c.Shell(t, worker, "mknod /dev/fuse c 10 229; ln -sf /dev/fuse /run/fuse && systemd-run --unit hung sh -c '"+daemonless+"'")
			defer c.Shell(t, worker, "systemctl stop hung && umount --lazy /mnt")
			everydayFault{first: []string{worker, "/mnt does not respond"}, step: "restore the server"}.await(t, c, false)
		}},
		{Name: "VPNRoute", Run: func(t *testing.T, c *harness.Cluster) {
			c.Shell(t, worker, "ip link add vpn0 type veth peer name vpn1 && ip link set vpn0 up arp off && ip link set vpn1 up && ip route add 10.244.0.0/16 dev vpn0 table 52 && ip rule add pref 100 lookup 52")
			defer c.AwaitNoProblems(t)
			defer c.Shell(t, worker, "ip rule del pref 100 && ip link del vpn0")
			everydayFault{first: []string{worker, "routing table 52"}, step: "routes of vpn0"}.await(t, c, false)
		}},
	})
}

// denyKubeSystem requires that the commands of doctor's steps make DNS and the add-ons work beside a default-deny policy.
func denyKubeSystem(t *testing.T, c *harness.Cluster) {
	const deny = `{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny", "namespace": "kube-system"},
"spec": {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]}}`
	manifest := filepath.Join(t.TempDir(), "deny.json")
	if err := os.WriteFile(manifest, []byte(deny), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Kubectl(t, "apply", "--filename", manifest)
	defer c.AwaitNoProblems(t)
	defer c.Kubectl(t, "delete", "networkpolicies", "--all", "--namespace", "kube-system")
	harness.Eventually(t, time.Minute, "status fails", func(context.Context) error {
		if r := c.CLI(t, "status", c.Spec); r.Code != 1 {
			return fmt.Errorf("exit code %d:\n%s", r.Code, r.Stdout)
		}
		return nil
	})
	t.Log(c.CLI(t, "doctor", c.Spec).Exits(t, 1).Stdout)
	var report struct{ NextSteps []struct{ Args []string } }
	result := c.CLI(t, "doctor", c.Spec, "-o", "json").Exits(t, 1)
	result.Says(t, `"pod-dns"`, `"blocked-addon"`, "kube-system/deny")
	if err := json.Unmarshal([]byte(result.Stdout), &report); err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	if err := os.Symlink(harness.Paths.Program, filepath.Join(bin, "clusterctl")); err != nil {
		t.Fatal(err)
	}
	for _, step := range report.NextSteps {
		if len(step.Args) > 0 && step.Args[0] == "sh" {
			harness.Command{Program: "sh", Args: step.Args[1:], Env: append(slices.Clone(c.Env), "PATH="+bin+":"+os.Getenv("PATH"))}.Run(t).Exits(t, 0)
		}
	}
	c.AwaitNoProblems(t)
}
