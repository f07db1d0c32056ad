package backup

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

// findKeys returns a key for each name in a snapshot. It takes those that the state lacks from the packed states of backups,
// and then from the hosts. The notes name these sources, and say what could not be checked.
func (s Store) findKeys(k Kept, needed samples, stored *pki.Secrets) (keys []pki.EncryptionKey, notes []string, err error) {
	missing := needed.names()
	take := func(source string, from []pki.EncryptionKey) (took bool) {
		missing = slices.DeleteFunc(missing, func(name string) bool {
			key, ok := needed.keyFor(name, from)
			if ok {
				keys, took = append(keys, key), true
			}
			if ok && source != "" {
				notes = append(notes, fmt.Sprintf("encryption key %q is not in the cluster state, and is taken from %s", name, source))
			}
			if ok && needed.usesKMS(name) {
				notes = append(notes, fmt.Sprintf("cannot check the Secrets that KMS plugin %q encrypted; a restore needs that plugin, with the key that it used then", name))
			}
			return ok
		})
		return took
	}
	take("", stored.AllEncryptionKeys())
	if i := slices.IndexFunc(missing, func(name string) bool { return slices.Contains(stored.EncryptionNames(), name) }); i >= 0 {
		return nil, nil, s.undecryptable(k.Path, fmt.Sprintf("encryption key %q in the cluster state does not decrypt them", missing[i]))
	}
	newest, searched := k.Record, &packSearch{Store: s, uid: stored.ClusterUID()}
	if len(missing) > 0 {
		for p := range searched.all(k.Path, func(*Record) bool { return true }) {
			if take(p.source, p.keys.AllEncryptionKeys()) && (newest == nil || p.keys.Turns() > newest.Turns) {
				newest = &Record{Turns: p.keys.Turns(), Keys: sharedFingerprints(p.keys)}
			}
			if len(missing) == 0 {
				break
			}
		}
	}
	if len(missing) > 0 && s.HostKeys != nil {
		hosts := s.HostKeys()
		take("the control-plane hosts ("+strings.Join(hosts.Hosts, ", ")+")", hosts.Encryption)
		searched.note(hosts.Unread)
	}
	if len(missing) > 0 {
		why := fmt.Sprintf("encryption key %q is not in the cluster state or in another backup", missing[0])
		if s.HostKeys != nil {
			why += ", nor on a control-plane host"
		}
		if unread := searched.describeUnread(); unread != "" {
			why += "; " + unread
		}
		return nil, nil, s.undecryptable(k.Path, why)
	}
	return keys, append(notes, describeOutdated(stored, newest)...), nil
}

func (s Store) undecryptable(path, why string) error {
	return remedy.With(remedy.Refuse("Secrets in %s cannot be read: %s", path, why), remedy.Do("use a copy of the cluster state from the time of the backup, or choose another backup").Run("clusterctl", "etcd", "backups", s.Spec.Path))
}

// describeOutdated returns a note if a backup was taken with newer CAs or token keys than the state has. newer may be nil.
func describeOutdated(stored *pki.Secrets, newer *Record) []string {
	if newer == nil || newer.Turns <= stored.Turns() {
		return nil
	}
	var lacks []pki.Material
	own := sharedFingerprints(stored)
	for _, f := range newer.Keys {
		if !slices.Contains(own, f) {
			lacks = append(lacks, pki.Material(f.Name))
		}
	}
	what := "keys"
	if len(lacks) > 0 {
		what = titles(slices.Compact(lacks))
	}
	return []string{fmt.Sprintf("the cluster state is older than the backup, so a restore on new hosts would return to the previous %s; %s", what,
		remedy.Do("to keep the newer keys, use the current state, or move this one away so that the backup's is used"))}
}

// sharedFingerprints returns those of the CAs and the service account keys.
func sharedFingerprints(keys *pki.Secrets) []pki.Fingerprint {
	return slices.DeleteFunc(keys.Fingerprints(), func(f pki.Fingerprint) bool {
		return f.Host != "" || !slices.Contains(pki.Materials(), pki.Material(f.Name))
	})
}

func titles(materials []pki.Material) string {
	var out []string
	for _, m := range materials {
		out = append(out, m.Title())
	}
	return strings.Join(out, " and ")
}
