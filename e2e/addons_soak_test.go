//go:build soak

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

const (
	addonPlane  = "e2e-addons-cp-1"
	addonWorker = "e2e-addons-default-1"
)

const ownAddons = "    manifests: [{name: store, path: store}]\n    charts: [{name: shop, chart: shop, values: {replicas: 1}}]\n"

// TestAddons uses what comes with a cluster as people do on its first day, and a chart of their own.
//
//suite:make with-storage,ingress
func TestAddons(t *testing.T) {
	example, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := harness.Replace(t, string(example), "\n  name: local\n", "\n  name: e2e-addons\n")
	// Autoscalers give a new pod five minutes before they believe what it needs.
	text = harness.Replace(t, text, "version: "+harness.KubernetesVersion+"\n", "version: "+harness.KubernetesVersion+"\n    controllerManagerArgs: "+
		"{horizontal-pod-autoscaler-sync-period: 2s, horizontal-pod-autoscaler-cpu-initialization-period: 1s, horizontal-pod-autoscaler-initial-readiness-delay: 1s}\n")
	text, env := harness.BundleFromRegistry(t, text)
	c := harness.NewCluster(t, "e2e-addons", text+"  addons:\n    storage: local-path\n    ingress: traefik\n    dns: {cache: node, zones: {local: [192.0.2.53]}}\n", env) // the cluster's own domain is below that zone
	for _, own := range []string{"shop", "store"} {
		dir := filepath.Join(filepath.Dir(c.Spec), own) // a failed run has left its own
		if err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS("testdata/"+own))); err != nil {
			t.Fatal(err)
		}
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.ImportImage(t, addonPlane, addonWorker)
	c.Edit(t, "    dns: {cache: node, zones: {local: [192.0.2.53]}}\n", "    dns: {cache: node}\n"+ownAddons)
	c.CLI(t, "plan", c.Spec, "--full").Exits(t, 0).Says(t, "Deployment default/shop", "Namespace store")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "addons.yaml"))
	c.Run(t, []harness.Scenario{
		{Name: "AnAuditorFindsNothing", Run: auditorFindsNothing},
		{Name: "AClaimKeepsItsData", Run: claimKeepsData},
		{Name: "IngressAndGatewayServe", Run: ingressServes},
		{Name: "PoliciesBlockAndOpen", Run: policiesBlock},
		{Name: "ABrokenChartLeavesTheFormerPodsServing", Run: brokenChart},
		{Name: "AnAutoscalerScales", Run: autoscales},
		{Name: "ACompanysLoginAndRegistry", Run: aCompanysLoginAndRegistry},
		{Name: "WhatIsTakenOutOfTheSpecIsGone", Run: addonsGo},
	})
}

func autoscales(t *testing.T, c *harness.Cluster) {
	harness.Eventually(t, 90*time.Second, "an autoscaler makes more pods", func(context.Context) error {
		if got := c.Kubectl(t, "get", "deployment", "busy", "--output", "jsonpath={.status.replicas}"); got != "3" {
			return fmt.Errorf("%s pods", got)
		}
		return nil
	})
	if got := c.Kubectl(t, "top", "nodes"); !strings.Contains(got, addonPlane) || !strings.Contains(got, addonWorker) {
		t.Errorf("kubectl top nodes: %s", got)
	}
}

func claimKeepsData(t *testing.T, c *harness.Cluster) {
	c.Kubectl(t, "rollout", "status", "statefulset/keeper", "--timeout=60s")
	harness.Command{Args: []string{"kubectl", c.Spec, "--", "exec", "-i", "keeper-0", "--", "/testpod", "write", "/data/text"}, Stdin: "kept"}.Run(t).Exits(t, 0)
	c.Kubectl(t, "delete", "pod", "keeper-0")
	c.Kubectl(t, "rollout", "status", "statefulset/keeper", "--timeout=60s")
	if got := c.Exec(t, "keeper-0", "read", "/data/text"); got != "kept" {
		t.Errorf("the next pod reads %q", got)
	}
}

func ingressServes(t *testing.T, c *harness.Cluster) {
	worker, _ := c.Inventory(t).Get(addonWorker)
	for _, name := range []string{"ingress.example.com", "route.example.com"} {
		harness.Eventually(t, 30*time.Second, name+" is served", func(context.Context) error {
			got := c.Shell(t, addonPlane, "curl --silent --max-time 5 --header 'Host: "+name+"' http://"+worker.Address.String()+"/hostname || true")
			if !strings.HasPrefix(got, "shop-") {
				return fmt.Errorf("the answer is %.80q", got)
			}
			return nil
		})
	}
	cert := c.Kubectl(t, "get", "secret", "shop-tls", "--output", `jsonpath={.data.tls\.crt}`)
	got := c.Shell(t, addonPlane, "echo "+cert+" | base64 -d >/tmp/shop.crt && curl --silent --show-error --max-time 10 --cacert /tmp/shop.crt "+
		"--resolve ingress.example.com:443:"+worker.Address.String()+" https://ingress.example.com/hostname")
	if !strings.HasPrefix(got, "shop-") {
		t.Errorf("the response on port 443 is %.80q", got)
	}
}

func policiesBlock(t *testing.T, c *harness.Cluster) {
	ask := func() error {
		r := c.CLI(t, "kubectl", c.Spec, "--", "exec", "keeper-0", "--", "/testpod", "get", "http://shop.default.svc.cluster.local/hostname")
		if r.Code != 0 {
			return fmt.Errorf("%s", r.Stderr)
		}
		return nil
	}
	if err := ask(); err != nil {
		t.Fatalf("without a policy: %v", err)
	}
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "policies.yaml"))
	harness.Eventually(t, 20*time.Second, "the policy blocks", func(context.Context) error {
		if ask() == nil {
			return fmt.Errorf("it was answered")
		}
		return nil
	})
	for _, name := range strings.Fields(c.Kubectl(t, "get", "nodes", "--output=jsonpath={.items[*].metadata.name}")) {
		c.Shell(t, name, "systemctl stop clusterctl-policies")
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "clusterctl-policies")
	if ask() == nil {
		t.Error("after a restart the policy blocks no longer")
	}
	c.Kubectl(t, "label", "pod", "keeper-0", "customer=yes")
	harness.Eventually(t, 20*time.Second, "the policy lets in whom it names", func(context.Context) error { return ask() })
	c.Kubectl(t, "delete", "networkpolicy", "shop")
}

func brokenChart(t *testing.T, c *harness.Cluster) {
	password := c.Kubectl(t, "get", "secret", "shop", "--output", "jsonpath={.data.password}")
	c.Edit(t, "values: {replicas: 1}", "values: {replicas: 2, failMigration: true}")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "pre-upgrade hooks failed", "migrate")
	if got := c.Kubectl(t, "get", "deployment", "shop", "--output", "jsonpath={.spec.replicas}"); got != "1" {
		t.Errorf("the upgrade continued after its hook failed: %s replicas", got)
	}
	c.Edit(t, "values: {replicas: 2, failMigration: true}", "values: {replicas: 1, image: localhost/nowhere:1}")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "shop", "localhost/nowhere:1")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "shop", "localhost/nowhere:1") // nothing is left to be applied
	if got := c.Exec(t, "keeper-0", "get", "http://shop.default.svc.cluster.local/hostname"); !strings.HasPrefix(got, "shop-") {
		t.Errorf("the shop answers %q", got)
	}
	c.Edit(t, "values: {replicas: 1, image: localhost/nowhere:1}", "values: {replicas: 1}")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if got := c.Kubectl(t, "get", "secret", "shop", "--output", "jsonpath={.data.password}"); got != password || got == "" {
		t.Errorf("the password that the chart made up was %q and is %q", password, got)
	}
}

func addonsGo(t *testing.T, c *harness.Cluster) {
	if got := c.Shell(t, addonWorker, "stat -c %a /opt/local-path-provisioner"); got != "700" {
		t.Errorf("the directory of the volumes has the mode %s", got)
	}
	c.Kubectl(t, "delete", "--filename", harness.Manifest(t, "addons.yaml"))
	c.Edit(t, "    storage: local-path\n    ingress: traefik\n    dns: {cache: node}\n"+ownAddons, "    metrics: none\n")
	c.CLI(t, "up", c.Spec, "--yes", "--purge").Exits(t, 0)
	if got := c.Shell(t, addonWorker, "ls /opt/local-path-provisioner"); got != "" {
		t.Errorf("the data of volumes is there still: %s", got)
	}
	harness.Eventually(t, 30*time.Second, "nothing is left", func(context.Context) error {
		var left []string
		for line := range strings.Lines(c.Kubectl(t, "get", "namespaces,pods,deployments,daemonsets,services,secrets,storageclasses,apiservices,crds", "--all-namespaces", "--output", "name")) {
			for _, name := range []string{"shop", "store", "traefik", "gateway", "local-path", "metrics", "coredns-cache"} {
				if strings.Contains(line, name) {
					left = append(left, strings.TrimSpace(line))
				}
			}
		}
		if len(left) > 0 {
			return fmt.Errorf("left: %s", strings.Join(left, ", "))
		}
		return nil
	})
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
