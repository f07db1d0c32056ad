package cli

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/network"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/pipeline/run"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/pki"
	"clusterctl/provision/spec"
)

func TestRotationEndsWithWhatItChanged(t *testing.T) {
	c := newOfflineCluster(t)
	loaded, err := spec.Load(c.path)
	noError(t, err)
	inv, _, err := c.state().Inventory()
	noError(t, err)
	table := network.Certificates(loaded, inv)
	etcdCA, clusterCA := pki.Material(pki.EtcdCA), pki.Material(pki.ClusterCA)
	for _, tt := range []struct {
		request rekey.Request
		change  func(*pki.Secrets) error
		want    string
	}{
		{rekey.Request{Materials: []pki.Material{pki.Leaves}}, func(s *pki.Secrets) error {
			s.Renew(func(l pki.Leaf) bool { return l.Name == pki.APIServer })
			_, err := s.Ensure(table, time.Now(), rand.Reader)
			return err
		}, fmt.Sprintf("Reissued 1 of the %d certificates of cluster dev.\n", len(table))},
		{rekey.Request{Materials: []pki.Material{etcdCA}, Back: true}, func(*pki.Secrets) error { return nil }, "Rolled back the rotation of the etcd CA of cluster dev.\n"},
		{rekey.Request{Materials: []pki.Material{etcdCA, clusterCA, pki.EncryptionKeys}}, func(s *pki.Secrets) error {
			return s.Introduce(clusterCA, pki.Algorithm(loaded.Spec.PKI.Algorithm), time.Now(), rand.Reader)
		}, "Rotated the etcd CA and encryption key of cluster dev. The rotation of the cluster CA of cluster dev is paused until you take the step described above.\n"},
		{rekey.Request{Materials: []pki.Material{etcdCA}}, func(*pki.Secrets) error { return errors.New("no leader") }, `"clusterctl certs rotate" did not finish on cluster dev.` + "\n"},
	} {
		var out bytes.Buffer
		s := &session{clusterOptions: &clusterOptions{streams: Streams{Out: &out}, format: view.Text}, Session: workflow.Session{Spec: loaded, State: c.state(), Invocation: "certs rotate"}}
		err := s.rotate(tt.request, func() (*run.Result, error) {
			keys, _, err := s.State.Secrets()
			noError(t, err)
			return &run.Result{}, errors.Join(tt.change(keys), s.State.SaveSecrets(keys))
		})
		if out.String() != tt.want || (err != nil) != strings.Contains(tt.want, "did not finish") {
			t.Errorf("got %q, error %v; want %q", out.String(), err, tt.want)
		}
	}
}

func TestFailureLeadsWithTheCauseAndSaysItOnce(t *testing.T) {
	c := newOfflineCluster(t)
	port := rejectingHost(t)
	c.edit(fmt.Sprintf("workers: [{name: web, hosts: [{name: web-1, address: 127.0.0.1, port: %d, privateAddress: 198.18.0.2}]}]", port))
	var screen bytes.Buffer
	code := Execute(t.Context(), []string{"plan", c.path}, Streams{Out: &screen, Err: &screen})
	_, text, _ := strings.Cut(screen.String(), "saved in the cluster state\n")
	if code != exitUnreachable || !strings.HasPrefix(text, "error [reachable] on cp-1\n") || strings.Count(text, fmt.Sprintf("127.0.0.1:%d:", port)) != 1 || strings.Count(text, "\n") > 24 ||
		!strings.Contains(text, `error: the "reachable" check failed on cp-1 (see above)`) {
		t.Errorf("exit code %d:\n%s", code, text)
	}
	if _, _, errOut := runCLI(t, "plan", c.path, "-o", "json"); !strings.Contains(errOut, "check failed on cp-1: 127.0.0.1:") {
		t.Errorf("the JSON error lacks the cause:\n%s", errOut)
	}
}
