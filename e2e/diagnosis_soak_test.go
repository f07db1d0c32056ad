//go:build soak

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/history"
	"clusterctl/provision/host/sshkey"
)

// TestDiagnosisOnRealHosts has the faults that do not damage the cluster: those on the operator's side, and load.
func TestDiagnosisOnRealHosts(t *testing.T) {
	s := foundSite(t, "e2e-diagnosis", harness.KubernetesVersion, 1, 1)
	plane, _ := s.machines.Get(s.planes[0])
	otherKey := filepath.Join(t.TempDir(), "key")
	if _, err := sshkey.Make(otherKey, "other"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{plane.Name, s.workers[0]} {
		s.Shell(t, name, `useradd -m -p '*' guest && cp -r /root/.ssh ~guest/ && chown -R guest ~guest/.ssh`)
	}
	login := func(name, pattern, replacement string, want ...string) harness.Scenario {
		return harness.Scenario{Name: name, Run: func(t *testing.T, c *harness.Cluster) {
			text, err := os.ReadFile(c.Spec)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Write(t, string(text))
			c.Write(t, regexp.MustCompile(pattern).ReplaceAllString(string(text), replacement))
			report := c.CLI(t, "doctor", c.Spec).Exits(t, 1)
			t.Logf("%s\n%s", report.Took, report.Stdout)
			if err := (history.Diagnosis{Names: append(want, plane.Name, s.workers[0])}).Judge(report.Stdout); err != nil || strings.Contains(report.Stdout, "\n2. ") {
				t.Errorf("want one cause and one step: %v", err)
			}
			if name != "Sudo" { // A snapshot needs no root.
				c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 4).Says(t, want...)
			}
		}}
	}
	s.Run(t, []harness.Scenario{
		login("Key", `keyPath: [^,]*`, "keyPath: "+otherKey, "login as root refused"),
		login("User", `user: root`, "user: stranger", "login as stranger refused"),
		login("Sudo", `user: root`, "user: guest", "sudo"),
		login("Port", `user: root`, "user: root, port: 2222", "connection refused"),
		login("HostKey", `knownHostsPath: [^}]*`, "knownHostsPath: "+filepath.Join(t.TempDir(), "none"), "host key is not known"),
		login("Bastion", `user: root`, fmt.Sprintf("user: root, bastion: {address: %s, port: 2222}", plane.Address), "bastion", "connection refused"),
		{Name: "MovedSSHPort", Run: func(t *testing.T, c *harness.Cluster) {
			c.Shell(t, s.workers[0], "systemd-run /usr/sbin/sshd -D -p 2222")
			c.Edit(t, "{name: "+s.workers[0]+",", "{port: 2222, name: "+s.workers[0]+",")
			c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
		}},
		{Name: "FullAndBusyControlPlane", Run: fullAndBusyControlPlane},
	})
}

func fullAndBusyControlPlane(t *testing.T, c *harness.Cluster) {
	c.Edit(t, "  addons:", "  etcd: {quota: 256Mi}\n  addons:")
	c.Edit(t, "\n    version:", "\n    apiServerArgs: {max-requests-inflight: '30', max-mutating-requests-inflight: '10'}\n    version:")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	for i := range 210 {
		leaked := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("leaked-", i)}, Data: map[string][]byte{"data": make([]byte, 1<<20)}}
		if _, err := c.Client(t).CoreV1().Secrets("default").Create(t.Context(), leaked, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	c.Kubectl(t, "create", "clusterrolebinding", "crawler", "--clusterrole=cluster-admin", "--user=system:serviceaccount:default:crawler")
	config, err := clientcmd.BuildConfigFromFlags("", filepath.Join(c.StateDir(), "admin.kubeconfig"))
	if err != nil {
		t.Fatal(err)
	}
	config.QPS, config.Impersonate.UserName = -1, "system:serviceaccount:default:crawler"
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	for range 80 { // Twice the seats, so that requests wait on a fast machine too.
		clients.Go(func() {
			for api := kubernetes.NewForConfigOrDie(config); ctx.Err() == nil; {
				_, _ = api.CoreV1().Secrets("default").List(ctx, metav1.ListOptions{Limit: 4}) // Rejections are expected.
			}
		})
	}
	harness.Eventually(t, 3*time.Minute, "doctor names the load", func(context.Context) error {
		report := c.CLI(t, "doctor", c.Spec).Stdout
		for _, want := range []string{"the largest resources are secrets (2", "the busiest clients are system:serviceaccount:default:crawler: list secrets",
			"delete the objects that are not needed", "if these resources are much smaller than the database, defragment etcd", "slow down or stop these clients, or give them their own FlowSchema"} {
			if !strings.Contains(report, want) {
				return fmt.Errorf("want %q in:\n%s", want, report)
			}
		}
		t.Log(report)
		return nil
	})
	cancel()
	clients.Wait()
	c.Kubectl(t, "delete", "secrets", "--all")
	c.CLI(t, "etcd", "defrag", c.Spec, "--yes").Exits(t, 0)
}
