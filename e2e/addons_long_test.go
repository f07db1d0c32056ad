//go:build long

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
)

const (
	addonPlane  = "e2e-addons-cp-1"
	addonWorker = "e2e-addons-default-1"
)

const ownAddons = "    manifests: [{name: store, path: store}]\n    charts: [{name: shop, chart: shop, values: {replicas: 1}}]\n"

// TestAddons uses what comes with a cluster as people do on its first day, and a chart of their own.
func TestAddons(t *testing.T) {
	example, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := replace(t, string(example), "\n  name: local\n", "\n  name: e2e-addons\n")
	// Autoscalers give a new pod five minutes before they believe what it needs.
	text = replace(t, text, "version: "+kubernetesVersion+"\n", "version: "+kubernetesVersion+"\n    controllerManagerArgs: "+
		"{horizontal-pod-autoscaler-sync-period: 2s, horizontal-pod-autoscaler-cpu-initialization-period: 1s, horizontal-pod-autoscaler-initial-readiness-delay: 1s}\n")
	text, env := bundleFromRegistry(t, text)
	c := newCluster(t, "e2e-addons", text+"  addons:\n    storage: local-path\n    ingress: traefik\n    dns: {cache: node, zones: {local: [192.0.2.53]}}\n", env) // the cluster's own domain is below that zone
	for _, own := range []string{"shop", "store"} {
		dir := filepath.Join(filepath.Dir(c.spec), own) // a failed run has left its own
		if err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS("testdata/"+own))); err != nil {
			t.Fatal(err)
		}
	}
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	c.importImage(t, addonPlane, addonWorker)
	c.edit(t, "    dns: {cache: node, zones: {local: [192.0.2.53]}}\n", "    dns: {cache: node}\n"+ownAddons)
	c.cli(t, "plan", c.spec, "--full").exits(t, 0).says(t, "Deployment default/shop", "Namespace store")
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
	c.kubectl(t, "apply", "--filename", manifest(t, "addons.yaml"))
	c.live(t, []part{
		{"AnAuditorFindsNothing", auditorFindsNothing},
		{"AClaimKeepsItsData", claimKeepsData},
		{"IngressAndGatewayServe", ingressServes},
		{"PoliciesBlockAndOpen", policiesBlock},
		{"ABrokenChartLeavesTheFormerPodsServing", brokenChart},
		{"AnAutoscalerScales", autoscales},
		{"ACompanysLoginAndRegistry", aCompanysLoginAndRegistry},
		{"WhatIsTakenOutOfTheSpecIsGone", addonsGo},
	})
}

// auditorFindsNothing: but for what somebody has opened by hand.
func auditorFindsNothing(t *testing.T, c *cluster) {
	c.cli(t, "doctor", c.spec, "--cis").exits(t, 0)
	c.sh(t, addonWorker, "chmod 644 /etc/kubernetes/kubelet.conf")
	c.cli(t, "doctor", c.spec, "--cis").exits(t, 1).says(t, addonWorker+": /etc/kubernetes/kubelet.conf has mode 0644",
		"compare the cluster with the spec: clusterctl plan "+c.spec)
	c.sh(t, addonWorker, "chmod 600 /etc/kubernetes/kubelet.conf")
}

func autoscales(t *testing.T, c *cluster) {
	eventually(t, 90*time.Second, "an autoscaler makes more pods", func(context.Context) error {
		if got := c.kubectl(t, "get", "deployment", "busy", "--output", "jsonpath={.status.replicas}"); got != "3" {
			return fmt.Errorf("%s pods", got)
		}
		return nil
	})
	if got := c.kubectl(t, "top", "nodes"); !strings.Contains(got, addonPlane) || !strings.Contains(got, addonWorker) {
		t.Errorf("kubectl top nodes: %s", got)
	}
}

func claimKeepsData(t *testing.T, c *cluster) {
	c.kubectl(t, "rollout", "status", "statefulset/keeper", "--timeout=60s")
	command{args: []string{"kubectl", c.spec, "--", "exec", "-i", "keeper-0", "--", "/testpod", "write", "/data/text"}, stdin: "kept"}.run(t).exits(t, 0)
	c.kubectl(t, "delete", "pod", "keeper-0")
	c.kubectl(t, "rollout", "status", "statefulset/keeper", "--timeout=60s")
	if got := c.exec(t, "keeper-0", "read", "/data/text"); got != "kept" {
		t.Errorf("the next pod reads %q", got)
	}
}

func ingressServes(t *testing.T, c *cluster) {
	worker, _ := c.inventory(t).Get(addonWorker)
	for _, name := range []string{"ingress.example.com", "route.example.com"} {
		eventually(t, 30*time.Second, name+" is served", func(context.Context) error {
			got := c.sh(t, addonPlane, "curl --silent --max-time 5 --header 'Host: "+name+"' http://"+worker.Address.String()+"/hostname || true")
			if !strings.HasPrefix(got, "shop-") {
				return fmt.Errorf("the answer is %.80q", got)
			}
			return nil
		})
	}
	cert := c.kubectl(t, "get", "secret", "shop-tls", "--output", `jsonpath={.data.tls\.crt}`)
	got := c.sh(t, addonPlane, "echo "+cert+" | base64 -d >/tmp/shop.crt && curl --silent --show-error --max-time 10 --cacert /tmp/shop.crt "+
		"--resolve ingress.example.com:443:"+worker.Address.String()+" https://ingress.example.com/hostname")
	if !strings.HasPrefix(got, "shop-") {
		t.Errorf("the response on port 443 is %.80q", got)
	}
}

func policiesBlock(t *testing.T, c *cluster) {
	ask := func() error {
		r := c.cli(t, "kubectl", c.spec, "--", "exec", "keeper-0", "--", "/testpod", "get", "http://shop.default.svc.cluster.local/hostname")
		if r.code != 0 {
			return fmt.Errorf("%s", r.stderr)
		}
		return nil
	}
	if err := ask(); err != nil {
		t.Fatalf("without a policy: %v", err)
	}
	c.kubectl(t, "apply", "--filename", manifest(t, "policies.yaml"))
	eventually(t, 20*time.Second, "the policy blocks", func(context.Context) error {
		if ask() == nil {
			return fmt.Errorf("it was answered")
		}
		return nil
	})
	for _, name := range strings.Fields(c.kubectl(t, "get", "nodes", "--output=jsonpath={.items[*].metadata.name}")) {
		c.sh(t, name, "systemctl stop clusterctl-policies")
	}
	c.cli(t, "up", c.spec, "--yes").exits(t, 0).says(t, "clusterctl-policies")
	if ask() == nil {
		t.Error("after a restart the policy blocks no longer")
	}
	c.kubectl(t, "label", "pod", "keeper-0", "customer=yes")
	eventually(t, 20*time.Second, "the policy lets in whom it names", func(context.Context) error { return ask() })
	c.kubectl(t, "delete", "networkpolicy", "shop")
}

func brokenChart(t *testing.T, c *cluster) {
	password := c.kubectl(t, "get", "secret", "shop", "--output", "jsonpath={.data.password}")
	c.edit(t, "values: {replicas: 1}", "values: {replicas: 2, failMigration: true}")
	c.cli(t, "up", c.spec, "--yes").exits(t, 1).says(t, "pre-upgrade hooks failed", "migrate")
	if got := c.kubectl(t, "get", "deployment", "shop", "--output", "jsonpath={.spec.replicas}"); got != "1" {
		t.Errorf("the upgrade continued after its hook failed: %s replicas", got)
	}
	c.edit(t, "values: {replicas: 2, failMigration: true}", "values: {replicas: 1, image: localhost/nowhere:1}")
	c.cli(t, "up", c.spec, "--yes").exits(t, 1).says(t, "shop", "localhost/nowhere:1")
	c.cli(t, "up", c.spec, "--yes").exits(t, 1).says(t, "shop", "localhost/nowhere:1") // nothing is left to be applied
	if got := c.exec(t, "keeper-0", "get", "http://shop.default.svc.cluster.local/hostname"); !strings.HasPrefix(got, "shop-") {
		t.Errorf("the shop answers %q", got)
	}
	c.edit(t, "values: {replicas: 1, image: localhost/nowhere:1}", "values: {replicas: 1}")
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	if got := c.kubectl(t, "get", "secret", "shop", "--output", "jsonpath={.data.password}"); got != password || got == "" {
		t.Errorf("the password that the chart made up was %q and is %q", password, got)
	}
}

func addonsGo(t *testing.T, c *cluster) {
	c.kubectl(t, "delete", "--filename", manifest(t, "addons.yaml"))
	c.edit(t, "    storage: local-path\n    ingress: traefik\n    dns: {cache: node}\n"+ownAddons, "    metrics: none\n")
	c.cli(t, "up", c.spec, "--yes", "--purge").exits(t, 0)
	if got := c.sh(t, addonWorker, "ls /opt/local-path-provisioner"); got != "" {
		t.Errorf("the data of volumes is there still: %s", got)
	}
	eventually(t, 30*time.Second, "nothing is left", func(context.Context) error {
		var left []string
		for line := range strings.Lines(c.kubectl(t, "get", "namespaces,pods,deployments,daemonsets,services,secrets,storageclasses,apiservices,crds", "--all-namespaces", "--output", "name")) {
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
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
}
