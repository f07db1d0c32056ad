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

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/cloudcontroller"
	"clusterctl/components/release"
	"clusterctl/e2e/harness"
	"clusterctl/e2e/standin"
)

// nodesKnowTheirInstances holds that the cloud controller has told each node of its instance.
func nodesKnowTheirInstances(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	nodes, err := c.Client(t).CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if len(nodes.Items) != 4 {
		t.Errorf("%d nodes", len(nodes.Items))
	}
	for _, n := range nodes.Items {
		if err := knowsItsInstance(n, d.Instance(t, n.Name)); err != nil {
			t.Errorf("%s: %v", n.Name, err)
		}
	}
	for host, want := range map[string]string{"e2e-aws-cp-3": "active", "e2e-aws-default-1": "inactive"} {
		got := c.CLI(t, "ssh", c.Spec, host, "--", "sh", "-c", "systemctl is-active "+cloudcontroller.AWSName+" || true")
		if text := strings.TrimSpace(got.Stdout); text != want {
			t.Errorf("%s on %s is %q, want %q", cloudcontroller.AWSName, host, text, want)
		}
	}
}

// knowsItsInstance compares a node with its instance. That a zone has an id, nobody but the cloud
// controller says.
func knowsItsInstance(n corev1.Node, th standin.Thing) error {
	zone := fmt.Sprint(th.Inputs["availabilityZone"])
	var errs []error
	if want := "aws:///" + zone + "/" + th.ID; n.Spec.ProviderID != want {
		errs = append(errs, fmt.Errorf("provider id %q, want %q", n.Spec.ProviderID, want))
	}
	for label, want := range map[string]string{
		corev1.LabelTopologyZone: zone, corev1.LabelTopologyRegion: "eu-central-1", corev1.LabelInstanceTypeStable: fmt.Sprint(th.Inputs["instanceType"]),
		"topology.k8s.aws/zone-id": fmt.Sprintf("zone-az%d", zone[len(zone)-1]-'a'+1),
	} {
		if got := n.Labels[label]; got != want {
			errs = append(errs, fmt.Errorf("label %s is %q, want %q", label, got, want))
		}
	}
	if slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == cloudcontroller.Uninitialised }) {
		errs = append(errs, fmt.Errorf("has the taint %s", cloudcontroller.Uninitialised))
	}
	return errors.Join(errs...)
}

// serviceHasALoadBalancer holds that the cloud controller makes one for a Service, in public subnets,
// with what the role of control planes may do.
func serviceHasALoadBalancer(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	c.Kubectl(t, "create", "service", "loadbalancer", "front", "--tcp=80:80")
	api := c.Client(t).CoreV1().Services("default")
	harness.Eventually(t, time.Minute, "the Service has the name of a load balancer", func(ctx context.Context) error {
		s, err := api.Get(ctx, "front", metav1.GetOptions{})
		if err == nil && len(s.Status.LoadBalancer.Ingress) == 0 {
			err = errors.New(c.Kubectl(t, "get", "events", "--field-selector", "involvedObject.name=front"))
		}
		return err
	})
	d.AwaitBalancerTargets(t, "default-1")
	for _, id := range d.Balancers(t)[0].Inputs["subnets"].([]any) {
		if subnet, err := d.World.Get(fmt.Sprint(id)); err != nil || subnet.Inputs["tags"].(map[string]any)["kubernetes.io/role/elb"] != "1" {
			t.Errorf("the load balancer is in the subnet %v: %v", subnet, err)
		}
	}
}

// nodeGoes waits until the cloud controller has removed the node of an instance that is gone.
func nodeGoes(t *testing.T, c *harness.Cluster, name string) {
	t.Helper()
	api := c.Client(t)
	harness.Eventually(t, 3*time.Minute, "the node of the lost instance is removed", func(ctx context.Context) error {
		_, err := api.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return errors.Join(errors.New("it is there still"), err)
	})
}

// controllerInAManifest has the spec name a file, whose objects are applied as they are.
func controllerInAManifest(t *testing.T, _ *harness.Datacenter, c *harness.Cluster) {
	text, err := os.ReadFile(harness.Manifest(t, "controller.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(filepath.Dir(c.Spec), "controller.yaml"), []byte(strings.ReplaceAll(string(text), "PAUSE", release.PauseImage)), 0o644); err != nil {
		t.Fatal(err)
	}
	c.Edit(t, "      user: debian\n", "      user: debian\n      cloudController: {manifest: controller.yaml}\n")
	upAgainInTheCloud(t, nil, c)
	c.Kubectl(t, "--namespace", "cloud", "rollout", "status", "deployment/controller", "--timeout=60s")
}

// nodesKnowTheirPlace holds that nodes have the provider id, zone and region that the tool gives them.
func nodesKnowTheirPlace(t *testing.T, d *harness.Datacenter, c *harness.Cluster, places map[string]string) {
	for name, want := range places {
		n, err := c.Client(t).CoreV1().Nodes().Get(t.Context(), name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join([]string{n.Spec.ProviderID, n.Labels[corev1.LabelTopologyZone], n.Labels[corev1.LabelTopologyRegion]}, " ")
		if want = strings.ReplaceAll(want, "ID", d.Instance(t, name).ID); got != want {
			t.Errorf("%s is at %q, want %q", name, got, want)
		}
	}
}
