package rotate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/checks/withdrawal"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/survey"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// leakedState is the value of --leaked that covers the SSH keys.
const leakedState = "state"

// Revoke replaces the materials behind a leaked credential. It completes without unreachable workers, a dead minority
// of servers, and the pods that it cannot restart. Until it has completed, the state records that the credential may
// still work.
func Revoke(ctx context.Context, s session.Session, leaked string, materials []pki.Material) (*run.Result, error) {
	stored, err := s.Keys()
	if err != nil {
		return nil, err
	}
	s, end := s.StayVisible()
	defer end()
	s.Spec = s.Spec.Skipping(spec.WorkloadsCheck) // A pod without API access may never become ready.
	w := New(s, command.Revoke)
	w.intent.Isolated = w.awaitIsolatedWorkers(ctx)
	w.leaked, w.LoginKey.Leaked = leaked, leaked == leakedState
	if materials, err = lockingOutRemovedServers(s, materials); err != nil {
		return nil, err
	}
	deadPlanes, err := w.evictDeadServers(ctx)
	if err != nil {
		return nil, err
	}
	if (len(deadPlanes) > 0 || w.hasBegunEtcdCA(stored)) && !slices.Contains(materials, etcdCA) {
		materials = append(slices.Clone(materials), etcdCA)
	}
	if materials, err = w.stages.Managed(materials); err != nil {
		return nil, err
	}
	if w.leakedKeys, err = w.keysToRevoke(stored, materials); err != nil {
		return nil, err
	}
	if len(deadPlanes) > 0 { // They may have failed after an earlier attempt gave them a certificate of its new etcd CA.
		w.leakedKeys = slices.Concat(w.leakedKeys, stored.KeyIDs(etcdCA))
	}
	if err := w.foreseeRevocation(ctx, stored, materials); err != nil {
		return nil, err
	}
	err = w.revokeDespiteStrangers(ctx, materials)
	for _, text := range w.lostAccess {
		s.Advise("pods", text)
	}
	if err == nil && leaked == leakedState {
		s.Advise("certificates", remedy.Problemf("the leaked state gave access to more than clusterctl can replace").With(remedy.Do("change the credentials in your Secrets, in userData and in files on the hosts, such as those of registries, buckets, webhooks and an external etcd").
			Then("if a person has left, remove their SSH login from the hosts and bastions").
			Then("delete the backups that the old keys open").Run("clusterctl", "etcd", "backups", "purge", s.Spec.Path).
			Then("delete other copies of the state and of backups").
			Then("if an age key has leaked, replace its recipient and revoke again").
			Then("replace any host that an intruder may have changed")))
		err = w.requireRevokedLoginKeys()
	}
	if err != nil {
		err = w.explainFailure(ctx, err)
	} else {
		err = w.closeRevocation()
	}
	return w.Result, cmp.Or(err, w.BackUpKeys(ctx))
}

// requireRevokedLoginKeys fails unless the command has replaced the SSH keys of a state everywhere.
func (w *Workflow) requireRevokedLoginKeys() error {
	revoked, err := run.RevokedLoginKeys(w.State)
	if err := errors.Join(w.LoginKey.Failure, err); err != nil {
		return fmt.Errorf("cannot replace the SSH keys of the state: %v", err)
	}
	if len(revoked) == 0 {
		return nil
	}
	return remedy.With(fmt.Errorf("the cluster's keys are replaced, but the leaked SSH key may still be accepted by %s", strings.Join(w.LoginKey.Remaining(), ", ")),
		remedy.Do("repair these hosts, or remove them from the spec"))
}

// nodeGracePeriod exceeds the time for which Kubernetes reports a silent node as Ready by default.
const nodeGracePeriod = 75 * time.Second

// awaitIsolatedWorkers returns the workers that reach no API server, as soon as their Nodes confirm it. The operator may
// have isolated them a moment ago, because of the leak.
func (w *Workflow) awaitIsolatedWorkers(ctx context.Context) (isolated []string) {
	_ = w.inspect(ctx, func(clients *access.Clients) error { // The first run reports any error.
		cutOff := survey.CutOff(ctx, clients, clients.Cluster.Inventory.Workers())
		screen := w.OpenScreen()
		defer screen.Close()
		return health.Wait(ctx, []health.Condition{{Name: "isolated workers are NotReady", Timeout: nodeGracePeriod, Every: time.Second, Check: func(ctx context.Context) error {
			silent, err := kube.SilentNodes(ctx, clients.Kube)
			if err == nil {
				isolated = slices.DeleteFunc(slices.Clone(cutOff), func(name string) bool { return !silent[name] })
			}
			if len(isolated) == len(cutOff) {
				return nil
			}
			return cmp.Or(err, errors.New("a worker that reaches no API server is still Ready"))
		}}}, "preflight", screen)
	})
	return isolated
}

// lockingOutRemovedServers adds the etcd CA if a control plane was removed without a cleanup. Its API server would accept
// the leaked credential.
func lockingOutRemovedServers(s session.Session, materials []pki.Material) ([]pki.Material, error) {
	id, _, err := s.State.Identity()
	removed := inventory.Inventory{Hosts: inventory.Inventory{Hosts: id.Uncleaned}.ControlPlanes()}.Names()
	danger := "these removed control-plane hosts were not cleaned up, and would accept the leaked credential: " + strings.Join(removed, ", ")
	if len(removed) > 0 && s.Spec.Spec.Etcd.External != nil {
		s.Advise("certificates", remedy.Problemf("%s", danger).With(remedy.Do("erase them, or revoke their access to etcd")))
	} else if len(removed) > 0 && !slices.Contains(materials, etcdCA) {
		s.Warnf("certificates", "%s; the command also replaces the etcd CA, which ends their access to the cluster's data", danger)
		return append(slices.Clone(materials), etcdCA), nil
	}
	return materials, err
}

// evictDeadServers lets the revocation continue without a dead minority of servers, and returns the control planes among
// them. Only a new etcd CA keeps their API servers from accepting the leaked credential, so an external etcd rules that out.
func (w *Workflow) evictDeadServers(ctx context.Context) (planes []string, err error) {
	if w.Spec.Spec.Etcd.External != nil {
		return nil, nil
	}
	w.intent.Evicted = run.DeadMinority(ctx, w.Session, w.intent)
	hosts, _, err := w.State.Inventory()
	for _, h := range hosts.ControlPlanes() {
		if slices.Contains(w.intent.Evicted, h.Name) {
			planes = append(planes, h.Name)
		}
	}
	if len(planes) > 0 {
		w.Warnf("certificates", "these control-plane hosts are down, and would accept the leaked credential when they return: %s; "+
			"the command also replaces the etcd CA, which ends their access to the cluster's data", strings.Join(planes, ", "))
	}
	return planes, err
}

// hasBegunEtcdCA reports whether an unfinished revocation is replacing the etcd CA, perhaps for a host that has returned since.
func (w *Workflow) hasBegunEtcdCA(stored *pki.Secrets) bool {
	id, _, err := w.State.Identity()
	return err == nil && slices.Contains(id.Leaked, w.leaked) && stored.Stage(etcdCA) != pki.Idle
}

// leakedKeys are the IDs of the keys that a revocation must drop.
type leakedKeys []string

// open reports whether a material still has a leaked key, or a rotation that is not finished.
func (l leakedKeys) open(keys *pki.Secrets, m pki.Material) bool {
	return keys.Stage(m) != pki.Idle || l.survives(keys, m)
}

// survives reports whether a leaked key would remain after the present rotation of a material, if there is one.
func (l leakedKeys) survives(keys *pki.Secrets, m pki.Material) bool {
	ids := keys.KeyIDs(m)
	return slices.Contains(l, ids[len(ids)-1])
}

// predates reports whether a material's open rotation leads to a leaked key, so that another one must follow.
func (l leakedKeys) predates(keys *pki.Secrets, m pki.Material) bool {
	return keys.Stage(m) != pki.Idle && l.survives(keys, m)
}

// keysToRevoke returns the keys of an unfinished revocation of the same credential, or else all present keys.
func (w *Workflow) keysToRevoke(stored *pki.Secrets, materials []pki.Material) (leakedKeys, error) {
	id, _, err := w.State.Identity()
	if err != nil {
		return nil, err
	}
	recorded := leakedKeys(id.LeakedKeys[w.leaked])
	resumes := len(recorded) > 0 && slices.ContainsFunc(materials, func(m pki.Material) bool { return recorded.open(stored, m) })
	if resumes && w.leaked == leakedState { // An SSH key that a host still accepts may have read the new keys.
		revoked, err := sshkey.Revoked(provision.LoginKeyPath(w.State.Path()))
		resumes = err == nil && len(revoked) == 0
	}
	if resumes {
		w.Advise("certificates", remedy.Problemf("resuming the unfinished revocation, which keeps the new keys that it has created").
			With(remedy.Do("if a credential has leaked since it started, run the command again after it has succeeded")))
		return recorded, nil
	}
	var all leakedKeys
	for _, m := range pki.Materials() { // A retry may have to replace more than this attempt.
		all = append(all, stored.KeyIDs(m)...)
	}
	return all, nil
}

// foreseeRevocation records what is left to do, and which pods may lose access to the API.
func (w *Workflow) foreseeRevocation(ctx context.Context, stored *pki.Secrets, materials []pki.Material) error {
	leaked, request := w.leakedKeys, rekey.Request{RestartPods: true, Revokes: true}
	for _, m := range materials {
		if !leaked.open(stored, m) {
			continue
		}
		request.Materials = append(request.Materials, m)
		if !leaked.survives(stored, m) {
			request.Resumed = append(request.Resumed, m)
		}
	}
	if err := w.foresee(request); err != nil {
		return err
	}
	if w.outlook.restartsPods || stored.Stage(clusterCA) == pki.Switched {
		loss := withdrawal.Withdrawal{Code: "pod-api-access", What: "API access for pods that do not restart in time", Users: w.stages.PodsAtRisk(ctx, w.outlook.restartsPods)}
		if w.outlook.restartsPods {
			loss.Unseen = "which rollouts will get stuck"
		}
		if len(loss.Users) > 0 || loss.Unseen != "" {
			w.outlook.withdrawals = slices.Insert(w.outlook.withdrawals, 0, loss)
		}
	}
	return nil
}

const (
	clusterCA = pki.Material(pki.ClusterCA)
	etcdCA    = pki.Material(pki.EtcdCA)
)

// revokeDespiteStrangers is revoke for a cluster that the API server of a removed host may serve. Only a new etcd CA locks
// that server out. Without one, it still accepts the credential, so the revocation fails.
func (w *Workflow) revokeDespiteStrangers(ctx context.Context, materials []pki.Material) error {
	stranger := w.refuseStrangers(ctx)
	if !errors.As(stranger, new(*remedy.RefusedError)) {
		return w.revoke(ctx, materials)
	}
	w.Warnf("certificates", "the controller manager of a removed host can keep the new CA from the pods, which then lose access to the API; %v", stranger)
	if err := w.revoke(ctx, materials); err != nil || slices.Contains(materials, etcdCA) && w.Spec.Spec.Etcd.External == nil {
		return err
	}
	return errors.New("an API server outside the spec still accepts the leaked credential")
}

// revoke drops the leaked keys. A rotation that was begun earlier would drop only the key before the leaked one, so it is
// finished first. The rewrite of Secrets comes last, because a webhook or a lack of space can stop it.
func (w *Workflow) revoke(ctx context.Context, materials []pki.Material) error {
	leaked := w.leakedKeys
	passes := []func(*pki.Secrets, pki.Material) bool{leaked.predates, leaked.open}
	for _, due := range passes {
		keys, err := w.Keys()
		if err != nil {
			return err
		}
		some := slices.DeleteFunc(slices.Clone(materials), func(m pki.Material) bool {
			if m == pki.EncryptionKeys { // It only shares the restarts that bring a new key to the API servers.
				return !due(keys, m) || keys.Stage(m) != pki.Idle || inputs.KMS(w.Spec) != nil
			}
			return !due(keys, m)
		})
		if err := w.replaceSigners(ctx, some); err != nil {
			return err
		}
	}
	for _, due := range passes {
		keys, err := w.Keys()
		if err != nil {
			return err
		}
		if !slices.Contains(materials, pki.EncryptionKeys) || !due(keys, pki.EncryptionKeys) {
			continue
		}
		if err := w.Advance(ctx, rekey.Request{Materials: []pki.Material{pki.EncryptionKeys}}); err != nil {
			return fmt.Errorf("the leaked CAs and signing keys are no longer trusted, but the encryption key is not replaced yet: %w", err)
		}
	}
	return nil
}

// replaceSigners takes CAs and signing keys to the end of one rotation. Pods first get new tokens and the new CA.
func (w *Workflow) replaceSigners(ctx context.Context, materials []pki.Material) error {
	if len(materials) == 0 {
		return nil
	}
	if err := w.Advance(ctx, rekey.Request{Materials: materials, RestartPods: w.outlook.restartsPods, AtOnce: true, Revokes: true}); err != nil {
		return err
	}
	keys, err := w.Keys()
	if err != nil {
		return err
	}
	trusted := slices.DeleteFunc(slices.Clone(materials), func(m pki.Material) bool { return !rekey.UsedByOthers(m) || keys.Stage(m) == pki.Idle })
	if len(trusted) == 0 {
		return nil
	}
	if slices.Contains(trusted, clusterCA) { // Afterwards, the time at which a namespace got the new CA is unknown.
		w.lostAccess = w.stages.LostAccess(ctx)
	}
	return w.Advance(ctx, rekey.Request{Materials: trusted, DropFormer: true, AtOnce: true, Revokes: true})
}

// explainFailure adds to an error whether the leaked credential still works, and how to continue.
func (w *Workflow) explainFailure(ctx context.Context, err error) error {
	if stranger := w.refuseStrangers(ctx); errors.As(stranger, new(*remedy.RefusedError)) { // It still accepts the leaked credential.
		err = errors.Join(err, remedy.Explain(stranger)) // A refusal's exit code would claim that nothing has changed.
	}
	if id, _, _ := w.State.Identity(); slices.Contains(id.Leaked, w.leaked) {
		return errors.Join(err, remedy.Problems{pending.List(pending.Records{Spec: w.Spec.Path, Leaked: []string{w.leaked}})[0].Problem()})
	}
	return errors.Join(err, remedy.With(errors.New("the revocation has not started, so the leaked credential still works"),
		remedy.Do("to try again").Run("clusterctl", "certs", "revoke", w.Spec.Path, "--leaked", w.leaked)))
}

// closeRevocation records that the credential no longer works, and names the hosts that are locked out.
func (w *Workflow) closeRevocation() error {
	for _, name := range slices.Sorted(slices.Values(w.omitted)) {
		w.Advise("certificates", remedy.Problemf("%s was unreachable or isolated, and cannot rejoin the cluster with its old certificates", name).With(remedy.Do("when the host is back, run").Run("clusterctl", "up", w.Spec.Path)))
	}
	for _, name := range w.intent.Evicted {
		w.Advise("certificates", remedy.Problemf("%s was down and is locked out, so the cluster tolerates one failure fewer", name).
			With(remedy.Do("when the host is back, or its machine is replaced, run").Run("clusterctl", "up", w.Spec.Path)))
	}
	id, _, err := w.State.Identity()
	if err != nil {
		return err
	}
	keys, err := w.Keys()
	if err != nil {
		return err
	}
	id.FinishRevocation(w.leaked, keys.Turns())
	return w.State.SaveIdentity(id)
}
