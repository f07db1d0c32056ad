//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/harness"
)

func podsReachEachOther(t *testing.T, c *harness.Cluster) {
	c.ImportImage(t, harness.HAWorkers...)
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "web.yaml"))
	defer c.Kubectl(t, "delete", "--wait=false", "--filename", harness.Manifest(t, "web.yaml"))
	c.Kubectl(t, "rollout", "status", "deployment/web", "--timeout=90s")
	pods := c.Pods(t, c.Client(t), "app=web")
	byNode := map[string][]corev1.Pod{}
	for _, p := range pods {
		byNode[p.Spec.NodeName] = append(byNode[p.Spec.NodeName], p)
	}
	if len(pods) != 4 || len(byNode[harness.HAWorkers[0]]) != 2 || len(byNode[harness.HAWorkers[1]]) != 2 {
		t.Fatalf("%d pods, by node %v, want two on each of %v", len(pods), byNode, harness.HAWorkers)
	}
	here, there := byNode[harness.HAWorkers[0]][0], byNode[harness.HAWorkers[1]][0]

	t.Run("over hosts", func(t *testing.T) {
		for _, pair := range [][2]corev1.Pod{{here, there}, {there, here}, {here, byNode[harness.HAWorkers[0]][1]}} {
			if got := c.Exec(t, pair[0].Name, "get", "http://"+pair[1].Status.PodIP+":8080/hostname"); got != pair[1].Name {
				t.Errorf("%s asked %s and got %q", pair[0].Name, pair[1].Name, got)
			}
		}
	})
	t.Run("service by name", func(t *testing.T) {
		answered := map[string]bool{}
		for range 20 {
			answered[c.Exec(t, here.Name, "get", "http://web.default.svc.cluster.local/hostname")] = true
			if len(answered) > 1 {
				break
			}
		}
		if len(answered) < 2 {
			t.Errorf("20 requests through the Service were all answered by %v", answered)
		}
		if got := c.Exec(t, there.Name, "resolve", "kubernetes.default.svc.cluster.local"); got != "10.96.0.1" {
			t.Errorf("kubernetes.default.svc.cluster.local is %q", got)
		}
	})
	t.Run("service from a control plane", func(t *testing.T) {
		svc, err := c.Client(t).CoreV1().Services("default").Get(t.Context(), "web", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Shell(t, harness.HAPlanes[0], "curl --silent --fail --max-time 5 http://"+svc.Spec.ClusterIP+"/hostname"); !strings.HasPrefix(got, "web-") {
			t.Errorf("the Service answered %q", got)
		}
	})
	t.Run("logs", func(t *testing.T) {
		for _, p := range pods {
			if got := c.Kubectl(t, "logs", p.Name); !strings.Contains(got, "serving as "+p.Name) {
				t.Errorf("logs of %s: %q", p.Name, got)
			}
		}
	})
	t.Run("port-forward", func(t *testing.T) {
		if got := forwarded(t, c, there.Name, "/hostname"); got != there.Name {
			t.Errorf("through the forwarded port answers %q, want %q", got, there.Name)
		}
	})
}

// forwarded asks a pod for a path through kubectl port-forward.
func forwarded(t *testing.T, c *harness.Cluster, pod, path string) string {
	t.Helper()
	r := harness.Command{Args: []string{"kubectl", c.Spec, "--", "port-forward", "pod/" + pod, ":8080"}}.Start(t)
	defer func() {
		r.Signal(t, syscall.SIGINT)
		r.Wait(t)
	}()
	var port string
	harness.Eventually(t, 15*time.Second, "the port is forwarded", func(context.Context) error {
		m := regexp.MustCompile(`127\.0\.0\.1:(\d+)`).FindStringSubmatch(r.Stdout.String())
		if m == nil {
			return fmt.Errorf("kubectl says %q %q", r.Stdout.String(), r.Stderr.String())
		}
		port = m[1]
		return nil
	})
	res, err := http.Get("http://127.0.0.1:" + port + path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(body))
}
