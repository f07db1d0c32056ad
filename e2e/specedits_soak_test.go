//go:build soak

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"clusterctl/e2e/harness"
)

const (
	registryImage    = "registry.test:5000/team/app:1"
	registryPassword = "right-password"
)

// TestSpecEditsOnRealHosts has edits whose consequences the plan must tell, or that a test must stop at one host.
//
//suite:make unpacked-docker-registry unpacked-tinyproxy-bin
func TestSpecEditsOnRealHosts(t *testing.T) {
	s := foundSite(t, "e2e-edits", harness.KubernetesVersion, 1, 1)
	plane, worker := s.planes[0], s.workers[0]
	files := serveRegistry(t, s)
	s.Edit(t, "  addons:", fmt.Sprintf(`  registries:
  - name: registry.test:5000
    serversOnly: true
    servers: [{url: "https://registry.test:5000", caPath: %[1]s/right.crt, credentials: {username: team, passwordPath: %[1]s/right}}]
  addons:`, files))
	s.CLI(t, "up", s.Spec, "--yes").Exits(t, 0)
	s.Kubectl(t, "create", "deployment", "app", "--image", registryImage)
	s.Kubectl(t, "patch", "deployment", "app", "-p", `{"spec": {"template": {"spec": {"nodeSelector": {"clusterctl/pool": "default"}}}}}`)
	s.Kubectl(t, "rollout", "status", "deployment/app", "--timeout=2m")

	// edited runs a check with an edited spec, and then restores the file.
	edited := func(t *testing.T, from, to string, check func()) {
		text, err := os.ReadFile(s.Spec)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Write(t, string(text))
		s.Edit(t, from, to)
		check()
	}
	rolledBack := func(name, from, to, reason string) harness.Scenario {
		return harness.Scenario{Name: name, Run: func(t *testing.T, c *harness.Cluster) {
			edited(t, from, to, func() {
				c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "was rolled back and is healthy again", "containerd cannot resolve the image "+registryImage, reason)
			})
			c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
			c.Shell(t, worker, "crictl pull "+registryImage)
		}}
	}
	address, _ := s.machines.Get(plane)
	s.Run(t, []harness.Scenario{
		rolledBack("WrongPort", `test:5000"`, `test:5001"`, "connection refused"),
		rolledBack("WrongPassword", "/right}", "/wrong}", "authorization failed"),
		rolledBack("WrongCA", "right.crt", "wrong.crt", "certificate"),
		rolledBack("WrongProxy", "  addons:", "  host: {imageProxy: 'http://"+address.Address.String()+":8889'}\n  addons:", "proxyconnect"),
		{Name: "WorkingProxy", Run: func(t *testing.T, c *harness.Cluster) {
			c.Edit(t, "  addons:", "  host: {imageProxy: 'http://"+address.Address.String()+":8888'}\n  addons:")
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
			c.Shell(t, plane, "journalctl -u proxy | grep -q 'CONNECT registry.test:5000'")
		}},
		{Name: "RegistryWasDown", Run: func(t *testing.T, c *harness.Cluster) {
			c.Shell(t, plane, "mv /srv/registry/docker /srv/registry/away")
			edited(t, "/right}", "/wrong}", func() { c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "not tested after the change") })
			c.Shell(t, plane, "mv /srv/registry/away /srv/registry/docker")
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
		}},
		{Name: "TestTurnedOff", Run: func(t *testing.T, c *harness.Cluster) {
			edited(t, "/right}}]\n", "/wrong}}]\n  upgradePolicy: {testImagePulls: false}\n", func() { c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0) })
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
		}},
		{Name: "Withdrawals", Run: func(t *testing.T, c *harness.Cluster) {
			edited(t, "name: registry.test:5000", "name: other.test", func() {
				c.CLI(t, "plan", c.Spec).Exits(t, 0).Says(t, "credentials of registry registry.test:5000, used by Deployment default/app")
			})
			edited(t, "{name: default,", "{name: renamed,", func() {
				c.CLI(t, "plan", c.Spec).Exits(t, 0).Says(t, "node label clusterctl/pool=default, used by Deployment default/app")
			})
		}},
		{Name: "Endpoint", Run: func(t *testing.T, c *harness.Cluster) {
			edited(t, "controlPlane: {", "controlPlane: {endpoint: 'localhost:1', ", func() {
				const warning = "this machine cannot reach the API at localhost:1"
				c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, warning)
				c.CLI(t, "doctor", c.Spec).Exits(t, 0).Says(t, warning)
			})
			edited(t, "controlPlane: {", "controlPlane: {endpoint: localhost, ", func() { // Only the worker has something at that address.
				c.Shell(t, worker, "systemd-run --unit forward -p Restart=no systemd-socket-activate -l 127.0.0.1:6443 /lib/systemd/systemd-socket-proxyd "+address.Address.String()+":6443")
				c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "it works from "+worker, "if clients use the API from here, check this machine's DNS, routes and firewall rules")
			})
			edited(t, "controlPlane: {", "controlPlane: {endpoint: "+address.Address.String()+", ", func() {
				if r := c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0); strings.Contains(r.Stderr, "cannot reach the API") {
					t.Error(r.Stderr)
				}
			})
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
		}},
		{Name: "AddonResources", Run: func(t *testing.T, c *harness.Cluster) {
			c.Kubectl(t, "-n", "kube-system", "set", "resources", "deployment/coredns", "--limits=memory=512Mi")
			c.CLI(t, "plan", c.Spec).Exits(t, 0).Says(t, "to keep the change that was made to Deployment kube-system/coredns outside the spec, set spec.addons.pods.dns.resources")
			c.Edit(t, "{metrics: none}", "{metrics: none, pods: {dns: {resources: {limits: {memory: 512Mi}}}}}")
			c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
		}},
		{Name: "FileModes", Run: func(t *testing.T, c *harness.Cluster) {
			c.Shell(t, plane, "find /etc/kubernetes -type f -exec chmod 600 {} + && systemctl restart etcd clusterctl-balancer flanneld kubelet")
			c.AwaitNoProblems(t)
			c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
			before := c.Processes(t, []string{plane})
			c.Shell(t, plane, "find /etc/kubernetes -type f -exec chmod 666 {} +")
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "mode differs")
			c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
			if after := c.Processes(t, []string{plane}); !reflect.DeepEqual(before, after) {
				t.Errorf("a process was restarted:\n%v\n%v", before, after)
			}
		}},
		{Name: "EtcdDataOnAWorker", Run: func(t *testing.T, c *harness.Cluster) {
			c.Shell(t, worker, "mkdir -p /var/lib/etcd/member.20270101T000000Z")
			c.CLI(t, "doctor", c.Spec).Exits(t, 0).Says(t, "this worker has etcd data from an earlier role", "delete these directories if you no longer need the data")
		}},
	})
}

// serveRegistry runs Debian's docker-registry and tinyproxy on the control plane, and pushes the test image. It returns a
// directory with the right password and CA, and with wrong ones.
func serveRegistry(t *testing.T, s *damageSite) (dir string) {
	dir = t.TempDir()
	plane, _ := s.machines.Get(s.planes[0])
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	for side, password := range map[string]string{"right": registryPassword, "wrong": "wrong-password"} {
		path := filepath.Join(dir, side)
		check(os.WriteFile(path, []byte(password), 0o600))
		check(exec.CommandContext(t.Context(), "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN="+side,
			"-addext", "subjectAltName=DNS:registry.test", "-keyout", path+".key", "-out", path+".crt").Run())
	}
	for to, from := range map[string]string{"registry.crt": dir + "/right.crt", "registry.key": dir + "/right.key",
		"docker-registry": harness.Paths.Cache + "/docker-registry/usr/bin/docker-registry", "tinyproxy": harness.Paths.Cache + "/tinyproxy-bin/usr/bin/tinyproxy"} {
		content, err := os.ReadFile(from)
		check(err)
		s.ShellInput(t, plane.Name, fmt.Sprintf("cat >/srv/%s && chmod 700 /srv/%[1]s", to), string(content))
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(registryPassword), bcrypt.MinCost)
	check(err)
	for _, host := range []string{plane.Name, s.workers[0]} {
		s.Shell(t, host, fmt.Sprintf("echo %s registry.test >>/etc/hosts", plane.Address))
	}
	s.ShellInput(t, plane.Name, `cd /srv && cat >htpasswd && echo 'Port 8888' >proxy.conf && cat >registry.yaml <<END
version: 0.1
storage: {filesystem: {rootdirectory: /srv/registry}}
http: {addr: ":5000", tls: {certificate: /srv/registry.crt, key: /srv/registry.key}}
auth: {htpasswd: {realm: test, path: /srv/htpasswd}}
END
systemd-run --unit proxy /srv/tinyproxy -d -c /srv/proxy.conf && systemd-run --unit registry /srv/docker-registry serve /srv/registry.yaml`, "team:"+string(hash)+"\n")
	s.ImportImage(t, plane.Name)
	harness.Eventually(t, time.Minute, "the registry accepts the image", func(ctx context.Context) error {
		_, err := s.TryShell(ctx, plane.Name, "ctr -n k8s.io images push --local --tlscacert /srv/registry.crt --user team:"+registryPassword+" "+registryImage+" "+harness.TestImage)
		return err
	})
	return dir
}
