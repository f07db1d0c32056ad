package certs_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/phases/diagnostics/certs"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
)

const (
	day  = 24 * time.Hour
	text = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {ssh: {}}
  controlPlane:
    hosts: [{name: cp-1, address: 192.0.2.11}, {name: cp-2, address: 192.0.2.12}, {name: cp-3, address: 192.0.2.13}]
  workers: [{name: default, hosts: [{name: w-1, address: 192.0.2.21}]}]
`
)

// rig is a cluster whose hosts have a directory each for their files, and programs that listen.
type rig struct {
	t       *testing.T
	state   *state.Dir
	stored  *pki.Secrets
	in      certs.Input
	machine map[string]*machine
}

type machine struct {
	*hosttest.Fake
	root    string
	offset  time.Duration     // of its clock
	shows   map[string]string // by address the file of the certificate that a program took
	answers bytes.Buffer      // all that the host ever printed
}

func newRig(t *testing.T, now time.Time) *rig {
	t.Helper()
	r := &rig{t: t, machine: map[string]*machine{}}
	s, inv := r.parse(text)
	r.state = state.Open(s.File, "dev")
	secrets, err := pki.New(pki.Options{Cluster: "dev"}, now, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := secrets.Ensure(network.Certificates(s, inv), now, rand.Reader); err != nil {
		t.Fatal(err)
	}
	r.save(secrets)
	r.in = certs.Input{Now: now, Warn: 30 * day, Parallel: 4, Kubeconfig: filepath.Join(r.state.Path(), "admin.kubeconfig")}
	for _, h := range inv.Hosts {
		r.machine[h.Name] = r.newMachine(h)
	}
	r.in.Hosts = host.NewPool(inv, func(h inventory.Host) host.Host { return r.machine[h.Name] })
	r.wants(text)
	r.bringUp()
	return r
}

func (r *rig) parse(text string) (*spec.Cluster, inventory.Inventory) {
	r.t.Helper()
	path := filepath.Join(r.t.TempDir(), "dev.yaml")
	s, err := spec.Parse(path, []byte(text))
	if err != nil {
		r.t.Fatal(err)
	}
	inv, err := static.Plan(s)
	if err != nil {
		r.t.Fatal(err)
	}
	return s, inv
}

func (r *rig) save(s *pki.Secrets) {
	r.t.Helper()
	if err := r.state.SaveSecrets(s); err != nil {
		r.t.Fatal(err)
	}
	r.stored = s
}

// wants is what the spec says from now on.
func (r *rig) wants(text string) {
	r.t.Helper()
	s, inv := r.parse(text)
	p, err := inputs.Prepare(r.t.Context(), inputs.Sources{
		Spec: s, Inventory: inv, State: r.state, Now: time.Unix(0, 0), Rand: rand.Reader,
	})
	if err != nil {
		r.t.Fatal(err)
	}
	r.in.Cluster, r.in.Wanted, r.in.Stored = p.Cluster, p.Issued, r.stored
}

// bringUp gives every host what up would give it.
func (r *rig) bringUp() {
	r.t.Helper()
	files, err := r.in.Cluster.Resources(nil, func(r resource.Resource) bool {
		return r.Key().Kind == resource.KindFile
	})
	if err != nil {
		r.t.Fatal(err)
	}
	for _, f := range files {
		f := f.(resource.File)
		r.machine[f.Host].write(r.t, f.Path, f.Content)
	}
	leaf, _ := r.stored.Leaf("", pki.Admin)
	text := pki.Kubeconfig("dev", []pki.APIEndpoint{{URL: "https://192.0.2.11:6443"}}, r.stored.Trusted(pki.ClusterCA), leaf)
	if _, err := r.state.WriteKubeconfig("admin", text); err != nil {
		r.t.Fatal(err)
	}
}

// pass lets time go by, in which hosts renew their certificates.
func (r *rig) pass(d time.Duration) {
	r.t.Helper()
	r.in.Now = r.in.Now.Add(d)
	now := r.stored.At(r.in.Now)
	for name, m := range r.machine {
		for of, place := range components.Certificates {
			if l, ok := now.Leaf(name, of); ok {
				m.write(r.t, place.Path, l.Bundle().Reveal())
			}
		}
	}
}

func (m *machine) write(t *testing.T, path string, content []byte) {
	t.Helper()
	path = filepath.Join(m.root, path)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)); err != nil {
		t.Fatal(err)
	}
}

func (m *machine) read(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(m.root, path))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// newMachine is a host that runs the real script on its own files, and whose programs listen with TLS.
func (r *rig) newMachine(h inventory.Host) *machine {
	m := &machine{Fake: hosttest.NewFake(h.Name), root: r.t.TempDir(), shows: map[string]string{}}
	m.Handle(func(ctx context.Context, c host.Cmd) (host.Result, error) {
		paths, err := io.ReadAll(c.Stdin)
		if err != nil {
			return host.Result{}, err
		}
		cmd := exec.CommandContext(ctx, c.Args[0], c.Args[1:]...)
		cmd.Stdin = strings.NewReader(strings.ReplaceAll(string(paths), " /", " "+m.root+"/"))
		cmd.Stderr = r.t.Output()
		out, err := cmd.Output()
		m.answers.Write(out)
		_, rest, _ := strings.Cut(strings.ReplaceAll(string(out), m.root, ""), "\n")
		clock := strconv.FormatInt(time.Now().Add(m.offset).Unix(), 10)
		return host.Result{Stdout: []byte("clock " + clock + "\n" + rest)}, err
	}, "sh")
	shows := map[int]string{10250: "kubelet-serving.pem"}
	if h.Role == inventory.ControlPlane {
		shows = map[int]string{
			10250: "kubelet-serving.pem", 6443: "apiserver.pem", 2379: "etcd/server.pem", 2380: "etcd/peer.pem",
			10257: "controller-manager.pem", 10259: "scheduler.pem",
		}
	}
	for port, file := range shows {
		address := "127.0.0.1"
		if port == 2380 {
			address = h.Address.String()
		}
		m.shows[components.HostPort(address, port)] = components.PKIDir + "/" + file
	}
	m.HandleDial(func(_ context.Context, _, addr string) (net.Conn, error) {
		path, ok := m.shows[addr]
		if !ok {
			return nil, errors.New("connection refused")
		}
		return r.serve(m.read(r.t, path), strings.Contains(path, "/etcd/"))
	})
	return m
}

// serve connects with a program that shows the certificate in pem; etcd's refuse who has none of their authority.
func (r *rig) serve(pem []byte, etcd bool) (net.Conn, error) {
	pair, err := tls.X509KeyPair(pem, pem)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}}
	if etcd {
		config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, x509.NewCertPool()
		config.ClientCAs.AppendCertsFromPEM(r.stored.Trusted(pki.EtcdCA))
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", config)
	if err != nil {
		return nil, err
	}
	r.t.Cleanup(func() { _ = l.Close() })
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		if err := conn.(*tls.Conn).Handshake(); err != nil {
			r.t.Logf("the server says: %v", err)
		}
		_, _ = io.Copy(io.Discard, conn)
	}()
	return net.Dial("tcp", l.Addr().String())
}

// check gives the report, and its findings as lines without what to do.
func (r *rig) check() (certs.Report, []string) {
	r.t.Helper()
	report, err := certs.Check(r.t.Context(), r.in)
	if err != nil {
		r.t.Fatal(err)
	}
	var lines []string
	for _, f := range report.Findings {
		lines = append(lines, fmt.Sprintf("%s %s %s: %s", f.Severity, f.Host, f.Check, f.Message))
	}
	return report, lines
}

func (r *rig) wantFindings(code int, want ...string) certs.Report {
	r.t.Helper()
	report, got := r.check()
	if !slices.Equal(got, want) {
		r.t.Errorf("findings\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if c := codeOf(report.Verdict()); c != code {
		r.t.Errorf("exit code %d, want %d", c, code)
	}
	return report
}

// codeOf is the exit code that commands make of a verdict.
func codeOf(err error) int {
	if err == nil {
		return 0
	}
	if coded, ok := errors.AsType[interface {
		error
		ExitCode() int
	}](err); ok {
		return coded.ExitCode()
	}
	if _, ok := errors.AsType[*host.UnreachableError](err); ok {
		return 4
	}
	return 1
}

// TestEveryCertificateOfAHealthyClusterIsFound with what is in use, and no private key leaves its host.
func TestEveryCertificateOfAHealthyClusterIsFound(t *testing.T) {
	r := newRig(t, time.Now())
	report := r.wantFindings(0)
	found := map[string]bool{}
	for _, c := range report.Certificates {
		found[c.Host+" "+c.Name] = true
		if c.File == nil || c.File.End.Before(r.in.Now.Add(364*day)) {
			t.Errorf("%s of %s: %+v", c.Name, c.Host, c.File)
		}
		if seen := c.Used != nil; seen != (c.UsedAt != "") {
			t.Errorf("%s of %s: at %q was something: %v", c.Name, c.Host, c.UsedAt, seen)
		}
	}
	for _, q := range network.Certificates(r.in.Cluster.Spec, r.in.Cluster.Inventory) {
		if q.Name != pki.Tool && !found[q.Host+" "+q.Name] {
			t.Errorf("%s of %q is missing", q.Name, q.Host)
		}
	}
	if !found["w-1 kubernetes"] || !found["cp-2 etcd-ca"] {
		t.Errorf("shared certificates or authorities are missing: %v", found)
	}
	for name, m := range r.machine {
		secrets := map[string]string{
			"encryption key": base64.StdEncoding.EncodeToString(r.stored.Encryption()[0].Key.Reveal()),
		}
		for _, q := range network.Certificates(r.in.Cluster.Spec, r.in.Cluster.Inventory) {
			l, _ := r.stored.Leaf(q.Host, q.Name)
			secrets[q.Name] = private(string(l.KeyPEM.Reveal()))
			secrets[q.Name+" in a kubeconfig"] = base64.StdEncoding.EncodeToString(l.KeyPEM.Reveal())[104:118]
		}
		for what, secret := range secrets {
			if strings.Contains(m.answers.String(), secret) {
				t.Errorf("%s printed the %s", name, what)
			}
		}
		if runs := len(m.Commands()); runs != 1 {
			t.Errorf("%s was asked %d times", name, runs)
		}
	}
}

// private is a piece of what only the private key has: its file holds the public one, too, as the certificate does.
func private(pem string) string { return strings.Split(pem, "\n")[1][49:63] }
