//go:build realclouds

package realclouds

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/e2e/harness"
)

// cluster is a cluster that the CLI manages in a simulated cloud.
type cluster struct {
	*specFile
	s      *simulator
	ctx    context.Context // canceled if an instance cannot boot
	images http.Handler    // the registry that the hosts pull from
}

// newCluster loads a spec from testdata, in which RELAY stands for the address of the registry. Its instances run as
// local hosts in the subnet.
func newCluster(t *testing.T, s *simulator, name, subnet string, boot bootFunc) cluster {
	t.Helper()
	relay, images := startRelay(t, s, subnet)
	return cluster{newSpec(t, s.dir, name, "RELAY", relay), s, runInstances(t, s, subnet, relay, boot), images}
}

// cli runs a command, and requires its exit code and a text in its output.
func (c cluster) cli(t *testing.T, code int, want, command string, args ...string) string {
	t.Helper()
	cmd, began := exec.CommandContext(c.ctx, "../../bin/clusterctl", slices.Concat(strings.Fields(command), []string{c.path}, args)...), time.Now()
	cmd.Env = c.s.env
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
		t.Fatalf("%s: %v, want exit code %d and %q\n%s", command, err, code, want, out)
	}
	t.Log(command, args, time.Since(began).Round(time.Second))
	return string(out)
}

func (c cluster) ready(t *testing.T, nodes ...string) {
	t.Helper()
	c.cli(t, 0, "condition met", "kubectl", append([]string{"--", "wait", "--for=condition=Ready", "node"}, nodes...)...)
}

func (c cluster) kubeconfig(t *testing.T) string {
	t.Helper()
	return filepath.Join(c.s.dir, ".clusterctl", c.load(t).Metadata.Name, "admin.kubeconfig")
}

func (c cluster) client(t *testing.T) kubernetes.Interface {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", c.kubeconfig(t))
	must(t, err)
	client, err := kubernetes.NewForConfig(config)
	must(t, err)
	return client
}

// expose creates a LoadBalancer Service and waits for its address.
func (c cluster) expose(t *testing.T, name string, annotations map[string]string) {
	t.Helper()
	client := c.client(t).CoreV1()
	_, err := client.Services("default").Create(t.Context(), &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: annotations},
		Spec:       corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer, Ports: []corev1.ServicePort{{Port: 80}}},
	}, metav1.CreateOptions{})
	must(t, err)
	harness.Eventually(t, time.Minute, "Service "+name+" has an address", func(context.Context) error {
		service, err := client.Services("default").Get(t.Context(), name, metav1.GetOptions{})
		if err != nil || len(service.Status.LoadBalancer.Ingress) > 0 {
			return err
		}
		events, err := client.Events("default").List(t.Context(), metav1.ListOptions{FieldSelector: "type=Warning,involvedObject.name=" + name})
		if err != nil {
			return err
		}
		var warnings []string
		for _, e := range events.Items {
			warnings = append(warnings, e.Message)
		}
		return fmt.Errorf("warnings: %q", warnings)
	})
}

// wantBackends waits until the cloud has a number of load balancers besides that of the API, each with exactly these hosts.
func (c cluster) wantBackends(t *testing.T, balancers int, hosts ...string) {
	t.Helper()
	api := c.load(t).Metadata.Name + "-api"
	harness.Eventually(t, 2*time.Minute, fmt.Sprint("the load balancers forward to ", hosts), func(context.Context) error {
		all := c.s.account(t).Backends
		delete(all, api)
		correct := 0
		for _, backends := range all {
			if slices.Equal(backends, hosts) {
				correct++
			}
		}
		if correct != balancers || len(all) != balancers {
			return fmt.Errorf("backends: %v", all)
		}
		return nil
	})
}
