package salvage_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/salvage"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// read runs Read on hosts that have the files of a model. On cp-2, one file is empty.
func read(t *testing.T, c *cluster.Model, emptied string) (*cluster.Salvage, error) {
	t.Helper()
	all, err := c.Resources(nil, cluster.Everything)
	if err != nil {
		t.Fatal(err)
	}
	files := map[[2]string][]byte{}
	for _, r := range all {
		if f, ok := r.(resource.File); ok {
			files[[2]string{f.Host, f.Path}] = f.Content
		}
	}
	delete(files, [2]string{"cp-2", emptied})
	return salvage.Read(t.Context(), c.Spec.Metadata.Name, c.Inventory, host.NewPool(c.Inventory, func(h inventory.Host) host.Host {
		fake := hosttest.NewFake(h.Name)
		fake.Handle(func(_ context.Context, cmd host.Cmd) (host.Result, error) {
			if cmd.Args[3] == "probe" {
				return host.Result{}, errors.New("the etcd data cannot be read")
			}
			for _, name := range cmd.Args[4:] {
				_, _ = fmt.Fprintf(cmd.Stdout, "%s\x00", files[[2]string{h.Name, name}])
			}
			return host.Result{}, nil
		}, "sh")
		return fake
	}), 4)
}

func TestRecoveryKeepsEveryKeyThatHostsHave(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 1, ""), phasetest.NewSecrets(t))
	found, err := read(t, c, "")
	if err != nil {
		t.Fatal(err)
	}
	leaf, _ := c.Secrets.Leaf("cp-1", pki.EtcdPeer)
	s, err := pki.New(pki.Options{}, leaf.Begin(), rand.Reader)
	if err := errors.Join(err, s.Recover(found.Keys)); err != nil {
		t.Fatal(err)
	}
	stored, err := s.Encode()
	if err == nil {
		s, err = pki.Decode(stored)
	}
	if err != nil {
		t.Fatal(err)
	}
	issued, err := s.Ensure(network.Certificates(c.Spec, c.Inventory), leaf.Begin(), rand.Reader)
	if err != nil || slices.ContainsFunc(issued, func(c pki.Change) bool { return c.Host != "" }) {
		t.Errorf("issued %v, error %v", issued, err)
	}
	if s.ClusterUID() != c.Secrets.ClusterUID() || !bytes.Equal(s.Encryption()[0].Key.Reveal(), c.Secrets.Encryption()[0].Key.Reveal()) ||
		!bytes.Equal(s.ServiceAccount().PublicPEM, c.Secrets.ServiceAccount().PublicPEM) {
		t.Error("the UID, the encryption key or the service account key differs")
	}
	if lost := s.LostAuthorities(); len(lost) != 2 || !slices.Equal(lost, s.Unfinished()) || s.Back(lost[0]) == nil {
		t.Errorf("lost %v, unfinished %v", lost, s.Unfinished())
	}
}

func TestRecoveryRefusesControlPlanesThatDisagree(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 0, ""), phasetest.NewSecrets(t))
	for emptied, want := range map[string]string{
		components.ServiceKeyPath: "differs between cp-1 and cp-2; copy the correct file to all control-plane hosts",
		kubernetes.EncryptionPath: "is missing or damaged",
		components.IdentityPath:   "cp-2 is not a host of a cluster",
	} {
		if _, err := read(t, c, emptied); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("without %s: %v", emptied, err)
		}
	}
}
