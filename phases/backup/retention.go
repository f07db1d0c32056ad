package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-version"

	"clusterctl/components/offsite/retention"
	"clusterctl/components/release"
)

// ranking returns what package retention needs to know of a backup that has a record.
func (k Kept) ranking() retention.Backup {
	return retention.Backup{Name: k.Path, Taken: k.Record.Taken, History: k.Record.ClusterID, Revision: k.Record.Revision}
}

// selectBy passes the backups that have a record to choose, and returns its choice.
func selectBy(kept []Kept, choose func([]retention.Backup) []retention.Backup) []Kept {
	var all []retention.Backup
	byPath := map[string]Kept{}
	for _, k := range kept {
		if k.Record != nil {
			all, byPath[k.Path] = append(all, k.ranking()), k
		}
	}
	var out []Kept
	for _, b := range choose(all) {
		out = append(out, byPath[b.Name])
	}
	return out
}

// rank returns the backups that have a record, the newest data first. history is the cluster's etcd cluster ID.
func rank(kept []Kept, history string, now time.Time) []Kept {
	return selectBy(kept, func(all []retention.Backup) []retention.Backup { return retention.Rank(all, history, now) })
}

// reorder sorts the cluster's backups by rank, in place. The others keep their positions.
func reorder(kept []Kept, of owner) []Kept {
	ranked := rank(of.filter(kept), of.history, time.Now())
	for i, k := range kept {
		if of.owns(k) {
			kept[i], ranked = ranked[0], ranked[1:]
		}
	}
	return kept
}

// expired returns the backups of a cluster that the policy does not keep, except the last one of each era.
func expired(kept []Kept, of owner, policy retention.Policy, now time.Time) []Kept {
	kept = of.filter(kept)
	seen, last := map[string]bool{}, map[string]bool{}
	for _, k := range rank(kept, of.history, now) {
		for _, era := range k.Record.eras() {
			last[k.Path], seen[era] = last[k.Path] || !seen[era], true
		}
	}
	old := selectBy(kept, func(all []retention.Backup) []retention.Backup { return policy.Expired(all, of.history, now) })
	return slices.DeleteFunc(old, func(k Kept) bool { return last[k.Path] })
}

// eras names the periods that a backup is known to belong to. Each ends with a change that cannot be undone: a restore, a
// minor upgrade of Kubernetes or etcd, a key rotation or an adoption.
func (r Record) eras() []string {
	var out []string
	if r.ClusterID != "" {
		out = append(out, "history "+r.ClusterID)
	}
	if v, err := version.NewSemver(r.Kubernetes); err == nil {
		out = append(out, fmt.Sprint("version ", release.Minor(v), " ", r.Storage))
	}
	if len(r.Keys) > 0 {
		out = append(out, fmt.Sprint("keys ", r.Keys, r.Encryption))
	}
	if r.BeforeAdoption {
		out = append(out, "kubeadm")
	}
	return out
}

// owner identifies the cluster whose backups are wanted.
type owner struct {
	uid     string // empty if the state is lost
	name    string // identifies the cluster if the state is lost
	history string // etcd cluster ID in the state
}

// owns is false for a backup without a record, which could be a copy of anything.
func (o owner) owns(k Kept) bool {
	return k.Record != nil && (k.Record.ClusterUID == o.uid && o.uid != "" || o.uid == "" && k.Record.Cluster == o.name)
}

func (o owner) filter(kept []Kept) []Kept {
	return slices.DeleteFunc(slices.Clone(kept), func(k Kept) bool { return !o.owns(k) })
}
