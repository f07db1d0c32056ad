//go:build e2e

package e2e

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/pki"
)

// driftIsRepaired has somebody change six things by hand, the last of which are everybody's rights.
func driftIsRepaired(t *testing.T, c *cluster) {
	const unitFile = "/etc/systemd/system/kube-scheduler.service"
	before := c.processes(t, all)
	c.sh(t, workers[0], "systemctl stop kube-proxy")
	c.sh(t, workers[1], "sysctl -q -w net.ipv4.ip_forward=0")
	c.sh(t, planes[0], "rm /usr/local/bin/kubectl")
	c.sh(t, planes[1], "echo '# by hand' >>"+unitFile)
	c.kubectl(t, "label", "node", workers[1], "clusterctl/pool-", "example.com/pool-")
	c.kubectl(t, "delete", "clusterrolebinding", "clusterctl:admins")
	c.cli(t, "status", c.spec).exits(t, 1).says(t, "restore the admin role binding: clusterctl up "+c.spec)

	steps := decode[planAnswer](t, c.cli(t, "plan", c.spec, "--detailed-exitcode", "-o", "json").exits(t, 2)).steps()
	for host, title := range map[string]string{
		workers[0]: "kube-proxy", workers[1]: "ip_forward", planes[0]: "/usr/local/bin/kubectl", planes[1]: unitFile,
	} {
		if !slices.ContainsFunc(steps[host], func(s stepAnswer) bool { return strings.Contains(s.Title, title) }) {
			t.Errorf("the plan for %s says nothing of %s: %+v", host, title, steps[host])
		}
	}
	if !slices.ContainsFunc(slices.Concat(steps[workers[1]], steps[""]), func(s stepAnswer) bool { return s.Kind == "node" }) {
		t.Errorf("the plan says nothing of the labels of %s: %+v", workers[1], steps)
	}
	if !slices.ContainsFunc(steps[""], func(s stepAnswer) bool { return strings.Contains(s.Title, "clusterctl:admins") }) {
		t.Errorf("the plan says nothing of who may do what: %+v", steps[""])
	}
	if len(steps[planes[2]]) > 0 {
		t.Errorf("nothing was changed on %s, and the plan has %+v", planes[2], steps[planes[2]])
	}

	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	if got := c.sh(t, workers[1], "cat /proc/sys/net/ipv4/ip_forward"); got != "1" {
		t.Errorf("ip_forward is %s", got)
	}
	if got := c.sh(t, planes[1], "grep -c 'by hand' "+unitFile+" || true"); got != "0" {
		t.Errorf("the unit file has still what was written by hand")
	}
	c.sh(t, planes[0], "kubectl version --client")
	if got := c.kubectl(t, "get", "node", workers[1], "--output", `jsonpath={.metadata.labels.clusterctl/pool} {.metadata.labels.example\.com/pool}`); got != "default default" {
		t.Errorf("labels of %s: %q", workers[1], got)
	}
	allowed := []string{workers[0] + "/kube-proxy", planes[1] + "/kube-scheduler"}
	for _, unit := range changedProcesses(t, before, c.processes(t, all)) {
		if !slices.Contains(allowed, unit) {
			t.Errorf("%s was restarted without a reason", unit)
		}
	}
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
}

// strangeKeysAreReplaced has a control plane run with keys of its own, as one that was set up by itself
// would: its tokens are refused by the others, and they cannot read the Secrets that it writes.
func strangeKeysAreReplaced(t *testing.T, c *cluster) {
	plane := planes[2]
	ours := c.secrets(t)
	strange, err := pki.New(pki.Options{Cluster: "strange"}, time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	text := func(s *pki.Secrets) string { return base64.StdEncoding.EncodeToString(s.Encryption()[0].Key.Reveal()) }
	encryption := c.sh(t, plane, "cat "+kubernetes.EncryptionPath)
	for path, content := range map[string]string{
		kubernetes.EncryptionPath: strings.ReplaceAll(encryption, text(ours), text(strange)) + "\n",
		components.ServiceKeyPath: string(strange.ServiceAccount().KeyPEM.Reveal()),
		components.ServicePubPath: string(strange.ServiceAccount().PublicPEM),
	} {
		c.feed(t, plane, "cat >"+path, content)
	}
	c.sh(t, plane, "systemctl restart kube-apiserver")

	found := decode[checkupAnswer](t, c.cli(t, "doctor", c.spec, "-o", "json").exits(t, 1)).of("keys")
	steps := decode[planAnswer](t, c.cli(t, "plan", c.spec, "--detailed-exitcode", "-o", "json").exits(t, 2)).steps()
	for _, path := range []string{kubernetes.EncryptionPath, components.ServiceKeyPath, components.ServicePubPath} {
		if !slices.ContainsFunc(steps[plane], func(s stepAnswer) bool { return s.Title == path }) {
			t.Errorf("the plan for %s says nothing of %s: %+v", plane, path, steps[plane])
		}
		if !slices.ContainsFunc(found, func(f findingAnswer) bool { return f.Host == plane && strings.HasPrefix(f.Message, path+" ") }) {
			t.Errorf("doctor says nothing of %s on %s: %+v", path, plane, found)
		}
	}
	if len(found) != 3 {
		t.Errorf("doctor found %+v", found)
	}

	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	for path, want := range map[string]string{
		kubernetes.EncryptionPath: encryption, components.ServiceKeyPath: strings.TrimSpace(string(ours.ServiceAccount().KeyPEM.Reveal())),
	} {
		if c.sh(t, plane, "cat "+path) != want {
			t.Errorf("%s on %s is not the cluster's own again", path, plane)
		}
	}
	now := c.secrets(t)
	if !bytes.Equal(now.ServiceAccount().KeyPEM.Reveal(), ours.ServiceAccount().KeyPEM.Reveal()) || text(now) != text(ours) {
		t.Error("the cluster has new keys")
	}
	c.cli(t, "doctor", c.spec).exits(t, 0).says(t, plane)
	holdsNone(t, commandLog(), append(canaries(t, c, all), append(traitsOf(strange.ServiceAccount().KeyPEM), text(strange))...))
}
