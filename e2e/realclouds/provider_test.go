//go:build realclouds

package realclouds

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/apicheck"
	"clusterctl/e2e/hosttest"
	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/cloud"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/event"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// specFile is a spec that a test edits.
type specFile struct{ path, text string }

// newSpec copies a spec from testdata, with pairs of old and new text replaced.
func newSpec(t *testing.T, dir, name string, pairs ...string) *specFile {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	must(t, err)
	f := &specFile{filepath.Join(dir, filepath.Base(name)), string(text)}
	f.edit(t, pairs...)
	return f
}

func (f *specFile) edit(t *testing.T, pairs ...string) {
	t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(f.text, pair[0]) {
			t.Fatalf("the spec lacks %q", pair[0])
		}
		f.text = strings.ReplaceAll(f.text, pair[0], pair[1])
	}
	must(t, os.WriteFile(f.path, []byte(f.text), 0o600))
}

func (f *specFile) load(t *testing.T) *spec.Cluster {
	t.Helper()
	s, err := spec.Load(f.path)
	must(t, err)
	return s
}

// infrastructure drives the cloud provider without installing Kubernetes. One SSH server answers for all hosts.
type infrastructure struct {
	*cloud.Provider
	*specFile
	keys *pki.Secrets
	sshd string // the address of that server
}

func newInfrastructure(t *testing.T, s *simulator, f *specFile, customize ...func(*cloud.Options)) infrastructure {
	t.Helper()
	var server *hosttest.Server
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, server.Addr().String())
	}
	nonce := regexp.MustCompile(`nonce=(\w+)`)
	server = hosttest.NewServer(t, hosttest.ServerOptions{Dial: dial, Exec: func(session hosttest.Session) int {
		session.Begin()
		if strings.Contains(session.Command, "/first-boot/") {
			_, _ = fmt.Fprintln(session.Stdout, 0) // its exit code
			return 0
		}
		if !strings.Contains(session.Command, layout.ProofsPath) {
			_, _ = fmt.Fprintln(session.Stdout, "10.9.100.7 50000 10.0.0.1 22") // SSH_CONNECTION
			return 0
		}
		requests, err := s.requests()
		if err != nil {
			return 1
		}
		for _, r := range requests {
			userData, _ := base64.StdEncoding.DecodeString(r.Params["UserData"])
			if m := nonce.FindStringSubmatch(fmt.Sprint(string(userData), r.Body)); m != nil {
				for _, key := range server.HostKeys() {
					_, _ = fmt.Fprintln(session.Stdout, layout.HostKeyProof(m[1], key))
				}
			}
		}
		return 0
	}})
	must(t, os.Symlink(filepath.Join(apicheck.CacheDir(t), "pulumi", "bin"), filepath.Join(s.dir, "pulumi", "bin")))
	options := cloud.Options{StateDir: filepath.Join(s.dir, "state"), CacheDir: s.dir, SSH: sshhost.Options{Dial: dial, Home: s.dir}, Env: s.env}
	keys, err := pki.New(pki.Options{}, time.Now(), rand.Reader)
	must(t, err)
	options.ServiceAccountKeys = keys.ServiceAccountKeySet
	for _, change := range customize {
		change(&options)
	}
	return infrastructure{cloud.New(options), f, keys, server.Addr().String()}
}

// converge applies the spec and requires that the next plan is empty.
func (i infrastructure) converge(t *testing.T) {
	t.Helper()
	_, err := i.Ensure(t.Context(), i.load(t), event.Discard)
	must(t, err)
	changes, err := i.Preview(t.Context(), i.load(t))
	must(t, err)
	for _, c := range changes {
		if c.Verb != provision.Keep {
			t.Errorf("planned after up: %+v", c)
		}
	}
}

// refuses requires that a spec change is refused, and reverts it.
func (i infrastructure) refuses(t *testing.T, old, changed, want string) {
	t.Helper()
	i.edit(t, old, changed)
	_, err := i.Preview(t.Context(), i.load(t))
	if !errors.As(err, new(*remedy.RefusedError)) || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want a refusal with %q", changed, err, want)
	}
	i.edit(t, changed, old)
}

// report fails the test once for each distinct problem.
func report(t *testing.T, problems []string) {
	t.Helper()
	slices.Sort(problems)
	for _, problem := range slices.Compact(problems) {
		t.Error(problem)
	}
}
