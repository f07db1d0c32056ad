//go:build soak

package e2e

import (
	"context"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// flushedRules: what a reload of the distribution's own firewall service does.
func flushedRules(t *testing.T, c *harness.Cluster) {
	c.ImportImage(t, trueWorker)
	c.Kubectl(t, "run", "ported", "--namespace=kube-system", "--image="+harness.TestImage, "--image-pull-policy=Never", "--override-type=strategic",
		`--overrides={"spec":{"nodeName":"`+trueWorker+`","containers":[{"name":"ported","ports":[{"containerPort":8080,"hostPort":8088}]}]}}`)
	c.Kubectl(t, "wait", "--for=condition=Ready", "pod/ported", "--namespace=kube-system", "--timeout=60s")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.Shell(t, trueWorker, "nft flush ruleset")
	c.CLI(t, "status", c.Spec).Exits(t, 1).Says(t, trueWorker+": service address")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "rules were flushed", "hostPort forwarding rules")
	worker, _ := c.Inventory(t).Get(trueWorker)
	harness.Eventually(t, time.Minute, "the host port responds", func(ctx context.Context) error {
		_, err := c.TryShell(ctx, trueWorker, "curl --silent --max-time 2 http://"+worker.Address.String()+":8088")
		return err
	})
	c.Kubectl(t, "delete", "pod", "ported", "--namespace=kube-system", "--now")
	c.AwaitNoProblems(t)
}

// crashingKubelet: the API continues calling the node Ready, and between two crashes the kubelet says that it is healthy.
func crashingKubelet(t *testing.T, c *harness.Cluster) {
	const state = "/var/lib/kubelet/cpu_manager_state"
	c.Shell(t, trueWorker, "cp "+state+" /root/kept && echo broken >"+state+" && systemctl restart kubelet")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, trueWorker, "kubelet is in a crash loop")
	c.Shell(t, trueWorker, "mv /root/kept "+state)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
}
