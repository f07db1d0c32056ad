//go:build soak

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/vip"
	"clusterctl/e2e/harness"
	"clusterctl/pki"
)

const virtualIP = "10.89.236.2"

var vipPlanes = []string{"e2e-vip-cp-1", "e2e-vip-cp-2", "e2e-vip-cp-3"}

// TestVirtualIPAndReboot runs on three control-plane hosts. The admin kubeconfig uses the virtual IP.
func TestVirtualIPAndReboot(t *testing.T) {
	c := harness.NewCluster(t, "e2e-vip", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-vip}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider: {local: {subnet: 10.89.236.0/24}}
  controlPlane: {replicas: 3, schedulable: true, virtualIP: `+virtualIP+`}
  addons: {metrics: none}
`)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Run(t, []harness.Scenario{
		{Name: "SeesOnlyItsOwnKey", Run: func(t *testing.T, c *harness.Cluster) {
			requireOnlyOwnKeys(t, c, "e2e-vip-cp-1", vip.Name, "3000", strings.TrimPrefix(components.Certificates[pki.VirtualIP].Path, "/"))
		}},
		{Name: "SlowWebhook", Run: harness.With("failurePolicy: Ignore, timeoutSeconds: 30", virtualIPSurvivesWebhook)},
		{Name: "FailingWebhook", Run: harness.With("failurePolicy: Fail, timeoutSeconds: 1", virtualIPSurvivesWebhook)},
		{Name: "RebootRunsACommandThatReexecutesSystemd", Run: rebootRunsACommand},
		{Name: "HolderIsPoweredOff", Run: virtualIPSurvivesPowerOff},
	})
}

// holdersOf returns those of the hosts that have the virtual IP.
func holdersOf(t *testing.T, c *harness.Cluster, hosts []string) []string {
	t.Helper()
	return slices.DeleteFunc(slices.Clone(hosts), func(name string) bool { return c.Shell(t, name, "ip -o address show to "+virtualIP) == "" })
}

// awaitHolder waits until the API responds at the virtual IP on one of the candidates. Two of the hosts must never have it.
func awaitHolder(t *testing.T, c *harness.Cluster, hosts, candidates []string) (holder string) {
	t.Helper()
	harness.Eventually(t, 90*time.Second, "the API responds at the virtual IP", func(ctx context.Context) error {
		holders := holdersOf(t, c, holdersOf(t, c, hosts)) // The second pass rules out a move during the first.
		if len(holders) > 1 {
			t.Fatalf("the virtual IP is on %v", holders)
		}
		if len(holders) == 0 || !slices.Contains(candidates, holders[0]) {
			return fmt.Errorf("the virtual IP is on %v", holders)
		}
		holder = holders[0]
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		_, err := c.Client(t).CoreV1().Namespaces().Get(ctx, metav1.NamespaceDefault, metav1.GetOptions{})
		return err
	})
	return holder
}

func planesOtherThan(name string) []string {
	return slices.DeleteFunc(slices.Clone(vipPlanes), func(other string) bool { return other == name })
}

// virtualIPSurvivesWebhook sends the writes of the Lease to a webhook that never responds.
func virtualIPSurvivesWebhook(t *testing.T, settings string, c *harness.Cluster) {
	holder := awaitHolder(t, c, vipPlanes, vipPlanes)
	for _, name := range vipPlanes {
		c.Shell(t, name, "nft 'add table ip webhook; add chain ip webhook in { type filter hook input priority 0; }; add rule ip webhook in tcp dport 9443 drop'")
		defer c.Shell(t, name, "nft delete table ip webhook; systemctl kill --signal CONT "+vip.Name)
	}
	manifest := filepath.Join(t.TempDir(), "webhook.yaml")
	if err := os.WriteFile(manifest, []byte(`apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: silent}
webhooks:
- {name: silent.example.com, `+settings+`, sideEffects: None, admissionReviewVersions: [v1],
   clientConfig: {url: "https://127.0.0.1:9443"},
   rules: [{operations: ["*"], apiGroups: [coordination.k8s.io], apiVersions: ["*"], resources: [leases]}],
   matchConditions: [{name: virtual-ip, expression: "request.name == '`+vip.Name+`'"}]}
`), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Kubectl(t, "apply", "--filename", manifest)
	defer c.Kubectl(t, "delete", "--filename", manifest)

	api := c.Client(t)
	harness.Eventually(t, time.Minute, "the Lease has been expired for 5 s", func(ctx context.Context) error {
		if holders := holdersOf(t, c, vipPlanes); !slices.Equal(holders, []string{holder}) {
			t.Fatalf("the virtual IP is on %v, want %s", holders, holder)
		}
		lease, err := api.CoordinationV1().Leases(metav1.NamespaceSystem).Get(ctx, vip.Name, metav1.GetOptions{})
		if err == nil && time.Since(lease.Spec.RenewTime.Time) < 10*time.Second {
			return errors.New("it was renewed recently")
		}
		return err
	})
	c.AwaitNoProblems(t, virtualIP+"  "+holder, `webhook silent.example.com (ValidatingWebhookConfiguration "silent") matches Leases`)

	c.Shell(t, holder, "systemctl kill --signal STOP "+vip.Name)
	awaitHolder(t, c, vipPlanes, planesOtherThan(holder))
}

func virtualIPSurvivesPowerOff(t *testing.T, c *harness.Cluster) {
	lost := awaitHolder(t, c, vipPlanes, vipPlanes)
	c.PowerOff(t, lost)
	holder := awaitHolder(t, c, planesOtherThan(lost), planesOtherThan(lost))

	type component struct{ Name, Host, Health string }
	seen := harness.Decode[struct {
		Etcd, API []component
		Problems  []string
		VirtualIP struct{ Holders []string }
	}](t, c.CLI(t, "status", c.Spec, "-o", "json").Exits(t, 4))
	if !slices.Contains(seen.Etcd, component{Name: lost, Health: "unknown"}) || !slices.Contains(seen.API, component{Host: lost, Health: "unknown"}) ||
		!slices.Equal(seen.VirtualIP.Holders, []string{holder}) || strings.Contains(strings.Join(seen.Problems, "\n"), "etcd has no leader") {
		t.Errorf("status without %s, with the virtual IP on %s: %+v", lost, holder, seen)
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
}
