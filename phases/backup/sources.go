package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"clusterctl/components/offsite/retention"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Source is a copy of the cluster's data that "etcd restore" can use.
type Source struct {
	retention.Backup        // Name describes the source in messages
	From             string // the value of --from; empty if it is unknown whether the source has data
	Unread           error  // why the source could not be inspected; nil if it was
}

// String names the source, with the time and the revision of its data if they are known.
func (s Source) String() string {
	var facts []string
	if s.From != Members && !s.Taken.IsZero() {
		facts = append(facts, "taken "+s.Taken.UTC().Format(time.DateTime)+" UTC")
	}
	if s.Revision > 0 && s.Revision != unreadRevision {
		facts = append(facts, fmt.Sprint("revision ", s.Revision))
	}
	return strings.TrimSuffix(s.Name+" ("+strings.Join(facts, ", ")+")", " ()")
}

// Describe is Source.String for a backup on this machine.
func Describe(k Kept) string {
	if k.Record == nil {
		return k.Path
	}
	return Source{Backup: k.ranking()}.String()
}

// Sources are ranked, the newest data first.
type Sources []Source

const (
	// unreadRevision stands for a member's database that exists but could not be inspected. A member normally has newer
	// data than any backup, and a restore reads the database before it asks for confirmation.
	unreadRevision = math.MaxInt64

	contactTimeout = 5 * time.Second // the delay that a host adds which no survey has reached
	inspectTimeout = time.Minute     // for reading the databases on one host
)

// Sources ranks all reachable copies of the cluster's data: the members' databases if etcd has no quorum, and the newest
// intact backup of each host, of this machine and of the bucket. Every message that recommends a restore uses this ranking.
func (s Store) Sources(ctx context.Context, e *access.Clients) Sources {
	c, now := e.Cluster, time.Now()
	_, noQuorum := e.Etcd().Agreed(ctx, contactTimeout)
	hosts := c.Where(dataHosts(c), func(s cluster.HostStatus) bool { return !s.Condition.Absent() })
	found := make([][]Source, len(hosts))
	_ = fanout.Each(ctx, len(hosts), hosts, func(i int, h inventory.Host) error {
		found[i] = sourcesOn(ctx, e, h, noQuorum != nil, now)
		return nil
	})
	of := owner{uid: c.Secrets.ClusterUID(), history: c.Identity.EtcdClusterID}
	return rankSources(slices.Concat(slices.Concat(found...), s.localSource(of, now), s.offSiteSource(of, now)), of.history, now)
}

// rankSources orders sources by lineage, then by revision. history is the etcd cluster ID in the state.
func rankSources(all []Source, history string, now time.Time) (out Sources) {
	var backups []retention.Backup
	for _, s := range all {
		backups = append(backups, s.Backup)
	}
	var unknown Sources
	for _, b := range retention.Rank(backups, history, now) {
		if s := all[slices.Index(backups, b)]; s.From != "" {
			out = append(out, s)
		} else {
			unknown = append(unknown, s)
		}
	}
	return append(out, unknown...)
}

// From returns the value of --from for the newest data, or "" if there is no source.
func (s Sources) From() string {
	if len(s) == 0 {
		return ""
	}
	return s[0].From
}

// UnreadFindings returns the warning for a result of Sources.Unread, if it is not empty.
func UnreadFindings(text string) []finding.Finding {
	if text == "" {
		return nil
	}
	return []finding.Finding{{Check: "etcd-members", Code: "unread-sources", Severity: finding.SeverityWarning, Message: text}}
}

// Unread names the sources that could not be inspected. It is empty if there are none.
func (s Sources) Unread() string {
	var parts []string
	for _, source := range s {
		if source.Unread != nil {
			parts = append(parts, fmt.Sprintf("%s (%s)", source.Name, remedy.Headline(source.Unread)))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return "these sources could not be read, and may have newer data: " + strings.Join(parts, ", ")
}

// Newer is NewerThan with the command that restores that source.
func (s Sources) Newer(specPath, from string, chosen Kept) remedy.Problems {
	newer := s.NewerThan(from, chosen)
	if newer == "" {
		return nil
	}
	return remedy.Problems{{Cause: newer, Steps: remedy.Do("to keep that data").Run(cluster.RestoreCommand(specPath, s.From())...)}}
}

// NewerThan describes the first source if it has newer data than the backup that --from has selected. Otherwise, it is empty.
func (s Sources) NewerThan(from string, chosen Kept) string {
	if s.From() == "" || s.From() == from {
		return ""
	}
	best, own := s[0], retention.Backup{Name: chosen.Path}
	if chosen.Record != nil {
		own = chosen.ranking()
	} else if data, err := scan(chosen.Path); err == nil {
		own.Revision = data.revision
	}
	// A restore raises the revision, so revisions also order the histories.
	numbered, detail := own.Revision > 0 && best.Revision > 0, ""
	if numbered && best.Revision <= own.Revision || !numbered && !best.Taken.After(own.Taken) {
		return ""
	}
	if numbered && best.Revision != unreadRevision {
		detail = fmt.Sprintf(" (revision %d instead of %d)", best.Revision, own.Revision)
	}
	has := "has"
	if best.Unread != nil {
		has = "may have"
	}
	return fmt.Sprintf("%s %s newer data%s", best.Name, has, detail)
}

// dataHosts returns the hosts that may have etcd data, including those that have left the spec.
func dataHosts(c *cluster.Model) []inventory.Host {
	return slices.DeleteFunc(c.WithRemoved().MayHoldEtcd(), func(h inventory.Host) bool {
		_, stays := c.Inventory.Get(h.Name)
		was, known := c.Before.Get(h.Name)
		_, removed := c.UncleanedMembers().Get(h.Name)
		member := removed || stays && c.Inventory.RunsEtcd(h) || known && c.Before.RunsEtcd(was)
		return !member || h.SSH.Address == ""
	})
}

// sourcesOn returns a host's newest intact backup, and optionally its member's database.
func sourcesOn(ctx context.Context, e *access.Clients, member inventory.Host, withDatabase bool, now time.Time) (out []Source) {
	reach, wait := e.Cluster.Hosts[member.Name].Condition, contactTimeout
	if reach.Responds() {
		wait = inspectTimeout
	}
	unread := func(what string, err error) Source {
		return Source{Backup: retention.Backup{Name: what + " on " + member.Name}, Unread: err}
	}
	database := func(history string, revision int64, err error) Source {
		return Source{retention.Backup{Name: "the etcd member on " + member.Name, Taken: now, History: history, Revision: revision}, Members, err}
	}
	if reach.Unreachable() {
		return []Source{unread("the data", errors.New("the host is unreachable"))}
	}
	contact, cancel := timescale.WithTimeout(ctx, wait)
	defer cancel()
	h, history, err := identifyMember(contact, e, member)
	switch {
	case errors.Is(err, errNoDatabase), errors.Is(err, errOtherCluster):
		return nil
	case err != nil && withDatabase && e.Cluster.Hosts[member.Name].EtcdData == cluster.HasData:
		return []Source{database(e.Cluster.Identity.EtcdClusterID, unreadRevision, err), unread("the backups", err)}
	case err != nil:
		return []Source{unread("the data", err)}
	}
	ctx, cancel = timescale.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	all, err := snapshotsOn(ctx, h)
	if err != nil {
		out = append(out, unread("the backups", err))
	}
	for i, b := range slices.Backward(all) {
		if !snapshotDamaged(ctx, h, b.Name) {
			from := member.Name + ":" + latestOr(i == len(all)-1, b.Name)
			b.Name = "a backup on " + member.Name
			out = append(out, Source{Backup: b.Backup, From: from})
			break
		}
	}
	if !withDatabase || !e.Cluster.RecordsEtcd(history) {
		return out
	}
	if revision, err := databaseRevision(ctx, h); revision > 0 {
		out = append(out, database(history, revision, err))
	}
	return out
}

func latestOr(isLatest bool, name string) string {
	if isLatest {
		return Latest
	}
	return name
}

func (s Store) localSource(of owner, now time.Time) (out []Source) {
	all, err := List(s.State)
	if err = cmp.Or(err, firstUnreadable(all)); err != nil {
		out = append(out, Source{Backup: retention.Backup{Name: "some backups on this machine"}, Unread: err})
	}
	ranked := rank(of.filter(all), of.history, now)
	for _, k := range ranked {
		if _, err := s.Verify(k, false); err == nil {
			b := k.ranking()
			b.Name = "a backup on this machine"
			if k.takenAfterUp() {
				b.Name = `the snapshot from after "up" on this machine`
			}
			return append(out, Source{Backup: b, From: latestOr(k.Path == candidatesForLatest(ranked)[0].Path, k.Path)})
		}
	}
	return out
}

func firstUnreadable(kept []Kept) error {
	if i := slices.IndexFunc(kept, func(k Kept) bool { return k.Unreadable != nil }); i >= 0 {
		return kept[i].Unreadable
	}
	return nil
}

// offSiteSource ranks the bucket by its records and downloads no snapshot. A bucket that cannot be read ranks last.
func (s Store) offSiteSource(of owner, now time.Time) (out []Source) {
	if s.Copies == nil {
		return nil
	}
	in := &search{from: s.Copies, of: of, now: now}
	ranked, err := listCopies(s.Copies)
	if err == nil {
		ranked, err = in.newest(ranked)
	}
	if err != nil {
		return []Source{{retention.Backup{Name: "the backups in the bucket"}, s3 + Latest, err}}
	}
	if err := firstUnreadable(in.skipped); err != nil {
		out = append(out, Source{Backup: retention.Backup{Name: "some backups in the bucket"}, Unread: err})
	}
	if len(ranked) > 0 {
		b := ranked[0].ranking()
		b.Name = "a backup in the bucket"
		out = append(out, Source{Backup: b, From: s3 + Latest})
	}
	return out
}
