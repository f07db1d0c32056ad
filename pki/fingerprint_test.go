package pki

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"testing"
)

func TestFingerprintsMatchWhatIsOnAHost(t *testing.T) {
	c, inv := testCluster(1, 1)
	s := mustNew(t, "")
	mustEnsure(t, s, Table(c, inv, nil), noon)
	prints := map[string]string{}
	for _, f := range s.Fingerprints() {
		prints[f.Host+"/"+f.Name] = f.SHA256
	}
	leaf, _ := s.Leaf("w1", Kubelet)
	for name, file := range map[string][]byte{
		"/ca":              s.Trusted(ClusterCA),
		"/service-account": s.ServiceAccount().PublicPEM,
		"w1/kubelet":       leaf.Bundle().Reveal(),
	} {
		block, _ := pem.Decode(file)
		publicKey := block.Bytes
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			publicKey = cert.RawSubjectPublicKeyInfo
		}
		if want := fmt.Sprintf("%x", sha256.Sum256(publicKey)); prints[name] != want {
			t.Errorf("%s: %q, want %q", name, prints[name], want)
		}
	}
}

func TestAClusterCanBeLeftAloneUntilTheFirstHostHasNoOtherCertificate(t *testing.T) {
	c, inv := testCluster(1, 1)
	s := mustNew(t, "")
	mustEnsure(t, s, Table(c, inv, nil), noon)
	if got := s.Unattended(); !got.Equal(noon.Add(LeafLife)) {
		t.Errorf("with nothing in store until %s", got)
	}
	c.Spec.PKI.Successors = 1
	mustEnsure(t, s, Table(c, inv, nil), noon)
	if got := s.Unattended(); got.Before(noon.Add(LeafLife*3/2)) || got.After(noon.Add(LeafLife*5/3)) {
		t.Errorf("until %s", got)
	}
}

func TestNearestEnd(t *testing.T) {
	c, inv := testCluster(1, 1)
	s := mustNew(t, "")
	mustEnsure(t, s, Table(c, inv, nil), noon.AddDate(0, 1, 0))
	short := []Request{{Host: "w1", Name: "short", CA: ClusterCA, Usage: Client, CommonName: "x"}}
	mustEnsure(t, s, short, noon)
	if name, end := s.NearestEnd("w1"); name != "short" || !end.Equal(noon.Add(LeafLife)) {
		t.Errorf("w1: %s %s", name, end)
	}
	if name, _ := s.NearestEnd(""); name != Admin {
		t.Errorf("shared: %s", name)
	}
	if name, end := s.NearestEnd("nobody"); name != "" || !end.IsZero() {
		t.Errorf("nobody: %s %s", name, end)
	}
}
