package cluster

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/phases/model/observe"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Older returns an *OlderError if a control-plane or etcd host has newer keys than this state, because they would be lost.
// It also returns an error if the cluster's format is newer than this clusterctl.
// turns is the number of key rotations in the state, without those that the run has yet to apply.
//
// Workers are not asked: every rotation reaches the other hosts, and one worker must not be able to stop all changes.
func Older(c *Model, turns int, reports map[string]observe.Report) error {
	if err := c.Format.Check(); err != nil {
		return err
	}
	var ahead []string
	confirming := 0
	for _, name := range (inventory.Inventory{Hosts: c.Known().MayHoldEtcd()}).Names() {
		switch id := reports[name].Identity; {
		case id.UID != c.Secrets.ClusterUID():
		case id.Turns > turns:
			ahead = append(ahead, name)
		default:
			confirming++
		}
	}
	for _, name := range ahead {
		_, stays := c.Inventory.Get(name)
		replaced := name == c.Replace.Host || len(reports[name].Running) == 0 // before and after its reset
		// A minority cannot block its own removal or replacement, or a revocation.
		if stays && !replaced && c.Revokes == "" || confirming < len(ahead) {
			return &OlderError{Host: name, Have: turns, Wanted: reports[name].Identity.Turns}
		}
	}
	return nil
}

// DivergedError says that a control plane uses an encryption key that the state has never had.
type DivergedError struct{}

func (e *DivergedError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (*DivergedError) Explain() remedy.Problems {
	return remedy.Problems{remedy.Problemf("the cluster state lacks an encryption key that a control-plane host uses, so this run would make Secrets unreadable").
		With(remedy.Do("use the copy of the state that made the last key rotation").Then("if there is none, update this one from the hosts").Run("clusterctl", "state", "recover", "SPEC"))}
}

// ExitCode is the code for a state that another run has changed.
func (*DivergedError) ExitCode() int { return 5 }

// ForeignKeysError says that the state claims the cluster's UID, but has the keys of other CAs than the control planes trust.
type ForeignKeysError struct {
	Hosts        []string
	Fingerprints []string // of the state's cluster CA
}

// Problem returns the error without its remedy.
func (e *ForeignKeysError) Problem() string {
	return fmt.Sprintf("the CAs in the cluster state are not those of %s (the state's cluster CA has the SHA-256 fingerprint %s)",
		strings.Join(e.Hosts, ", "), strings.Join(e.Fingerprints, " and "))
}

func (e *ForeignKeysError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *ForeignKeysError) Explain() remedy.Problems {
	steps := remedy.Do("check who has written the state, and restore a trusted copy of it").
		Then("if there is none, move the state away and rebuild it from the hosts").Run("clusterctl", "state", "recover", "SPEC")
	return remedy.Problems{{Cause: e.Problem(), Steps: steps}}
}

// ExitCode is the code for a state that another run has changed.
func (e *ForeignKeysError) ExitCode() int { return 5 }

// ForeignKeys returns an error unless the state has the private key of a CA that a control plane trusts. One CA and one
// host are enough, so a rotation, an expired CA or a damaged file passes. Without a report of a control plane it returns nil.
func ForeignKeys(c *Model, reports map[string]observe.Report) *ForeignKeysError {
	own := c.Spec.Spec.PKI.Authorities.Cluster
	external := own != nil && len(own.SignCommand) > 0 // The state never had that key.
	var differ []string
	for _, h := range c.Known().ControlPlanes() {
		r := reports[h.Name]
		trusted := []byte(r.CA + "\n" + r.OtherCAs)
		switch {
		case c.Secrets.HasKeyFor(trusted), external && c.Secrets.Shares(pki.ClusterCA, []byte(r.CA)):
			return nil
		case r.Identity.UID != c.Secrets.ClusterUID(), r.Identity.Turns > c.Secrets.Turns(): // Preflight and Older report these.
		case h.Name != c.Replace.Host && pki.HasCertificate([]byte(r.CA)):
			differ = append(differ, h.Name)
		}
	}
	if len(differ) == 0 {
		return nil
	}
	slices.Sort(differ)
	return &ForeignKeysError{Hosts: differ, Fingerprints: c.Secrets.CertificateFingerprints(pki.ClusterCA)}
}
