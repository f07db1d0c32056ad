package components_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/components/renewal"
	"clusterctl/components/resource"
	"clusterctl/e2e/golden"
	"clusterctl/pki"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
)

// storedSecrets reads the secrets of a cluster that a program without generations of keys founded. The file has other
// words where keys begin and end, so that nobody takes them for keys that are in use.
func storedSecrets(t *testing.T) *pki.Secrets {
	t.Helper()
	data, err := os.ReadFile("../pki/testdata/secrets-1.json")
	if err != nil {
		t.Fatal(err)
	}
	secrets, err := pki.Decode(bytes.ReplaceAll(data, []byte("TEST DATA"), []byte("PRIVATE KEY")))
	if err != nil {
		t.Fatal(err)
	}
	return secrets
}

// TestAClusterThatExistsKeepsItsKeyFiles: the golden files of each minor omit what holds keys and certificates,
// since these are random. Here they are those of a stored cluster: another digest, and another file that a program
// reads, would restart it.
func TestAClusterThatExistsKeepsItsKeyFiles(t *testing.T) {
	s, err := spec.Parse("spec.yaml", []byte(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {ssh: {}}
  controlPlane: {hosts: [{name: cp-1, address: 192.0.2.11}]}
  workers: [{name: default, hosts: [{name: w-1, address: 192.0.2.21}]}]
`))
	if err != nil {
		t.Fatal(err)
	}
	inv, err := static.Plan(s)
	if err != nil {
		t.Fatal(err)
	}
	secrets := storedSecrets(t)
	issued, err := secrets.Ensure(network.Certificates(s, inv), noon, rand.Reader)
	if err != nil || len(issued) != 5 { // kube-proxies have one each since, policies are enforced, and this program has no rights of its own
		t.Fatalf("certificates are issued again: %v %v", issued, err)
	}
	var out strings.Builder
	for _, n := range nodesWith(t, s, inv, machine, secrets) {
		seen := map[resource.Key]bool{}
		for _, r := range resources(t, n) {
			f, ok := r.(resource.File)
			fresh := slices.Contains([]string{components.Certificates[pki.KubeProxy].Path, components.Certificates[pki.Policies].Path, renewal.StorePath}, r.Key().Name)
			if ok && !fresh && !seen[f.Key()] && (f.Secret || bytes.Contains(f.Content, []byte("-----BEGIN"))) {
				seen[f.Key()] = true
				fmt.Fprintln(&out, f.Host, f.Path, f.Digest())
			}
			if u, ok := r.(resource.Unit); ok {
				fmt.Fprintln(&out, u.Host, u.Name, "reads")
				for _, read := range u.Reads {
					fmt.Fprintln(&out, "\t"+read.Path)
				}
			}
		}
		fmt.Fprintf(&out, "%s claimed by %s\n", n.Host.Name, resource.Sum([]byte(n.Claim().CA)))
	}
	golden.Check(t, "testdata/existing.txt", out.String())
}
