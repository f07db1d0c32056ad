package run

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/spec"
)

func TestProviderGetsOnlyTheRecordedLoginKey(t *testing.T) {
	r := &Run{}
	r.Spec, r.State = &spec.Cluster{Path: "dev.yaml"}, state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")
	r.Spec.Spec.Provider.AWS, r.Spec.Spec.State.AgeRecipients = &spec.AWS{}, []string{"age1"}
	generate := func() error {
		_, err := sshkey.Make(provision.LoginKeyPath(r.State.Path()), "")
		return err
	}
	if err := errors.Join(r.State.SaveIdentity(state.Identity{}), generate(), r.planLoginKey(), r.recordLoginKey(), r.planLoginKey(), generate()); err != nil {
		t.Fatal(err)
	}
	const advice = "copy the current key from the operator who last replaced it, or finish an interrupted revocation: clusterctl certs revoke dev.yaml --leaked state"
	if err := errors.Join(r.recordLoginKey(), r.planLoginKey()); err == nil || !strings.Contains(err.Error(), advice) {
		t.Errorf("with another key: %v", err)
	}
	r.State.AllowUnverified = true
	if err := r.planLoginKey(); err != nil {
		t.Errorf("a revocation is refused: %v", err)
	}
}
