package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"
)

// config is what the host has in store (components/renewal writes the same shape).
type config struct {
	Report       string        `json:"report"` // file of metrics for Prometheus
	Certificates []certificate `json:"certificates"`
}

// certificate is one that a program of the host uses.
type certificate struct {
	Name    string `json:"name"`
	Path    string `json:"path"`              // of the file with certificate and key
	Address string `json:"address,omitempty"` // where its program shows it; empty: nowhere
	Turns   []turn `json:"turns"`             // in the order of their times
}

// turn is a certificate and when its time begins. The first is the one that was in use when the store was written.
type turn struct {
	From time.Time `json:"from"`
	PEM  string    `json:"pem"` // certificate and key
}

const dialTimeout = 5 * time.Second

// patience is how long a program may take to show another certificate: Kubernetes' look at least every minute.
var patience = 2 * time.Minute

// run renews what is due, sees that every program shows the certificate of its file, and reports.
func run(ctx context.Context, path string, now func() time.Time, log *slog.Logger) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var c config
	if err := json.Unmarshal(text, &c); err != nil {
		return fmt.Errorf("%s is damaged", path) // the error may hold a part of a key
	}
	var errs []error
	states := make([]state, len(c.Certificates))
	for i, cert := range c.Certificates {
		states[i] = cert.renew(ctx, path, now(), log)
		errs = append(errs, states[i].err)
	}
	return errors.Join(append(errs, report(c.Report, now(), states))...)
}

// state is how a certificate is after a run.
type state struct {
	name string
	end  time.Time // of the last one in store, or of that in use where it could not be replaced
	err  error
}

// renew puts the certificate there whose time it is: also the one before it, when the clock was ahead and is right again.
// A program that showed the former one and does not take the new one gets the former one back. What somebody else has put
// there stays, and is an error: the store does not belong to it.
func (c certificate) renew(ctx context.Context, configPath string, now time.Time, log *slog.Logger) state {
	s := state{name: c.Name}
	// The probe can take seconds, so it comes before the read. Otherwise a certificate that up writes meanwhile would be overwritten.
	answered := shown(ctx, c.Address) != nil
	former, err := os.ReadFile(c.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.err = fmt.Errorf("%s: %w", c.Name, err)
		return s
	}
	pairs, present, due := make([]tls.Certificate, len(c.Turns)), -1, 0
	for i, t := range c.Turns {
		if pairs[i], err = tls.X509KeyPair([]byte(t.PEM), []byte(t.PEM)); err != nil {
			s.err = fmt.Errorf("cannot renew the %s certificate, because %s is corrupt; to rewrite the file, run \"clusterctl up\"", c.Name, configPath) // the error may hold a part of a key
			return s
		}
		if t.PEM == string(former) {
			present = i
		}
		if !now.Before(t.From) {
			due = i
		}
	}
	if file, err := tls.X509KeyPair(former, former); err == nil {
		if s.end = file.Leaf.NotAfter; present < 0 {
			s.err = fmt.Errorf("cannot renew the %s certificate, because %s contains an unexpected certificate; to resume automatic renewal, run \"clusterctl up\"", c.Name, c.Path)
			return s
		}
	}
	if present >= 0 && due > present && now.After(pairs[due].Leaf.NotAfter) {
		due = present // An expired successor is of no use, and certs recover may be writing this file.
	}
	next := []byte(c.Turns[due].PEM)
	if due != present {
		if s.err = replace(c.Path, next, 0o600); s.err != nil {
			return s
		}
		log.Info("Renewed the certificate", "name", c.Name, "until", pairs[due].Leaf.NotAfter)
	}
	if answered && !taken(ctx, c.Address, pairs[due].Certificate[0]) {
		s.err = fmt.Errorf("the server at %s did not load the new %s certificate from %s", c.Address, c.Name, c.Path)
		if len(former) > 0 && due != present && now.Before(s.end) {
			s.err = c.revert(former, next, s.err)
		}
		return s
	}
	s.end = pairs[len(pairs)-1].Leaf.NotAfter
	return s
}

// revert puts the former certificate back, unless somebody else has put another one there meanwhile.
func (c certificate) revert(former, ours []byte, why error) error {
	if now, err := os.ReadFile(c.Path); err != nil || !bytes.Equal(now, ours) {
		return errors.Join(why, err)
	}
	return errors.Join(fmt.Errorf("%w, so the previous certificate was restored", why), replace(c.Path, former, 0o600))
}

// taken waits until a program shows the certificate.
func taken(ctx context.Context, address string, want []byte) bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for !bytes.Equal(shown(ctx, address), want) {
		select {
		case <-ctx.Done():
			return false
		case <-ticker.C:
		}
	}
	return true
}

// shown returns the certificate that a program shows who connects; nil when it shows none.
func shown(ctx context.Context, address string) (cert []byte) {
	if address == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil
	}
	defer conn.Close()
	client := tls.Client(conn, &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
		cert = s.PeerCertificates[0].Raw
		return nil
	}})
	_ = client.HandshakeContext(ctx) // it may refuse who has none, after it has shown its own
	return cert
}

// report writes metrics in Prometheus' text format.
func report(path string, now time.Time, states []state) error {
	var until time.Time
	var failed bytes.Buffer
	for _, s := range states {
		if s.end.IsZero() && s.err == nil {
			continue
		}
		if until.IsZero() || s.end.Before(until) {
			until = s.end
		}
		value := 0
		if s.err != nil {
			value = 1
		}
		fmt.Fprintf(&failed, "clusterctl_certificate_renewal_failed{name=%q} %d\n", s.name, value)
	}
	var out bytes.Buffer
	gauge := func(name, help string) { fmt.Fprintf(&out, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name) }
	gauge("clusterctl_unattended_until_timestamp_seconds", "Time when a certificate on this host will expire unless you run clusterctl up before then.")
	fmt.Fprintf(&out, "clusterctl_unattended_until_timestamp_seconds %d\n", until.Unix())
	gauge("clusterctl_certificate_renewal_timestamp_seconds", "Time of the last renewal check on this host.")
	fmt.Fprintf(&out, "clusterctl_certificate_renewal_timestamp_seconds %d\n", now.Unix())
	gauge("clusterctl_certificate_renewal_failed", "1 if renewal failed or the component did not load the new certificate.")
	out.Write(failed.Bytes())
	return replace(path, out.Bytes(), 0o644)
}

// replace puts a file in the place of another one as a whole: whoever reads it finds the one or the other, also after a
// power cut.
func replace(path string, content []byte, mode os.FileMode) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".clusterctl-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(content)
	if err := errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
