package certs_test

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/components/network"
	"clusterctl/components/renewal"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

const (
	apiserverPath = components.PKIDir + "/apiserver.pem"
	clientPath    = components.PKIDir + "/kubelet-client.pem"
)

// TestWhatHostsRenewedByThemselvesIsAsItShouldBe, and one that did not is named.
func TestWhatHostsRenewedByThemselvesIsAsItShouldBe(t *testing.T) {
	r := newRig(t, time.Now())
	former := r.machine["cp-2"].read(t, apiserverPath)
	r.pass(250 * day)
	r.wantFindings(0)
	r.machine["cp-2"].write(t, apiserverPath, former)
	if _, got := r.check(); len(got) != 1 || !strings.HasPrefix(got[0], "warning cp-2 file: /etc/kubernetes/pki/apiserver.pem was due for automatic renewal on ") {
		t.Errorf("got %v", got)
	}
}

func TestCertificateCheckIgnoresSecretHostFiles(t *testing.T) {
	r := newRig(t, time.Now())
	r.wants(text + "  host: {files: [{path: /etc/token, source: token, secret: true}]}\n")
	for _, m := range r.machine {
		m.write(t, "/etc/token", []byte("the content of the source"))
	}
	r.wantFindings(0)
}

// TestAHostWithoutTheNextCertificatesIsNamed: it would renew nothing.
func TestAHostWithoutTheNextCertificatesIsNamed(t *testing.T) {
	r := newRig(t, time.Now())
	r.machine["cp-2"].write(t, renewal.StorePath, r.machine["cp-1"].read(t, renewal.StorePath))
	r.wantFindings(1, "error cp-2 store: /etc/kubernetes/pki/renewal.json is missing or outdated, so automatic certificate renewal may fail")
}

// TestARenewedCertificateThatNoProgramTookIsNamed: the file is new, and the API server still serves the old one.
func TestARenewedCertificateThatNoProgramTookIsNamed(t *testing.T) {
	r := newRig(t, time.Now())
	old := r.machine["cp-2"].read(t, apiserverPath)
	renewed := r.stored.Clone()
	if err := renewed.Introduce(pki.Leaves, "", r.in.Now, rand.Reader); err != nil {
		t.Fatal(err)
	}
	if _, err := renewed.Ensure(network.Certificates(r.in.Cluster.Spec, r.in.Cluster.Inventory), r.in.Now, rand.Reader); err != nil {
		t.Fatal(err)
	}
	if err := renewed.Finish(pki.Leaves); err != nil {
		t.Fatal(err)
	}
	r.save(renewed)
	r.wants(text)
	r.bringUp()
	r.machine["cp-2"].write(t, "/old", old)
	r.machine["cp-2"].shows["127.0.0.1:6443"] = "/old"
	report := r.wantFindings(1, "error cp-2 in-use: the apiserver certificate served at 127.0.0.1:6443 differs from the one in /etc/kubernetes/pki/apiserver.pem")
	if do := report.Findings[0].Remedy.String(); do != "on the host, as root: systemctl restart kube-apiserver" {
		t.Errorf("what helps: %s", do)
	}
	for _, c := range report.Certificates {
		if same := c.Used != nil && c.Used.Serial == c.File.Serial; c.Name == pki.APIServer && same != (c.Host != "cp-2") {
			t.Errorf("%s: file %+v, in use %+v", c.Host, c.File, c.Used)
		}
	}
	r.machine["cp-2"].write(t, apiserverPath, nil) // a restart would read it, and end
	if _, got := r.check(); len(got) != 1 || !strings.HasPrefix(got[0], "error cp-2 file: ") {
		t.Errorf("got %v", got)
	}
}

func TestNamesThatTheSpecWantsAndNoCertificateHasAreNamed(t *testing.T) {
	r := newRig(t, time.Now())
	r.wants(strings.Replace(text, "controlPlane:\n", "controlPlane:\n    certSANs: [api2.example.test, 203.0.113.50]\n", 1))
	var want []string
	for _, name := range []string{"cp-1", "cp-2", "cp-3"} {
		want = append(want, "error "+name+" names: the apiserver certificate is missing names that the spec requires: 203.0.113.50, api2.example.test")
	}
	if do := r.wantFindings(1, want...).Findings[0].Remedy.String(); do != "to fix the problem, run: clusterctl up "+r.in.Cluster.Spec.Path {
		t.Errorf("what helps: %s", do)
	}
	r.wants(text)
	r.wantFindings(0)
}

// TestKeysThatDifferBetweenControlPlanesAreNamed, with the host that has another one, and never shown.
func TestKeysThatDifferBetweenControlPlanesAreNamed(t *testing.T) {
	r, other := newRig(t, time.Now()), newRig(t, time.Now())
	for _, path := range []string{components.ServiceKeyPath, components.ServicePubPath, kubernetes.EncryptionPath} {
		r.machine["cp-3"].write(t, path, other.machine["cp-3"].read(t, path))
	}
	if err := os.Remove(filepath.Join(r.machine["w-1"].root, components.ClusterCAPath)); err != nil {
		t.Fatal(err)
	}
	report := r.wantFindings(1,
		"error cp-3 keys: /etc/kubernetes/pki/sa.key does not have the expected content",
		"error cp-3 keys: /etc/kubernetes/pki/sa.pub does not have the expected content",
		"error cp-3 keys: /etc/kubernetes/encryption.yaml does not have the expected content",
		"error w-1 keys: /etc/kubernetes/pki/ca.crt is missing",
	)
	for _, f := range report.Findings {
		if !f.Remedy.Equal(remedy.Do("restore the correct file").Run("clusterctl", "up", r.in.Cluster.Spec.Path)) {
			t.Errorf("what helps against %s: %s", f.Message, f.Remedy)
		}
	}
	for _, c := range report.Common {
		if c.Path == components.ServiceKeyPath && len(c.Hosts) == 2 && c.Hosts[0] != "cp-1" {
			t.Errorf("most have %+v", c)
		}
	}
	r = newRig(t, time.Now())
	r.wants(strings.Replace(text, "{version: v1.37.4}", "{version: v1.37.4, encryption: aescbc}", 1))
	report = r.wantFindings(1, "error  keys: /etc/kubernetes/encryption.yaml on the hosts does not match your spec and clusterctl's saved state")
	if do := report.Findings[0].Remedy.String(); do != "review the changes before \"up\" overwrites this file: clusterctl plan "+r.in.Cluster.Spec.Path {
		t.Errorf("what helps: %s", do)
	}
}

// TestEverythingEndedWhileTheClusterWasOff: SSH is all that works.
func TestEverythingEndedWhileTheClusterWasOff(t *testing.T) {
	r := newRig(t, time.Now().Add(-400*day))
	r.in.Now = time.Now()
	for _, m := range r.machine {
		clear(m.shows)
	}
	report, got := r.check()
	ended, silent := 0, 0
	for i, line := range got {
		switch {
		case strings.HasPrefix(line, "error ") && strings.Contains(line, " end: the certificate in /") && strings.Contains(line, " expired on "):
			ended++
		case strings.HasPrefix(line, "warning ") && strings.Contains(line, "cannot check the serving certificates of these unreachable endpoints: "):
			silent++
			if do := report.Findings[i].Remedy.String(); do != "to start any stopped components, run: clusterctl up "+r.in.Cluster.Spec.Path {
				t.Errorf("remedy: %s", do)
			}
		default:
			t.Errorf("unexpected: %s", line)
		}
	}
	// Of each control plane 10 files of its own, those of kubelet, flanneld, kube-proxy and policies (5 more), of the worker these
	// alone, and the administrator's kubeconfig.
	if ended != 3*(10+5)+5+1 || silent != 4 || codeOf(report.Verdict()) != 1 {
		t.Errorf("%d ended, %d silent, exit code %d", ended, silent, codeOf(report.Verdict()))
	}
}

func TestACertificateThatNeedsReissuingIsAWarning(t *testing.T) {
	r := newRig(t, time.Now())
	r.in.Wanted = []pki.Change{{Host: "cp-1", Name: "apiserver", Action: pki.Reissue, Reason: "its key type is ecdsa but the spec requires rsa"}}
	report, got := r.check()
	if len(got) != 1 || !strings.HasPrefix(got[0], "warning cp-1 names: the apiserver certificate ") {
		t.Fatalf("got %v", got)
	}
	if do := report.Findings[0].Remedy.String(); do != "to reissue the certificate, run: clusterctl up "+r.in.Cluster.Spec.Path {
		t.Errorf("remedy: %s", do)
	}
}

func TestCertificatesThatEndSoonAreWarnings(t *testing.T) {
	r := newRig(t, time.Now())
	r.pass(365*day - 20*day) // hosts have renewed theirs, and nobody the administrator's
	r.in.Warn = 19 * day
	r.wantFindings(0)
	r.in.Warn = 21 * day
	report, got := r.check()
	if codeOf(report.Verdict()) != 2 || len(got) != 1 || !strings.HasPrefix(got[0], "warning  end: the certificate in "+r.in.Kubeconfig+" expires on ") ||
		report.Findings[0].Remedy.String() != "to renew now: clusterctl certs rotate "+r.in.Cluster.Spec.Path {
		t.Errorf("exit code %d: %v, %v", codeOf(report.Verdict()), got, report.Findings)
	}
}

// TestAChainEndsWithItsAuthority, and a certificate of an authority that the cluster does not trust is none.
func TestAChainEndsWithItsAuthority(t *testing.T) {
	r := newRig(t, time.Now())
	signer := r.stored.Signer(pki.ClusterCA)
	r.machine["w-1"].write(t, clientPath, outliving(t, signer))
	report := r.wantFindings(1, "error w-1 file: "+clientPath+" does not contain the most recently issued certificate")
	found := false
	for _, c := range report.Certificates {
		if c.Host == "w-1" && c.Name == pki.Kubelet {
			found = c.File.End.Equal(signer.NotAfter())
		}
	}
	if !found {
		t.Error("the end is not the authority's")
	}
	other := newRig(t, time.Now())
	r.machine["w-1"].write(t, clientPath, other.machine["w-1"].read(t, clientPath))
	r.wantFindings(1, "error w-1 file: "+clientPath+" does not contain the most recently issued certificate",
		"error w-1 signer: the certificate in "+clientPath+" was not signed by the cluster CA")
}

// outliving is a client certificate that ends after the authority that signed it.
func outliving(t *testing.T, ca pki.CA) []byte {
	t.Helper()
	pair, err := tls.X509KeyPair(ca.CertPEM, ca.KeyPEM.Reveal())
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(7), NotBefore: time.Now().Add(-time.Hour), NotAfter: ca.NotAfter().Add(day)}
	der, err := x509.CreateCertificate(rand.Reader, template, pair.Leaf, pair.Leaf.PublicKey, pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func TestDamagedFilesAreNamed(t *testing.T) {
	r := newRig(t, time.Now())
	m := r.machine["cp-1"]
	cert, _, _ := bytes.Cut(m.read(t, components.PKIDir+"/scheduler.pem"), []byte("-----BEGIN PRIVATE KEY"))
	_, key, _ := bytes.Cut(m.read(t, components.PKIDir+"/controller-manager.pem"), []byte("-----BEGIN PRIVATE KEY"))
	m.write(t, components.PKIDir+"/scheduler.pem", append(append(cert, "-----BEGIN PRIVATE KEY"...), key...))
	m.write(t, components.PKIDir+"/controller-manager.pem", nil)
	m.write(t, clientPath, r.machine["cp-2"].read(t, clientPath))
	clear(m.shows)
	_, got := r.check()
	for _, want := range []string{
		"error cp-1 file: the certificate and private key in /etc/kubernetes/pki/scheduler.pem do not match",
		"error cp-1 file: /etc/kubernetes/pki/controller-manager.pem contains no readable certificate",
		"error cp-1 file: /etc/kubernetes/pki/kubelet-client.pem does not contain the most recently issued certificate",
	} {
		if !strings.Contains(strings.Join(got, "\n"), want) {
			t.Errorf("not said: %s\n%s", want, strings.Join(got, "\n"))
		}
	}
}

func TestAClockThatIsWrongMakesCertificatesInvalid(t *testing.T) {
	r := newRig(t, time.Now())
	r.machine["cp-2"].offset = -4 * time.Minute // certificates are dated back
	r.wantFindings(0)
	r.machine["cp-2"].offset = time.Date(2012, 1, 1, 12, 30, 0, 0, time.UTC).Sub(time.Now())
	_, got := r.check()
	if len(got) != 1 || !strings.HasPrefix(got[0], "error cp-2 clock: the host's clock reads 2012-01-01 12:") || !strings.Contains(got[0], "apiserver, ") {
		t.Errorf("got %v", got)
	}
}

// TestAHostThatIsUnreachableKeepsNobodyFromTheOthers.
func TestAHostThatIsUnreachableKeepsNobodyFromTheOthers(t *testing.T) {
	r := newRig(t, time.Now())
	r.machine["cp-3"].SetDown(errors.New("no route to host"))
	r.wantFindings(4, "error cp-3 unreachable: cannot read the host's certificates: cp-3 (fake): no route to host")
	r.machine["cp-1"].write(t, apiserverPath, nil)
	if report, _ := r.check(); codeOf(report.Verdict()) != 1 {
		t.Errorf("exit code %d where something is wrong beside it", codeOf(report.Verdict()))
	}
}

// TestTheAdministratorsKubeconfigIsChecked: it is a copy that nobody renews by itself.
func TestTheAdministratorsKubeconfigIsChecked(t *testing.T) {
	r, other := newRig(t, time.Now()), newRig(t, time.Now())
	text, err := os.ReadFile(other.in.Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.state.WriteKubeconfig("admin", text); err != nil {
		t.Fatal(err)
	}
	report := r.wantFindings(1,
		"error  file: "+r.in.Kubeconfig+" does not contain the most recently issued certificate",
		"error  signer: the CA bundle in "+r.in.Kubeconfig+" does not match the cluster's CAs",
		"error  signer: the certificate in "+r.in.Kubeconfig+" was not signed by the cluster CA")
	if do := report.Findings[1].Remedy.String(); do != "to rewrite the file, run: clusterctl up "+r.in.Cluster.Spec.Path {
		t.Errorf("remedy: %s", do)
	}
}
