package rotate

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/workflowtest"
	"clusterctl/e2e/world"
	"clusterctl/phases/backup"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/kubeconfig"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/workflows/troubleshoot"
	"clusterctl/pki"
	"clusterctl/provision/spec"
)

func TestInterruptedRotationIsContinued(t *testing.T) {
	const m = pki.Material(pki.FrontProxyCA)
	for cut := 1; cut <= 4; cut++ {
		o, _, _ := workflowtest.Living(t)
		runs, stages := 0, []pki.Stage{}
		up := func(change inputs.KeyChange) error {
			runs++
			p, err := prepare(t, o, change)
			if err == nil {
				err = p.Save(o.State)
			}
			stages = append(stages, p.Cluster.Secrets.Stage(m))
			if err == nil && runs == cut {
				return errors.New("cut off")
			}
			return errors.Join(err, p.FinishRotations(o.State))
		}
		first := advance(t, o, rekey.Request{Materials: []pki.Material{m}}, up)
		o, _ = workflowtest.Open(t, o.Spec.Path)
		before, _, err := o.State.Secrets()
		if err != nil {
			t.Fatal(err)
		}
		if cut < 4 {
			if err := advance(t, o, rekey.Request{Materials: []pki.Material{m}}, up); first == nil || err != nil {
				t.Errorf("cut %d: error %v, and then %v", cut, first, err)
			}
		}
		want := []pki.Stage{pki.Introduced, pki.Switched, pki.Dropped}
		if cut < 4 {
			want = slices.Insert(want, cut, want[cut-1]) // hosts may lack what it brought
		}
		now, _, err := o.State.Secrets()
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(stages, want) || now.Stage(m) != pki.Idle || strings.Count(string(now.Trusted(pki.FrontProxyCA)), "BEGIN") != 1 ||
			!strings.Contains(string(before.Trusted(pki.FrontProxyCA)), string(now.Trusted(pki.FrontProxyCA))) {
			t.Errorf("cut %d: stages %q, want %q; %q in the end", cut, stages, want, now.Stage(m))
		}
	}
}

func TestSeveralKeysAreReplacedInTheSameRuns(t *testing.T) {
	o, p, _ := workflowtest.Living(t)
	materials := []pki.Material{pki.Material(pki.ClusterCA), pki.Material(pki.EtcdCA), pki.Material(pki.FrontProxyCA), pki.ServiceAccountKeys}
	var seen []string
	up := func(change inputs.KeyChange) error {
		p, err := prepare(t, o, change)
		var stages []string
		for _, m := range materials {
			stages = append(stages, string(p.Cluster.Secrets.Stage(m)))
		}
		seen = append(seen, strings.Join(stages, " "))
		return errors.Join(err, p.Save(o.State), p.FinishRotations(o.State))
	}
	if err := up(rekey.Changes(materials[2])[pki.Idle]); err != nil {
		t.Fatal(err)
	}
	if err := advance(t, o, rekey.Request{Materials: materials}, up); err != nil {
		t.Fatal(err)
	}
	want := []string{"  introduced ", "introduced switched introduced introduced", "introduced switched switched switched", "introduced dropped dropped switched"}
	if !slices.Equal(seen, want) || !p.Warned("give each user a new kubeconfig: clusterctl kubeconfig") || !p.Warned(", run: clusterctl certs rotate "+o.Spec.Path+" --service-account-key --drop-previous") {
		t.Errorf("runs with the stages %q, want %q", seen, want)
	}
}

func TestPodsThatAreReplacedGetTokensOfTheNewKey(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	authority := pki.Material(pki.ClusterCA)
	var seen []string
	err := advance(t, o, rekey.Request{Materials: []pki.Material{authority, pki.ServiceAccountKeys}, AtOnce: true, RestartPods: true}, func(change inputs.KeyChange) error {
		p, err := prepare(t, o, change)
		s := p.Cluster.Secrets
		if seen = append(seen, string(s.Stage(authority)+" "+s.Stage(pki.ServiceAccountKeys))); s.Stage(authority) != pki.Idle {
			return errors.New("enough: pods are next")
		}
		return errors.Join(err, p.Save(o.State), p.FinishRotations(o.State))
	})
	if want := []string{" introduced", " switched", "introduced switched"}; err == nil || !slices.Equal(seen, want) {
		t.Errorf("runs with the stages %q, want %q; %v", seen, want, err)
	}
}

func TestUnverifiedRotationSuggestsACheck(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.Silence("certificates")
	if _, err := Rotate(t.Context(), o, rekey.Request{}); err == nil || !strings.Contains(err.Error(), "for details: clusterctl certs check "+o.Spec.Path) {
		t.Errorf("error %v", err)
	}
}

func TestNewKeysAreInABackup(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	hosts.SetConditions(world.Conditions{NoSnapshots: true})
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	missing := func() bool {
		p.Events = nil
		if err := New(o, command.RotateKeys).BackUpKeys(t.Context()); err != nil {
			t.Fatal(err)
		}
		return p.Warned("take a backup that includes the new keys: clusterctl etcd backup " + o.Spec.Path)
	}
	if missing() {
		t.Error("a backup without the state has no keys")
	}
	o.Spec.Spec.State.AgeRecipients = []string{"somebody"}
	for turns, want := range map[int]bool{stored.Turns(): false, stored.Turns() - 1: true} { // the last command was cut off before its backup
		workflowtest.WriteSnapshot(t, filepath.Join(o.State.Path(), "backups", "etcd-20261220T120000Z.db"), &backup.Record{ClusterUID: stored.ClusterUID(), Turns: turns})
		if missing() != want {
			t.Errorf("with a backup of turn %d, now %d: another one is wanted: %v", turns, stored.Turns(), !want)
		}
	}
}

func TestRotationToTheCurrentCAIsRefused(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	files := spec.Authority{CertPath: filepath.Join(t.TempDir(), "ca.crt"), KeyPath: filepath.Join(t.TempDir(), "ca.key")}
	ca := stored.Signer(pki.EtcdCA)
	for path, data := range map[string][]byte{files.CertPath: ca.CertPEM, files.KeyPath: ca.KeyPEM.Reveal()} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	o.Spec.Spec.PKI.Authorities.Etcd = &files
	_, err = Rotate(t.Context(), o, rekey.Request{Materials: []pki.Material{pki.Material(pki.EtcdCA)}})
	if err == nil || !strings.Contains(err.Error(), "point the spec at the new CA's files, or remove spec.pki.authorities to generate a CA") {
		t.Errorf("error %v", err)
	}
}

func TestClusterCARotationPausesForNewKubeconfigs(t *testing.T) {
	o, p, _ := workflowtest.Living(t)
	const m = pki.Material(pki.ClusterCA)
	up := func(change inputs.KeyChange) error {
		p, err := prepare(t, o, change)
		if err == nil {
			err = p.Save(o.State)
		}
		return err
	}
	err := advance(t, o, rekey.Request{Materials: []pki.Material{m}}, up)
	stage, unknown := stageOf(o, m)
	if err != nil || unknown != nil || stage != pki.Introduced ||
		!p.Warned("give each user a new kubeconfig: clusterctl kubeconfig "+o.Spec.Path+" --user NAME; then continue the rotation: clusterctl certs rotate "+o.Spec.Path+" --ca cluster") {
		t.Errorf("stage %q, %v, %v, events %+v", stage, err, unknown, p.Events)
	}
	if v, err := run.Inspect(t.Context(), o, run.Intent{Command: command.Up, Primary: true}, check.Plan); err != nil || !strings.Contains(v.Notes.Error(), "a rotation is not finished (cluster CA); to finish it: clusterctl certs rotate "+o.Spec.Path) {
		t.Errorf("a plan says %q, %v", v.Notes, err)
	}
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	leaf, _ := stored.Leaf("", pki.Admin)
	if text, err := kubeconfig.Issue(t.Context(), o, pki.Request{}, 0); err != nil || leaf.In(text) {
		t.Errorf("the administrator's ends with the former authority, %v", err)
	}
	if err := staged(o, up).Rollback(t.Context(), m); err != nil || !p.Warned(" issued during the rotation, because they will stop working; then run the same command again to finish the rollback") {
		t.Errorf("it is undone before people could replace what they have: %v", err)
	}
}

func TestInterruptedClusterCARotationStillPauses(t *testing.T) {
	o, p, _ := workflowtest.Living(t)
	runs := 0
	up := func(change inputs.KeyChange) error {
		p, err := prepare(t, o, change)
		if err == nil {
			err = p.Save(o.State)
		}
		if runs++; runs == 1 {
			return errors.New("cut off")
		}
		return err
	}
	r := rekey.Request{Materials: []pki.Material{pki.Material(pki.ClusterCA)}}
	if err := advance(t, o, r, up); err == nil {
		t.Fatal("it was not cut off")
	}
	err := advance(t, o, r, up)
	if stage, _ := stageOf(o, r.Materials[0]); err != nil || runs != 2 || stage != pki.Introduced || !p.Warned("give each user a new kubeconfig: clusterctl kubeconfig") {
		t.Errorf("%d runs, stage %q, %v", runs, stage, err)
	}
}

func TestExpiredCAIsReplacedInTheFirstRun(t *testing.T) {
	const m = pki.Material(pki.EtcdCA)
	o, _, _ := workflowtest.Living(t)
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	past := time.Now().AddDate(-30, 0, 0)
	stored.Prune(nil)
	if err := errors.Join(stored.Introduce(m, "", past, rand.Reader), stored.Promote(m, past), stored.Drop(m), stored.Finish(m), o.State.SaveSecrets(stored)); err != nil {
		t.Fatal(err)
	}
	var stages []pki.Stage
	err = advance(t, o, rekey.Request{Materials: []pki.Material{m}}, func(change inputs.KeyChange) error {
		p, err := prepare(t, o, change)
		if err != nil {
			return err
		}
		stages = append(stages, p.Cluster.Secrets.Stage(m))
		return errors.Join(p.Save(o.State), p.FinishRotations(o.State))
	})
	if want := []pki.Stage{pki.Switched, pki.Dropped}; err != nil || !slices.Equal(stages, want) {
		t.Errorf("stages %q, want %q: %v", stages, want, err)
	}
}

func TestOnlySelectedCertificatesAreRotated(t *testing.T) {
	for _, c := range []struct {
		rotation rekey.Request
		want     []string
		wrong    string
	}{
		{rotation: rekey.Request{Only: []string{pki.APIServer}}, want: []string{pki.APIServer}},
		{rotation: rekey.Request{Only: []string{workflowtest.Worker}}, want: []string{pki.Flannel, pki.KubeProxy, pki.Kubelet, pki.KubeletServing, pki.Policies}},
		{rotation: rekey.Request{Only: []string{pki.APIServer}, Within: 30 * 24 * time.Hour}},
		{rotation: rekey.Request{Only: []string{"apisrver"}}, wrong: `is named "apisrver"; list the names: clusterctl certs check `},
	} {
		o, _, _ := workflowtest.Living(t)
		var got []string
		c.rotation.Materials = []pki.Material{pki.Leaves}
		err := advance(t, o, c.rotation, func(change inputs.KeyChange) error {
			p, err := prepare(t, o, change)
			if err != nil {
				return err
			}
			for _, change := range p.Issued {
				got = append(got, change.Name)
			}
			return errors.Join(p.Save(o.State), p.FinishRotations(o.State))
		})
		slices.Sort(got)
		if !slices.Equal(got, c.want) || (err == nil) != (c.wrong == "") || err != nil && !strings.Contains(err.Error(), c.wrong) {
			t.Errorf("%+v: replaced are %v, want %v; %v", c.rotation, got, c.want, err)
		}
	}
}

func TestRotationIsRolledBack(t *testing.T) {
	for m, stages := range map[pki.Material][]pki.Stage{
		pki.Material(pki.FrontProxyCA): {pki.Introduced, pki.Switched},
		pki.Material(pki.EtcdCA):       {pki.Switched}, // the new one signs at once
		pki.ServiceAccountKeys:         {pki.Introduced, pki.Switched},
	} {
		for _, from := range stages {
			o, p, _ := workflowtest.Living(t)
			runs, cut := 0, 0
			up := func(change inputs.KeyChange) error {
				p, err := prepare(t, o, change)
				if err == nil {
					err = p.Save(o.State)
				}
				if runs++; runs == cut {
					return errors.New("cut off")
				}
				return errors.Join(err, p.FinishRotations(o.State))
			}
			if err := staged(o, up).Rollback(t.Context(), m); err == nil || !strings.Contains(err.Error(), "there is nothing to roll back") {
				t.Errorf("%s: without a rotation: %v", m, err)
			}
			before, _, _ := o.State.Secrets()
			for change := rekey.Changes(m)[pki.Idle]; ; change = rekey.Changes(m)[pki.Introduced] {
				if err := up(change); err != nil {
					t.Fatal(err)
				}
				if now, _ := stageOf(o, m); now == from {
					break
				}
			}
			runs, cut = 0, 2
			if err := staged(o, up).Rollback(t.Context(), m); err == nil {
				t.Error("it was not cut off")
			}
			for cut = 0; ; {
				if err := staged(o, up).Rollback(t.Context(), m); err != nil {
					t.Fatal(m, from, err)
				}
				if now, _ := stageOf(o, m); now == pki.Idle {
					break
				}
				if !p.Warned(" issued during the rotation, because they will stop working; then run the same command again to finish the rollback") {
					t.Fatalf("%s: nobody is told of the second command", m)
				}
			}
			after, _, _ := o.State.Secrets()
			if string(after.Trusted(pki.EtcdCA)) != string(before.Trusted(pki.EtcdCA)) ||
				string(after.Trusted(pki.FrontProxyCA)) != string(before.Trusted(pki.FrontProxyCA)) || string(after.ServiceAccount().PublicPEM) != string(before.ServiceAccount().PublicPEM) {
				t.Errorf("%s from %s: others are trusted than before", m, from)
			}
		}
	}
}

func TestDroppedKeyCannotBeRolledBack(t *testing.T) {
	const m = pki.Material(pki.FrontProxyCA)
	o, _, _ := workflowtest.Living(t)
	for _, stage := range []pki.Stage{pki.Idle, pki.Introduced, pki.Switched} {
		change := rekey.Changes(m)[stage]
		if p, err := prepare(t, o, change); err != nil || p.Save(o.State) != nil {
			t.Fatal(err)
		}
	}
	err := staged(o, nil).Rollback(t.Context(), m)
	if err == nil || !strings.Contains(err.Error(), "the rotation cannot be undone; to finish the rotation, apply its last step to the hosts: clusterctl up "+o.Spec.Path) {
		t.Errorf("error %v", err)
	}
}

func TestCAOfAnExternalEtcdIsNotRotated(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	o.Spec.Spec.Etcd.External = &spec.ExternalEtcd{}
	if got, err := staged(o, nil).Managed([]pki.Material{pki.Material(pki.EtcdCA), pki.EncryptionKeys}); err != nil || !slices.Equal(got, []pki.Material{pki.EncryptionKeys}) {
		t.Errorf("with others: %v, %v", got, err)
	}
	_, err := Rotate(t.Context(), o, rekey.Request{Materials: []pki.Material{pki.Material(pki.EtcdCA)}})
	if err == nil {
		t.Fatal("it was replaced")
	}
	workflowtest.RequireAdvice(t, o, err.Error(), "; replace the files listed in spec.etcd.external, and run: clusterctl up SPEC")
}

func TestAPIServerOutsideTheSpecBlocksAKeyRotation(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	inv, _, _ := o.State.Inventory()
	// The world maintains the first endpoint, and routes the second one to a running API server.
	hosts.Store(workflowtest.CP, &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "kubernetes"}, Endpoints: []discoveryv1.Endpoint{
		{Addresses: []string{inv.ControlPlanes()[0].Address.String()}}, {Addresses: []string{"10.240.0.9"}}}})
	const refusal = "an API server at 10.240.0.9 is serving this cluster, but its host is not in the spec; shut down that machine"
	for _, kms := range []*spec.KMS{nil, {Name: "vault", SocketPath: "/run/kms"}} { // which is what a rotation may be for
		o.Spec.Spec.Kubernetes.KMS = kms
		if _, err := Rotate(t.Context(), o, rekey.Request{Materials: []pki.Material{pki.EncryptionKeys}}); err == nil || err.Error() != refusal || len(hosts.Done()) > 0 {
			t.Errorf("error %v, done %q", err, hosts.Done())
		}
	}
	o.Spec.Spec.Kubernetes.KMS = nil
	seen, err := troubleshoot.Status(t.Context(), o)
	if err != nil || !slices.ContainsFunc(seen.Problems, func(f finding.Finding) bool { return f.Text() == refusal }) {
		t.Errorf("problems %v, error %v", seen.Problems, err)
	}
}

// staged returns a Rotator that calls up instead of changing hosts.
func staged(o session.Session, up func(inputs.KeyChange) error) *rekey.Rotator {
	r := New(o, command.RotateKeys).stages
	r.Up = func(_ context.Context, change inputs.KeyChange, _ bool) error { return up(change) }
	return r
}

func advance(t *testing.T, o session.Session, r rekey.Request, up func(inputs.KeyChange) error) error {
	return staged(o, up).Advance(t.Context(), r)
}

func stageOf(o session.Session, m pki.Material) (pki.Stage, error) {
	s, err := o.Keys()
	if err != nil {
		return "", err
	}
	return s.Stage(m), nil
}

// prepare applies a key change in memory, as a stage does before its survey.
func prepare(t *testing.T, s session.Session, change inputs.KeyChange) (inputs.Prepared, error) {
	inv, err := s.Inventory(t.Context())
	workflowtest.NoError(t, err)
	return inputs.Prepare(t.Context(), inputs.Sources{Spec: s.Spec, Inventory: inv, State: s.State, Now: time.Now(), Rand: s.Rand, Turn: change.Apply})
}
