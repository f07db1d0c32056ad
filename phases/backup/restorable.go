package backup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"clusterctl/components/etcd"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/salvage"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// hostTimeout is the delay that a silent host adds to a backup, for each of the two exchanges about keys.
const hostTimeout = 15 * time.Second

// OutdatedError says that a snapshot was saved, but not all the keys that its restore needs.
type OutdatedError struct{ Missing string }

func (e *OutdatedError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *OutdatedError) Explain() remedy.Problems {
	return remedy.Problems{remedy.Problemf("the cluster state is outdated, so the backup lacks the %s", e.Missing).
		With(remedy.Do("take another backup with the current state").Then("if there is none, update this one from the hosts").Run("clusterctl", "state", "recover", "SPEC"))}
}

// ExitCode is that of any command that finds the state outdated.
func (e *OutdatedError) ExitCode() int { return 5 }

// HostKeys reads the keys that the control planes use now.
func HostKeys(ctx context.Context, e *access.Clients) salvage.Keys {
	ctx, cancel := timescale.WithTimeout(ctx, hostTimeout)
	defer cancel()
	return salvage.Current(ctx, e.Cluster, e.Hosts)
}

// keysToPack compares the state with a new snapshot and with the hosts. It returns the hosts' keys if they are newer and can be
// packed, which needs recipients, or else nil. The error says why the backup will not restore as it is.
func keysToPack(ctx context.Context, e *access.Clients, dir *state.Dir, needed samples, warn func(string)) (newer *pki.Secrets, err error) {
	keys, hosts := e.Cluster.Secrets, HostKeys(ctx, e)
	var missing []pki.Material
	switch {
	case len(hosts.Hosts) == 0 && hosts.Unread != nil && e.Cluster.Adoption == nil:
		warn(fmt.Sprintf("cannot check whether the state has the current CAs and service account key: %v", hosts.Unread))
	case len(hosts.Hosts) == 0, hosts.Turns <= keys.Turns() && len(needed.missingIn(keys)) == 0:
	case len(dir.Sealed.Recipients) == 0:
		if missing = keys.Lacks(hosts.Salvage); len(missing) == 0 {
			warn("the cluster state is outdated, but it has the keys that this backup needs")
		}
	default:
		if newer, missing, err = keys.Refreshed(hosts.Salvage); err != nil {
			return nil, fmt.Errorf("cannot use the keys of %s: %w", hosts.Hosts[0], err)
		}
		text := "the cluster state is outdated, so the backup's state has the current keys from " + hosts.Hosts[0]
		if lacks := keys.Lacks(hosts.Salvage); len(lacks) > 0 {
			text += "; this state lacks the newer " + titles(lacks)
		}
		warn(text)
		keys = newer
	}
	var parts []string
	if names := needed.missingIn(keys); len(names) > 0 {
		parts = append(parts, "key that decrypts its Secrets ("+strings.Join(names, ", ")+")")
	}
	if len(missing) > 0 {
		parts = append(parts, "current "+titles(missing))
	}
	if len(parts) > 0 {
		return newer, &OutdatedError{strings.Join(parts, ", and the ")}
	}
	return newer, nil
}

// packedScript adds the other arguments to the lines of the file $1.
const packedScript = `f=$1; shift; { [ ! -e "$f" ] || cat "$f"; printf '%s\n' "$@"; } | sort -u >"$f.$$" && mv "$f.$$" "$f"`

// NotePackedKeys tells the etcd hosts which encryption keys a packed state has, for their nightly restore test. A host that
// misses this can only raise a false alarm, which the next backup ends.
func NotePackedKeys(ctx context.Context, e *access.Clients, names []string) error {
	ctx, cancel := timescale.WithTimeout(ctx, hostTimeout)
	defer cancel()
	members := e.Cluster.EtcdHosts()
	return fanout.Each(ctx, len(members), members, func(_ int, member inventory.Host) error {
		h, err := e.Hosts.Get(member.Name)
		if err == nil {
			_, err = h.Run(ctx, host.Cmd{Args: append([]string{"sh", "-c", packedScript, "packed-keys", etcd.PackedKeysPath}, names...), Root: true})
		}
		return err
	})
}
