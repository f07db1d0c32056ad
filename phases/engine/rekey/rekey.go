// Package rekey moves CAs and keys through the stages of a rotation. Each stage is one run of up.
package rekey

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Rotator rotates the keys of one cluster during one command.
type Rotator struct {
	Spec  *spec.Cluster
	State *state.Dir
	// Up applies a key change to all hosts. It prompts unless confirmed is true.
	Up func(ctx context.Context, change inputs.KeyChange, confirmed bool) error
	// BeforeRestart returns when pods may be restarted.
	BeforeRestart func(context.Context, *access.Clients, event.Sink) error
	// ReplacePods evicts pods, which are listed by node, in a rollout.
	ReplacePods func(context.Context, map[string][]types.UID, event.Sink) error
	// Width returns the most workers that a rollout disrupts at the same time.
	Width func(*cluster.Model) (int, error)
	// ReplaceDaemonPods evicts pods of rolling DaemonSets, which are listed by node, in a rollout.
	ReplaceDaemonPods func(context.Context, map[string][]*corev1.Pod, event.Sink) error
	// RenewAgentTokens restarts the CNI's agents if they may have copied a token from before a time. It prompts unless confirmed is true.
	RenewAgentTokens func(ctx context.Context, since time.Time, confirmed bool) error
	// RestartFailed records why the restart of pods stopped. That step runs between two runs of Up, without the lock.
	RestartFailed func(context.Context, error)
	// Inspect connects to the cluster with the stored keys.
	Inspect  func(context.Context, func(*access.Clients) error) error
	Progress func() (to event.Sink, stop func())
	// ResumesRollback is set after an interrupted rollback, which may not have reached its pause.
	ResumesRollback bool

	confirmed bool // the user confirmed an earlier stage
}

// Request says what to rotate.
type Request struct {
	Materials []pki.Material // one after the other; none: what is due is renewed
	// Only names certificates and hosts, and Within is how soon a certificate ends: of the leaves those are replaced for
	// which both hold. Empty and zero: all.
	Only   []string
	Within time.Duration
	// DropFormer also ends the trust in what people may still use: tokens that the former service-account key signed,
	// and certificates for people of the former authority of the cluster.
	DropFormer bool
	// RestartPods replaces pods that may not trust a new authority of the cluster, as their workloads' strategies say.
	RestartPods bool
	// CertificatesOnly reissues the certificates with their present names, and applies no change of the spec.
	// The operation sets it.
	CertificatesOnly bool
	// Back undoes a rotation that was begun instead.
	Back bool
	// AtOnce does not wait for people to have kubeconfigs that trust a new authority of the cluster, nor for tokens to end.
	AtOnce bool
	// Revokes keeps workloads from delaying the end of a leaked credential: pods get a limited time to restart, and the
	// rewrite of Secrets is left to a later request.
	Revokes bool
	// Resumed lists the materials whose open rotation the same revocation has started. Only Foresee reads it.
	Resumed []pki.Material
}

// Managed leaves out the authority of an etcd that is somebody else's; asked for alone it is refused.
func (o *Rotator) Managed(materials []pki.Material) ([]pki.Material, error) {
	const authority = pki.Material(pki.EtcdCA)
	if o.Spec.Spec.Etcd.External == nil || !slices.Contains(materials, authority) {
		return materials, nil
	}
	if len(materials) == 1 {
		return nil, remedy.With(remedy.Refuse("the CA of an external etcd cannot be rotated by clusterctl"), remedy.Do("replace the files listed in spec.etcd.external, and run").Run("clusterctl", "up", o.Spec.Path))
	}
	return slices.DeleteFunc(slices.Clone(materials), func(m pki.Material) bool { return m == authority }), nil
}

// UsedByOthers reports whether somebody has what a key signed whom no run reaches.
func UsedByOthers(m pki.Material) bool {
	return m == pki.ServiceAccountKeys || m == pki.Material(pki.ClusterCA)
}

// course is the rotation of one material in one command.
type course struct {
	material pki.Material
	stage    pki.Stage                   // what the last run has brought
	turn     inputs.KeyChange            // what the next run changes
	drop     bool                        // also the trust in what people may still use
	tells    bool                        // people must have new kubeconfigs before it goes on
	waits    bool                        // for the new key of tokens to sign: pods are replaced on the way, and their tokens must outlive the former one
	then     func(context.Context) error // set where one run is all: what follows it
}

// Advance brings materials through their stages together, each stage with one run of up: what restarts for one restarts for
// all.
func (o *Rotator) Advance(ctx context.Context, r Request) error {
	var open []*course
	for _, m := range r.Materials {
		c, err := o.course(ctx, m, r)
		if err != nil {
			return err
		}
		if m == pki.Material(pki.ClusterCA) && r.RestartPods && !o.confirmed {
			c.turn.Notes = append(c.turn.Notes, "in addition to this plan, the command restarts each workload whose pods started before the new CA, including the add-ons")
			c.turn.Notes = append(c.turn.Notes, o.evictionNotes(ctx, r)...)
		}
		if m == pki.ServiceAccountKeys && r.AtOnce && (c.drop || !r.DropFormer) { // A revocation drops the key in a later request.
			c.turn.Notes = append(c.turn.Notes, "the command invalidates all service account tokens that the previous key has signed, without waiting for them to expire")
		}
		open = append(open, c)
	}
	for len(open) > 0 {
		if err := o.Up(ctx, together(open), o.confirmed); err != nil {
			return err
		}
		o.confirmed = true
		var more []*course
		for _, c := range open {
			goes, err := o.proceed(ctx, c, r)
			if err != nil {
				return err
			}
			if goes {
				more = append(more, c)
			}
		}
		open = more
	}
	return nil
}

// course begins or continues the rotation of m, or refuses it.
func (o *Rotator) course(ctx context.Context, m pki.Material, r Request) (*course, error) {
	stored, _, err := o.State.Secrets()
	if err != nil {
		return nil, err
	}
	stage := stored.Stage(m)
	c := &course{material: m, drop: r.DropFormer && UsedByOthers(m)}
	if c.drop && stage != pki.Switched {
		if stage != pki.Introduced {
			c.then = func(context.Context) error { o.warnAlone(m); return nil }
			return c, nil
		}
		c.drop = false // the former one signs still: what it has signed is young
	}
	if c.drop && !r.AtOnce && m == pki.ServiceAccountKeys {
		if err := o.tokensEnded(time.Now()); err != nil {
			return nil, err
		}
		if err := o.Inspect(ctx, func(e *access.Clients) error { return tokensKept(ctx, e.Kube, stored, o.Spec.Path) }); err != nil {
			return nil, err
		}
	}
	if c.drop && m == pki.ServiceAccountKeys && network.ForeignOf(o.Spec.Spec.Network).CopiesToken {
		if err := o.RenewAgentTokens(ctx, stored.TokensSince(), o.confirmed); err != nil {
			return nil, err
		}
	}
	if m == pki.EncryptionKeys && stage == pki.Idle {
		served, err := o.keyServed()
		if err != nil {
			return nil, err
		}
		if served {
			c.then = o.rewriteServed
			return c, nil
		}
	}
	if m == pki.Material(pki.ClusterCA) && (stage == pki.Idle || stage == pki.Introduced) {
		c.tells = !r.AtOnce && !stored.Announced()
		c.waits = r.AtOnce && slices.Contains(r.Materials, pki.ServiceAccountKeys)
		if c.waits {
			return c, nil
		}
		if !c.tells && !r.RestartPods {
			if err := o.podsTrust(ctx); err != nil {
				return nil, err
			}
		}
	}
	c.turn = Changes(m)[stage]
	if stage != pki.Idle && (!c.drop || stage != pki.Switched) {
		c.turn = inputs.KeyChange{Notes: []string{fmt.Sprintf("%s: resuming the rotation", m.Title())}} // hosts may lack what the last stage brought
	}
	if m == pki.Leaves {
		c.turn.Apply = r.leaves // what was begun may have been fewer
	}
	return c, nil
}

// proceed does what lies between two runs of up, and reports whether there is another one for the material.
func (o *Rotator) proceed(ctx context.Context, c *course, r Request) (bool, error) {
	if c.then != nil {
		return false, c.then(ctx)
	}
	stage, err := o.stage(c.material)
	c.stage = stage
	if c.waits && err == nil {
		var tokens pki.Stage
		tokens, err = o.stage(pki.ServiceAccountKeys)
		if c.waits = tokens == pki.Introduced; c.waits || err != nil || stage == pki.Idle {
			if !c.waits {
				c.turn = Changes(c.material)[stage]
			}
			return true, err
		}
	}
	switch {
	case err != nil, stage == pki.Idle:
		return false, err
	case stage == pki.Switched && UsedByOthers(c.material) && !c.drop:
		if c.material == pki.Material(pki.ClusterCA) {
			err = o.passed(ctx, "clients use certificates from the new CA", components.ClientsLook)
		}
		if err == nil && !r.AtOnce {
			err = o.leftToDrop(c.material)
		}
		return false, err
	case stage == pki.Introduced && c.material == pki.Material(pki.ClusterCA):
		if c.tells {
			return false, o.tellPeople()
		}
		if r.Revokes {
			err = o.restartPodsInTime(ctx)
		} else {
			err = o.renewPods(ctx, r)
		}
	case stage == pki.Introduced && c.material == pki.ServiceAccountKeys:
		if ready, err := o.awaitVerifiers(ctx, r); !ready {
			return false, err
		}
	case stage == pki.Switched && c.material == pki.EncryptionKeys:
		if r.Revokes {
			return false, nil
		}
		err = o.rewriteSecrets(ctx)
	}
	c.turn = Changes(c.material)[stage]
	return true, err
}

// leftToDrop says how the trust in the former generation ends.
func (o *Rotator) leftToDrop(m pki.Material) error {
	if m == pki.Material(pki.ClusterCA) {
		o.warn(remedy.Problemf("the previous cluster CA is still trusted").With(remedy.Do("after all old kubeconfigs are replaced, run").Run("clusterctl", "certs", "rotate", o.Spec.Path, "--ca", "cluster", "--drop-previous")))
		return nil
	}
	s, _, err := o.State.Secrets()
	if err == nil {
		o.warn(remedy.Problemf("tokens signed by the previous service account key are still accepted").With(remedy.Do("after %s, run", s.TokensSince().Add(tokenLife).UTC().Format("2006-01-02 15:04:05 UTC")).Run("clusterctl", "certs", "rotate", o.Spec.Path, "--service-account-key", "--drop-previous")))
	}
	return err
}

// Rollback takes the rotation of one material back, a stage with each run of up. Each begins when all hosts have what the one
// before it says, so the first run changes nothing where they do.
func (o *Rotator) Rollback(ctx context.Context, m pki.Material) error {
	for first := true; ; first = false {
		s, _, err := o.State.Secrets()
		if err != nil {
			return err
		}
		stage := s.Stage(m)
		if m == pki.Material(pki.ClusterCA) && s.Announced() {
			stage = pki.Switched // the new one signs for people
		}
		switch {
		case slices.Contains(s.LostAuthorities(), m):
			return remedy.With(remedy.Refuse("%s: the previous key is lost, so the rotation cannot be undone", m.Title()), remedy.Do("finish the recovery").Run("clusterctl", "state", "recover", o.Spec.Path))
		case stage == pki.Dropped && first: // the last run of the way back was cut off, or that of the rotation
			if !s.TakenBack(m) {
				return remedy.With(remedy.Refuse("%s: the previous key is no longer trusted, so the rotation cannot be undone", m.Title()), remedy.Do("to finish the rotation, apply its last step to the hosts").Run("clusterctl", "up", o.Spec.Path))
			}
			if err = o.Up(ctx, inputs.KeyChange{}, o.confirmed); err == nil {
				o.warnAlone(m)
			}
			return err
		case stage == pki.Dropped || stage == pki.Idle && !first:
			return nil
		case stage == pki.Idle:
			return remedy.Refuse("%s: no rotation is in progress, so there is nothing to roll back; a finished rotation cannot be undone", m.Title())
		case stage == pki.Introduced && m == pki.EncryptionKeys && !first:
			if err := o.rewriteSecrets(ctx); err != nil {
				return err
			}
		}
		var change inputs.KeyChange
		if !first {
			change = inputs.KeyChange{Apply: func(s *pki.Secrets, _ inputs.Sources) error { return s.Back(m) }, Notes: []string{fmt.Sprintf(map[pki.Stage]string{
				pki.Switched: "%s: switching back to the previous key; both keys stay trusted until the rollback finishes", pki.Introduced: "%s: rolling back the rotation; the new key will no longer be trusted",
			}[stage], m.Title())}}
			if stage == pki.Introduced && m == pki.ServiceAccountKeys {
				change.Notes = append(change.Notes, "any tokens that the new key has signed will stop working")
			}
		}
		if err := o.Up(ctx, change, o.confirmed); err != nil {
			return err
		}
		o.confirmed = true
		switchedBack := !first && stage == pki.Switched || first && stage == pki.Introduced && o.ResumesRollback
		if switchedBack && UsedByOthers(m) {
			issued := "kubeconfigs and certificates"
			if m == pki.ServiceAccountKeys {
				issued = "service account tokens"
			}
			o.warn(remedy.Problemf("%s: the rollback is paused", m.Title()).With(remedy.Do("replace any %s issued during the rotation, because they will stop working", issued).Then("then run the same command again to finish the rollback")))
			return nil
		}
	}
}

// leaves begins the rotation of those that were asked for.
func (r Request) leaves(s *pki.Secrets, in inputs.Sources) error {
	found := map[string]bool{}
	s.Renew(func(l pki.Leaf) bool {
		found[l.Host], found[l.Name] = true, true
		asked := len(r.Only) == 0 || slices.Contains(r.Only, l.Host) || slices.Contains(r.Only, l.Name)
		return asked && (r.Within == 0 || l.NotAfter().Sub(in.Now) <= r.Within)
	})
	for _, name := range r.Only {
		if !found[name] || name == "" {
			return remedy.With(remedy.Refuse("no certificate or host is named %q", name), remedy.Do("list the names").Run("clusterctl", "certs", "check", in.Spec.Path))
		}
	}
	return nil
}

// tellPeople says what they must have before API servers show certificates of a new authority, and notes that they know.
func (o *Rotator) tellPeople() error {
	o.warn(remedy.Problemf("the rotation is paused, because older kubeconfigs do not trust the new cluster CA").With(remedy.Do("give each user a new kubeconfig").Run("clusterctl", "kubeconfig", o.Spec.Path, "--user", "NAME").
		Then("then continue the rotation").Run("clusterctl", "certs", "rotate", o.Spec.Path, "--ca", "cluster")))
	s, _, err := o.State.Secrets()
	if err != nil {
		return err
	}
	s.Announce()
	return o.State.SaveSecrets(s)
}

// warn tells people what they must know behind a rotation.
func (o *Rotator) warn(p remedy.Problem) {
	to, stop := o.Progress()
	defer stop()
	to.Emit(event.About(event.Warning, "certificates", p))
}

// stage is how far the rotation of m is, as the state says.
func (o *Rotator) stage(m pki.Material) (pki.Stage, error) {
	s, _, err := o.State.Secrets()
	if err != nil {
		return "", err
	}
	return s.Stage(m), nil
}

// warnAlone is for a material of which no former generation is trusted: a run ended what was begun, and dropped nothing.
func (o *Rotator) warnAlone(m pki.Material) {
	o.warn(remedy.Problemf("%s: nothing to drop, because only the current key is trusted", m.Title()))
}

// passed waits for what nobody can see from outside, and what is so after a time at the latest.
func (o *Rotator) passed(ctx context.Context, what string, long time.Duration) error {
	to, stop := o.Progress()
	defer stop()
	began := time.Now()
	return health.Wait(ctx, []health.Condition{{Name: what, Timeout: long + time.Minute, Every: time.Second, Check: func(context.Context) error {
		if left := long - time.Since(began); left > 0 {
			return fmt.Errorf("at most %s remaining", left.Round(time.Second))
		}
		return nil
	}}}, "certificates", to)
}

// together is the turns of several materials as one. Who is ahead waits for the others: what was begun in one run ends in
// one, and a rotation that was cut off has none of it that would begin again.
func together(open []*course) inputs.KeyChange {
	var all inputs.KeyChange
	behind := slices.ContainsFunc(open, func(c *course) bool { return c.stage == pki.Introduced })
	for _, c := range open {
		if behind && c.stage == pki.Switched {
			continue
		}
		all.Notes = append(all.Notes, c.turn.Notes...)
		if before, change := all.Apply, c.turn.Apply; before == nil {
			all.Apply = change
		} else if change != nil {
			all.Apply = func(s *pki.Secrets, in inputs.Sources) error {
				if err := before(s, in); err != nil {
					return err
				}
				return change(s, in)
			}
		}
	}
	return all
}

// Changes are the changes that lead on from each stage. What is at the last one is finished by any run of up that reaches
// all hosts.
func Changes(m pki.Material) map[pki.Stage]inputs.KeyChange {
	issuing := fmt.Sprintf("%s: creating a new key, which becomes active after all hosts trust it", m.Title())
	if m == pki.Leaves {
		issuing = "reissuing certificates with new keys"
	}
	return map[pki.Stage]inputs.KeyChange{
		pki.Idle: {
			Apply: func(s *pki.Secrets, in inputs.Sources) error {
				if err := introduce(s, m, in); err != nil || !s.Ended(m, in.Now) && !s.Vouched(m) {
					return err
				}
				return s.Promote(m, in.Now) // the former one can sign nothing, or vouches for it
			},
			Notes: []string{issuing},
		},
		pki.Introduced: {
			Apply: func(s *pki.Secrets, in inputs.Sources) error { return s.Promote(m, in.Now) },
			Notes: []string{fmt.Sprintf("%s: switching to the new key; the previous key is still trusted", m.Title())},
		},
		pki.Switched: {
			Apply: func(s *pki.Secrets, _ inputs.Sources) error { return s.Drop(m) },
			Notes: []string{fmt.Sprintf("%s: dropping the previous key", m.Title())},
		},
	}
}

// introduce makes the next generation of m, or reads it where the spec names one.
func introduce(s *pki.Secrets, m pki.Material, in inputs.Sources) error {
	own, err := inputs.Own(in.Spec, pki.Authority(m), in.Now)
	if err != nil {
		return err
	}
	if own != nil {
		if err = s.IntroduceCA(*own); err == nil {
			return nil
		}
		return remedy.With(err, remedy.Do("point the spec at the new CA's files, or remove spec.pki.authorities to generate a CA"))
	}
	if k := inputs.KMS(in.Spec); k != nil && m == pki.EncryptionKeys {
		s.IntroduceKMS(*k)
		return nil
	}
	return s.Introduce(m, pki.Algorithm(in.Spec.Spec.PKI.Algorithm), in.Now, in.Rand)
}
