package state

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// Review is what an operator checks before a state without a valid signature is used.
type Review struct {
	Problem string   // why the state is not authentic; empty if it is
	Digest  string   // of all signed files
	Facts   []string // one line each; text from the state is quoted
	Changes []string // how Facts differ from the last signed state; empty if they do not
}

// Review describes a state that is not authentic. It returns the zero value for any other, and needs AllowUnverified.
func (d *Dir) Review() (Review, error) {
	if err := d.authenticate(); err != nil || d.problem() == "" {
		return Review{}, err
	}
	var digests []map[string]string
	for _, s := range d.signed {
		digests = append(digests, s.digests)
	}
	text, err := json.Marshal(digests)
	if err != nil {
		return Review{}, err
	}
	facts, err := d.facts()
	if err != nil {
		return Review{}, err
	}
	return Review{Problem: d.problem(), Digest: versionOf(text), Facts: facts, Changes: d.changes(facts)}, nil
}

func (d *Dir) facts() (out []string, err error) {
	for _, describe := range []func() ([]string, error){d.describeKeys, d.describeHosts, d.describeHostKeys} {
		facts, err := describe()
		if err != nil {
			return nil, err
		}
		out = append(out, facts...)
	}
	return out, nil
}

// Sign vouches for the state as this run has read it.
func (d *Dir) Sign() error {
	if _, err := d.Sealed.privateKeys(); err != nil {
		return cannotSign(err)
	}
	if err := d.authenticate(); err != nil {
		return err
	}
	if err := d.Unchanged(); err != nil {
		return err
	}
	return d.cosign()
}

func (d *Dir) describeKeys() ([]string, error) {
	keys, found, err := d.Secrets()
	if err != nil || !found {
		return []string{"the state has no keys"}, err
	}
	return []string{"the cluster CA has the SHA-256 fingerprint " + strings.Join(keys.CertificateFingerprints(pki.ClusterCA), " and ")}, nil
}

func (d *Dir) describeHosts() (out []string, err error) {
	inv, _, err := d.Inventory()
	if err != nil {
		return nil, err
	}
	id, _, err := d.Identity()
	if err != nil {
		return nil, err
	}
	for _, h := range slices.Concat(inv.Hosts, id.Uncleaned) {
		out = append(out, fmt.Sprintf("host %q (%q, %q) is reached at %s", h.Name, h.Role, h.Address, describeRoute(h.SSH)))
	}
	if r, _ := d.Replacement(); r.Host != "" { // The command that resumes it reports a damaged record.
		out = append(out, fmt.Sprintf("the replacement of host %q is unfinished", r.Host))
	}
	var move migrationRecord
	if found, _ := d.readJSON(migrationName, &move); found {
		out = append(out, fmt.Sprintf("a migration from %q is unfinished", move.From))
	}
	return out, nil
}

func describeRoute(s inventory.SSH) string {
	text := fmt.Sprintf("%q", fmt.Sprintf("%s@%s port %d", s.User, s.Address, s.Port))
	if s.Bastion != nil {
		text += " through " + describeRoute(*s.Bastion)
	}
	return text
}

func (d *Dir) describeHostKeys() (out []string, err error) {
	rest, borrowed := d.borrowed[knownHostsName]
	if !borrowed {
		rest, _, err = d.load(knownHostsName)
	}
	for line := range strings.Lines(string(rest)) {
		if marker, hosts, key, _, _, err := ssh.ParseKnownHosts([]byte(line)); err == nil {
			out = append(out, fmt.Sprintf("the SSH host key of %q is %s", strings.TrimSpace(marker+" "+strings.Join(hosts, ",")), ssh.FingerprintSHA256(key)))
		} else if line = strings.TrimSpace(line); line != "" {
			out = append(out, fmt.Sprintf("%s has the line %q", knownHostsName, line))
		}
	}
	return out, err
}
