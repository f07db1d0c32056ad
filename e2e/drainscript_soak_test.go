//go:build soak

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/history"
	"clusterctl/phases/clients/drain"
	"clusterctl/provision/inventory"
)

// TestWindowOutrunsADrainScript drains 100 workers twice: in the window, and with kubectl in batches of the same size. The
// control plane is real, and the kubelets are simulated. The drains take a fifth of 10 to 170 s.
func TestWindowOutrunsADrainScript(t *testing.T) {
	const workers, batch, shortest, longest = 100, 10, 2, 34
	c, api := upForSimulatedWorkers(t, strings.NewReplacer("e2e-moves", "e2e-script", "10.89.218", "10.89.219").Replace(podMovesSpec), "e2e-script")
	hosts, started := simulateWorkers(t, api, workers)
	for i, rank := range rand.New(rand.NewPCG(1, 1)).Perm(workers) {
		d := history.Deployment("app-"+hosts[i].Name, "app", 1)
		d.Spec.Template.Annotations = map[string]string{usesGracePeriod: "true"}
		d.Spec.Template.Spec.NodeSelector = map[string]string{corev1.LabelHostname: hosts[i].Name}
		d.Spec.Template.Spec.TerminationGracePeriodSeconds = new(int64(shortest + (longest-shortest)*rank/(workers-1)))
		_, err := api.AppsV1().Deployments(metav1.NamespaceDefault).Create(t.Context(), d, metav1.CreateOptions{})
		requireNoError(t, err)
	}
	timed := func(generation int64, roll func()) time.Duration {
		harness.Eventually(t, 5*time.Minute, "all pods run", func(context.Context) error {
			if n := started.Load(); n < generation*workers {
				return fmt.Errorf("%d pods have started", n)
			}
			return nil
		})
		began := time.Now()
		roll()
		return time.Since(began)
	}
	window := timed(1, func() { drainInWindow(t, api, hosts, drain.Options{Timeout: 5 * time.Minute}) })
	script := timed(2, func() {
		for group := range slices.Chunk(hosts, batch) {
			drainWithKubectl(t, c, group)
		}
	})
	ratio := window.Seconds() / script.Seconds()
	if t.Logf("window %s, script %s, ratio %.2f", window.Round(time.Second), script.Round(time.Second), ratio); ratio > 0.75 {
		t.Error("the window should take at most 0.75 of the script's time")
	}
}

func drainWithKubectl(t *testing.T, c *harness.Cluster, hosts []inventory.Host) {
	var drains []*harness.Process
	for _, h := range hosts {
		drains = append(drains, harness.Command{Args: []string{"kubectl", c.Spec, "--", "drain", h.Name, "--ignore-daemonsets"}, Env: c.Env}.Start(t))
	}
	uncordon := []string{"uncordon"}
	for i, p := range drains {
		p.Wait(t).Exits(t, 0)
		uncordon = append(uncordon, hosts[i].Name)
	}
	c.Kubectl(t, uncordon...)
}
