//go:build soak

package e2e

import (
	"bytes"
	"crypto/rand"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/components/bundle"
	"clusterctl/components/network"
	"clusterctl/e2e/harness"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// etcdSpec is the smallest cluster; what is behind it says where etcd is.
const etcdSpec = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: NAME}
spec:
  kubernetes: {version: ` + harness.KubernetesVersion + `}
  provider: {local: {subnet: NETWORK.0/24}}
  controlPlane: {replicas: 1}
  addons: {metrics: none}
`

// TestEtcdHosts: etcd runs on a host of its own, and moves to the control plane with its data.
func TestEtcdHosts(t *testing.T) {
	const name, plane, host = "e2e-etcdhosts", "e2e-etcdhosts-cp-1", "e2e-etcdhosts-etcd-1"
	const apart = "  etcd: {replicas: 1}\n"
	c := harness.NewCluster(t, name, strings.NewReplacer("NAME", name, "NETWORK", "10.89.204").Replace(etcdSpec)+apart)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if got := strings.TrimSpace(c.Kubectl(t, "get", "nodes", "--output", "name")); got != "node/"+plane {
		t.Errorf("the cluster has the nodes %q", got)
	}
	c.Shell(t, host, "systemctl is-active etcd.service etcd-backup.timer clusterctl-renewal.timer && ! systemctl cat kubelet.service containerd.service flanneld.service")
	c.Shell(t, plane, "! systemctl cat etcd.service")
	c.Shell(t, host, "systemctl start etcd-backup.service && systemctl start etcd-drill.service")
	c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0).Says(t, "etcd-2")
	c.AwaitNoProblems(t)
	c.CLI(t, "certs", "check", c.Spec).Exits(t, 0)

	c.Kubectl(t, "create", "configmap", "kept")
	c.Edit(t, apart, "")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, "--allow-remove "+host)
	c.CLI(t, "up", c.Spec, "--yes", "--allow-remove", host).Exits(t, 0)
	c.Kubectl(t, "get", "configmap", "kept")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// TestExternalEtcd: a cluster keeps its data in an etcd of this machine, which others use, too.
func TestExternalEtcd(t *testing.T) {
	const name = "e2e-external"
	c := harness.NewCluster(t, name, strings.NewReplacer("NAME", name, "NETWORK", "10.89.203").Replace(etcdSpec)+`  etcd:
    external:
      endpoints: ["https://10.89.203.1:23790"]
      caFile: ca.pem
      certFile: client.pem
      keyFile: client.pem
`)
	etcdctl := externalEtcd(t, filepath.Dir(c.Spec), "10.89.203.1", "23790")
	etcdctl("put", "/registry/of-others", "theirs")
	etcdctl("put", "/clusterctl/"+name+"/old", "of a former cluster")
	for range 2 { // the second one has keys in its state already
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, "/clusterctl/"+name+" is already used by another cluster or application (key count: 1)")
	}
	etcdctl("del", "--prefix", "/clusterctl/"+name+"/")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.AwaitNoProblems(t, "10.89.203.1:23790")
	c.CLI(t, "certs", "check", c.Spec).Exits(t, 0)
	c.CLI(t, "etcd", "status", c.Spec).Says(t, "1 member, 1 healthy")
	c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0)
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "latest", "--yes").Exits(t, 3).Says(t, "external")
	c.Edit(t, "      caFile", "      prefix: /elsewhere\n      caFile")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, "has no data under /elsewhere")
	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 0).Says(t, "the cluster's data remains in the external etcd", "to delete it: etcdctl del --prefix /")
	if got := etcdctl("get", "/registry/of-others", "--print-value-only"); got != "theirs" {
		t.Errorf("what others keep there is %q", got)
	}
}

// externalEtcd starts an etcd on this machine that hosts reach at an address, writes what its clients need into dir, and
// returns etcdctl towards it.
func externalEtcd(t *testing.T, dir, address, port string) func(args ...string) string {
	t.Helper()
	secrets, err := pki.New(pki.Options{Cluster: "others"}, time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	inv := inventory.Inventory{Hosts: []inventory.Host{{Name: "others", Role: inventory.Etcd, Address: netip.MustParseAddr(address)}}}
	if _, err := secrets.Ensure(network.Certificates(&spec.Cluster{}, inv), time.Now(), rand.Reader); err != nil {
		t.Fatal(err)
	}
	file := func(name string, text []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	leaf := func(name string) []byte {
		l, _ := secrets.Leaf("others", name)
		return l.Bundle().Reveal()
	}
	ca, client, server := file("ca.pem", secrets.Trusted(pki.EtcdCA)), file("client.pem", leaf(pki.APIServerEtcdClient)), file("server.pem", leaf(pki.EtcdServer))
	b, err := bundle.Open(filepath.Join(harness.Paths.Cache, "bundles"), harness.KubernetesVersion, "linux", "amd64")
	if err != nil {
		t.Fatal(err)
	}
	program, _ := b.Artifact("etcd")
	url := "https://127.0.0.1:" + port
	etcd := exec.Command(b.Path(program), "--data-dir", t.TempDir(), "--listen-client-urls", "https://0.0.0.0:"+port, "--advertise-client-urls", url,
		"--listen-peer-urls", "http://127.0.0.1:23791", "--client-cert-auth", "--trusted-ca-file", ca, "--cert-file", server, "--key-file", server)
	etcd.Args[0] = "etcd" // by its name the one program knows which of etcd's it is
	var said bytes.Buffer
	etcd.Stderr = &said
	if err := etcd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = etcd.Process.Kill()
		_ = etcd.Wait()
		if t.Failed() {
			t.Logf("the external etcd said:\n%s", &said)
		}
	})
	return func(args ...string) string {
		t.Helper()
		cmd := exec.Command(b.Path(program), append([]string{"--endpoints", url, "--cacert", ca, "--cert", client, "--key", client, "--dial-timeout", "20s", "--command-timeout", "20s"}, args...)...)
		cmd.Args[0] = "etcdctl"
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("etcdctl %v: %v\n%s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
}
