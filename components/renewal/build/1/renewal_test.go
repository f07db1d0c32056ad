package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const day = 24 * time.Hour

// noon is when the first certificate was issued; its successor's time comes half a year later.
var noon = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

func issue(t *testing.T, from time.Time) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(from.Unix()), NotBefore: from, NotAfter: from.Add(365 * day)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
}

// host has one certificate in use and two in store.
type host struct {
	t         *testing.T
	dir, path string
	config    config
	certs     []string
	reads     bool // its program reads the file again; else it shows what it read first
}

func newHost(t *testing.T, program string) *host {
	h := &host{t: t, dir: t.TempDir(), reads: program == "reloads"}
	h.path = filepath.Join(h.dir, "apiserver.pem")
	for i := range 3 {
		h.certs = append(h.certs, issue(t, noon.Add(time.Duration(i)*180*day)))
	}
	h.config = config{Report: filepath.Join(h.dir, "report.prom"), Certificates: []certificate{{Name: "apiserver", Path: h.path}}}
	for i, c := range h.certs {
		h.config.Certificates[0].Turns = append(h.config.Certificates[0].Turns, turn{noon.Add(time.Duration(i) * 180 * day), c})
	}
	h.put(h.certs[0])
	if program != "" {
		h.config.Certificates[0].Address = h.serve()
	}
	before := patience
	patience = 2 * time.Second
	t.Cleanup(func() { patience = before })
	return h
}

func (h *host) put(content string) {
	h.t.Helper()
	if err := os.WriteFile(h.path, []byte(content), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

// serve shows the file's certificate to who has one of the program's authority alone: etcd is such a program.
func (h *host) serve() string {
	first, err := tls.X509KeyPair([]byte(h.certs[0]), []byte(h.certs[0]))
	if err != nil {
		h.t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{ClientAuth: tls.RequireAnyClientCert, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if !h.reads {
			return &first, nil
		}
		pair, err := tls.LoadX509KeyPair(h.path, h.path)
		return &pair, err
	}})
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func(conn net.Conn) { _ = conn.(*tls.Conn).Handshake(); _ = conn.Close() }(conn)
		}
	}()
	return l.Addr().String()
}

// run gives which certificate is in the file after a run, and the report.
func (h *host) run(at time.Time) (in int, report string, err error) {
	h.t.Helper()
	text, merr := json.Marshal(h.config)
	if merr != nil {
		h.t.Fatal(merr)
	}
	path := filepath.Join(h.dir, "renewal.json")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		h.t.Fatal(err)
	}
	err = run(context.Background(), path, func() time.Time { return at }, slog.New(slog.DiscardHandler))
	got, rerr := os.ReadFile(h.path)
	metrics, _ := os.ReadFile(h.config.Report)
	if rerr != nil {
		h.t.Fatal(rerr)
	}
	for i, c := range h.certs {
		if c == string(got) {
			return i, string(metrics), err
		}
	}
	return -1, string(metrics), err
}

func TestEachCertificateTakesItsPlaceWhenItsTimeHasCome(t *testing.T) {
	for _, program := range []string{"", "reloads"} {
		h := newHost(t, program)
		for _, step := range []struct{ days, want int }{{0, 0}, {179, 0}, {180, 1}, {359, 1}, {360, 2}, {500, 2}} {
			in, report, err := h.run(noon.Add(time.Duration(step.days) * day))
			if err != nil || in != step.want {
				t.Errorf("%q, day %d: certificate %d, %v", program, step.days, in, err)
			}
			for _, want := range []string{"clusterctl_unattended_until_timestamp_seconds 1861444800\n", `clusterctl_certificate_renewal_failed{name="apiserver"} 0`} {
				if !strings.Contains(report, want) {
					t.Errorf("day %d: no %q in\n%s", step.days, want, report)
				}
			}
		}
	}
}

// TestAHostThatWasOffTakesTheLastThatIsDue, and not each of them.
func TestAHostThatWasOffTakesTheLastThatIsDue(t *testing.T) {
	if in, _, err := newHost(t, "").run(noon.Add(400 * day)); in != 2 || err != nil {
		t.Errorf("certificate %d, %v", in, err)
	}
}

// TestAProgramThatDoesNotTakeItKeepsTheFormer as long as that is valid.
func TestAProgramThatDoesNotTakeItKeepsTheFormer(t *testing.T) {
	h := newHost(t, "keeps")
	in, report, err := h.run(noon.Add(181 * day))
	if in != 0 || err == nil || !strings.Contains(err.Error(), "the previous certificate was restored") {
		t.Errorf("certificate %d, %v", in, err)
	}
	for _, want := range []string{"clusterctl_unattended_until_timestamp_seconds 1830340800\n", `clusterctl_certificate_renewal_failed{name="apiserver"} 1`} {
		if !strings.Contains(report, want) {
			t.Errorf("no %q in\n%s", want, report)
		}
	}
	if in, _, err := h.run(noon.Add(366 * day)); in != 2 || err == nil {
		t.Errorf("certificate %d after the end of the first, %v", in, err)
	}
}

// TestAClockThatWasAheadHarmsNobody: what is not valid yet by the right clock goes again.
func TestAClockThatWasAheadHarmsNobody(t *testing.T) {
	h := newHost(t, "reloads")
	for _, step := range []struct{ days, want int }{{400, 2}, {10, 0}, {181, 1}} {
		if in, _, err := h.run(noon.Add(time.Duration(step.days) * day)); in != step.want || err != nil {
			t.Errorf("day %d: certificate %d, %v", step.days, in, err)
		}
	}
}

// TestADamagedFileIsReplaced, and one that is gone, and neither stops another certificate's renewal.
func TestADamagedFileIsReplaced(t *testing.T) {
	for _, program := range []string{"", "keeps"} {
		h := newHost(t, program)
		if h.put(h.certs[0][:200]); program == "" {
			_ = os.Remove(h.path)
		}
		if in, _, err := h.run(noon.Add(day)); in != 0 || err != nil {
			t.Errorf("%q: certificate %d, %v", program, in, err)
		}
	}
}

// TestWhatSomebodyElsePutThereStays: an operator's renewal whose store did not come yet. What is in store is older.
func TestWhatSomebodyElsePutThereStays(t *testing.T) {
	h := newHost(t, "reloads")
	h.certs = append(h.certs, issue(t, noon.Add(100*day)))
	h.put(h.certs[3])
	if in, report, err := h.run(noon.Add(181 * day)); in != 3 || err == nil || !strings.Contains(err.Error(), "contains an unexpected certificate") || !strings.Contains(report, `{name="apiserver"} 1`) {
		t.Errorf("certificate %d, %v\n%s", in, err, report)
	}
}

func TestErrorsHoldNoKey(t *testing.T) {
	h := newHost(t, "")
	h.config.Certificates[0].Turns[1].PEM = h.certs[1][:len(h.certs[1])-60]
	_, _, err := h.run(noon)
	if err == nil || strings.Contains(err.Error(), h.certs[1][len(h.certs[1])-150:len(h.certs[1])-140]) {
		t.Errorf("%v", err)
	}
}

func TestCertificateWrittenDuringTheProbeIsKept(t *testing.T) {
	h, issued := newHost(t, ""), issue(t, noon.Add(200*day))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	h.config.Certificates[0].Address = l.Addr().String()
	go func() {
		if conn, err := l.Accept(); err == nil {
			_ = os.WriteFile(h.path, []byte(issued), 0o600)
			_ = conn.Close()
		}
	}()
	_, _, _ = h.run(noon.Add(200 * day))
	if got, err := os.ReadFile(h.path); err != nil || string(got) != issued {
		t.Errorf("the new certificate was overwritten; error %v", err)
	}
}

func TestExpiredSuccessorIsNotInstalled(t *testing.T) {
	if in, _, err := newHost(t, "").run(noon.Add(800 * day)); in != 0 || err != nil {
		t.Errorf("certificate %d is installed; error %v", in, err)
	}
}
