package view

import (
	"fmt"
	"strings"
	"time"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/workflows/defrag"
	"clusterctl/provision/remedy"
)

// Backups is the backups of a cluster that this machine has.
type Backups struct {
	Cluster string   `json:"cluster"`
	Backups []Backup `json:"backups"` // the newest first
}

// Backup is a snapshot of etcd in a file.
type Backup struct {
	Path       string    `json:"path"`
	Host       string    `json:"host,omitempty"` // the etcd host that has it
	Bytes      int64     `json:"bytes"`
	Taken      time.Time `json:"taken,omitzero"`       // omitted where nothing is known but the file
	Revision   int64     `json:"revision,omitempty"`   // of etcd, that it holds at least
	Kubernetes string    `json:"kubernetes,omitempty"` // version of the API servers that wrote it
}

// Backups writes the backups of a cluster; JSON is {"schema":"v1","cluster":...,"backups":[...]}.
func (o Output) Backups(b Backups, now time.Time) error {
	return o.write(b, func() string {
		if len(b.Backups) == 0 {
			return "Cluster " + oneLine(b.Cluster) + " has no backups on this machine, in a backup bucket or on a reachable host.\n"
		}
		var rows [][]string
		for _, k := range b.Backups {
			row := []string{humanDate(k.Taken, now), humanSize(k.Bytes), "-", "-", k.Path}
			if k.Host != "" && !strings.HasPrefix(k.Path, k.Host+":") { // A member's database has no size.
				row[1], row[4] = "-", k.Path+" ("+k.Host+")"
			}
			if k.Revision > 0 {
				row[2] = fmt.Sprint(k.Revision)
			}
			if k.Kubernetes != "" {
				row[3] = k.Kubernetes
			}
			rows = append(rows, row)
		}
		return o.table([]string{"TAKEN", "SIZE", "REVISION", "KUBERNETES", "FILE"}, rows)
	})
}

// Proof is what a throw-away etcd held that began with a backup.
type Proof struct {
	Cluster  string `json:"cluster"`
	Host     string `json:"host"`
	Revision int64  `json:"revision"`
	Keys     int    `json:"keys"`
	Secrets  int    `json:"secrets"`
	Seconds  int    `json:"seconds"` // that the restore and the reading took

	Notes remedy.Problems `json:"notes,omitempty"` // where its keys come from, and what could not be checked
}

// Proof writes one sentence, or the fields of [Proof].
func (o Output) Proof(p Proof) error {
	return o.write(p, func() string {
		text := fmt.Sprintf("The backup can be restored: revision %d, %d keys, %s, in %d s on %s.\n", p.Revision, p.Keys, plural(p.Secrets, "Secret"), p.Seconds, p.Host)
		for _, note := range p.Notes {
			text += o.problems("note: ", note)
		}
		return text
	})
}

// EtcdStatus is how a cluster's etcd is.
type EtcdStatus struct {
	Cluster  string           `json:"cluster"`
	Quorum   string           `json:"quorum"` // in words
	Members  []etcdapi.Health `json:"members"`
	Findings []Finding        `json:"findings"`
}

// gauges are the metrics of the members that answer, and how many findings there are.
func (s EtcdStatus) gauges() *gauges {
	g := &gauges{cluster: s.Cluster}
	for _, m := range []struct {
		name, help string
		value      func(etcdapi.Health) float64
	}{
		{"etcd_member_leads", "1 for the leader.", func(m etcdapi.Health) float64 { return map[string]float64{"leader": 1}[m.Role] }},
		{"etcd_member_behind", "Number of Raft entries by which the member lags.", func(m etcdapi.Health) float64 { return float64(m.Behind) }},
		{"etcd_database_bytes", "Size of the database.", func(m etcdapi.Health) float64 { return float64(m.Bytes) }},
		{"etcd_database_used_bytes", "Bytes of the database that are in use.", func(m etcdapi.Health) float64 { return float64(m.BytesInUse) }},
		{"etcd_database_quota_bytes", "Database size at which etcd rejects writes.", func(m etcdapi.Health) float64 { return float64(m.Quota) }},
		{"etcd_sync_seconds", "99th percentile of WAL fsync latency since the member started.", func(m etcdapi.Health) float64 { return m.SyncSeconds }},
		{"etcd_commit_seconds", "99th percentile of backend commit latency since the member started.", func(m etcdapi.Health) float64 { return m.CommitSeconds }},
		{"etcd_leader_changes", "Number of leader changes since the member started.", func(m etcdapi.Health) float64 { return float64(m.LeaderChanges) }},
		{"etcd_alarms", "Alarms of the member.", func(m etcdapi.Health) float64 { return float64(len(m.Alarms)) }},
	} {
		add := g.add(m.name, m.help)
		for _, member := range s.Members {
			if member.Version != "" {
				add(m.value(member), "member", member.Name)
			}
		}
	}
	checked := g.add("etcd_member_checked", "1 if the member's state was read, 0 if it is unknown.")
	for _, member := range s.Members {
		checked(map[bool]float64{true: 1}[member.Version != ""], "member", member.Name)
	}
	g.findings("etcd_findings", "Number of etcd findings.", s.Findings)
	return g
}

// EtcdStatus writes the members and the findings, or metrics.
func (o Output) EtcdStatus(s EtcdStatus) error {
	if o.Format == Prometheus {
		return s.gauges().write(o)
	}
	return o.write(s, func() string {
		var rows [][]string
		for _, m := range s.Members {
			rows = append(rows, memberRow(m))
		}
		text := palette(o.Color).bold("etcd of cluster "+oneLine(s.Cluster)) + ": " + s.Quorum + "\n\n"
		return text + o.table([]string{"MEMBER", "ROLE", "VERSION", "BEHIND", "SIZE", "IN USE", "QUOTA", "SYNC P99", "COMMIT P99", "ALARMS"}, rows) +
			"\n" + o.findingsText(s.Findings)
	})
}

func memberRow(m etcdapi.Health) []string {
	if m.Version == "" {
		return []string{m.Name, m.Role}
	}
	alarms := "-"
	if len(m.Alarms) > 0 {
		alarms = strings.Join(m.Alarms, ", ")
	}
	milliseconds := func(seconds float64) string { return fmt.Sprintf("%.1f ms", seconds*1000) }
	return []string{
		m.Name, m.Role, m.Version, fmt.Sprint(m.Behind), humanSize(m.Bytes), humanSize(m.BytesInUse), humanSize(m.Quota),
		milliseconds(m.SyncSeconds), milliseconds(m.CommitSeconds), alarms,
	}
}

// Defragmented is what became of the members' databases.
type Defragmented struct {
	Cluster string         `json:"cluster"`
	Members []defrag.Saved `json:"members"`
}

// Defragmented writes the sizes before and after.
func (o Output) Defragmented(d Defragmented) error {
	return o.write(d, func() string {
		var rows [][]string
		for _, m := range d.Members {
			rows = append(rows, []string{m.Member, humanSize(m.Before), humanSize(m.After)})
		}
		return o.table([]string{"MEMBER", "BEFORE", "AFTER"}, rows)
	})
}
