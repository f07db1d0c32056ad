package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/remedy"
)

// soon is how long before its end a certificate is named in the table.
const soon = 30 * 24 * time.Hour

// Status is what was seen of a cluster.
type Status struct {
	At                time.Time      `json:"time"` // when it was seen
	Cluster           string         `json:"cluster"`
	KubernetesVersion string         `json:"kubernetesVersion"`        // of the spec
	Former            string         `json:"former,omitempty"`         // version that the control plane emulates and that the cluster may go back to
	UnfinishedRun     remedy.Problem `json:"unfinishedRun,omitzero"`   // the run that did not end, for people
	Verified          time.Time      `json:"verified,omitzero"`        // when the last run ended, an up that saw everything answer
	UnattendedUntil   time.Time      `json:"unattendedUntil,omitzero"` // hosts renew their certificates until then, with nobody there
	// Rollout is set if the last run is a rollout that was paused or stopped.
	Rollout *status.Rollout `json:"rollout,omitempty"`
	// Unfinished lists the operations that have begun and not ended.
	Unfinished []pending.Operation `json:"unfinished,omitempty"`
	// Adoption is set until an adoption from kubeadm is finalized or rolled back.
	Adoption *status.Adoption `json:"adoption,omitempty"`
	// Rotations are of keys that were begun and not ended: the former one is trusted, too.
	Rotations []string `json:"rotations,omitempty"`
	// Leaked lists the credentials that still work, because their revocation has not finished.
	Leaked []string `json:"leaked,omitempty"`
	// ProvenRestore is of the last backup of etcd that a control plane has restored and read; omitted: none was.
	ProvenRestore *ProvenRestore  `json:"provenRestore,omitempty"`
	Hosts         []HostStatus    `json:"hosts"`
	Etcd          []status.Member `json:"etcd"`
	API           []status.Server `json:"api"`
	Problems      remedy.Problems `json:"problems"` // what a person should look at; empty when all is well
	// Findings has the problems and the warnings with their codes.
	Findings []Finding `json:"findings"`
	// Running is the run that holds the cluster lock.
	Running *session.ActiveRun `json:"running,omitempty"`
	// OffSiteBackup is when the newest backup in the bucket was taken.
	OffSiteBackup time.Time `json:"offSiteBackup,omitzero"`
	// NewestBackup is when the newest backup in the bucket or the state was taken.
	NewestBackup time.Time `json:"newestBackup,omitzero"`
	// NewestBackupLocation is the bucket or the local directory that has that backup.
	NewestBackupLocation string `json:"newestBackupLocation,omitempty"`
	// BackupMissing is set if there is no bucket and no backup on this machine, so that only the etcd hosts are known to have any.
	BackupMissing bool `json:"backupMissing,omitempty"`
	// Warnings do not affect the exit code.
	Warnings remedy.Problems `json:"warnings,omitempty"`
	// Untested lists the tests that did not run. They do not affect the exit code.
	Untested []status.Untested `json:"untested,omitempty"`
	// Standby lists the autoscaled hosts that are not in Hosts, because they are off or are being started or stopped.
	Standby []status.StandbyHost `json:"standby,omitempty"`
	// VirtualIP is omitted if the spec has none.
	VirtualIP *status.VirtualIP `json:"virtualIP,omitempty"`
}

// unknown is the state of something that could not be checked.
const unknown = "unknown"

// ProvenRestore is a backup that a throw-away etcd began with.
type ProvenRestore struct {
	Host    string    `json:"host"`
	At      time.Time `json:"at"`
	Seconds int       `json:"seconds"` // that it took
	Keys    int       `json:"keys"`
}

// HostStatus is one host.
type HostStatus struct {
	Name      string    `json:"name"`
	Role      string    `json:"role"`
	Address   string    `json:"address"`
	Reachable string    `json:"reachable"` // yes, or the reason why not
	Node      string    `json:"node"`      // Ready, NotReady, or - without a node object
	Network   string    `json:"network"`   // ok, or how much of what pods need does not answer from this host
	OnDisk    string    `json:"onDisk"`    // Kubernetes version installed
	Running   string    `json:"running"`   // Kubernetes version that runs
	CertName  string    `json:"certName"`  // the certificate that ends first
	CertEnd   time.Time `json:"certEnd,omitzero"`

	Components []status.Component `json:"components"`
	Ready      bool               `json:"ready"`
	Cordoned   bool               `json:"cordoned"`
}

// Status writes s: tables, or the fields of [Status].
func (o Output) Status(s Status) error {
	return o.write(s, func() string { return o.statusText(s) })
}

// unattended says how long a cluster can be left alone.
func unattended(until time.Time) string {
	if until.IsZero() {
		return ""
	}
	return fmt.Sprintf("Certificates renew automatically until %s. Run \"up\" before then.\n", until.UTC().Format(time.DateOnly))
}

// backupLines says what is left if the etcd hosts are lost.
func backupLines(s Status) string {
	if s.BackupMissing {
		return "No backup away from the etcd hosts is known. Run \"etcd backup\" to save one on this machine.\n"
	}
	var b strings.Builder
	if s.NewestBackup.After(s.OffSiteBackup) {
		fmt.Fprintf(&b, "Newest backup away from the etcd hosts: %s, on this machine in %s.\n", humanDate(s.NewestBackup, s.At), oneLine(s.NewestBackupLocation))
	}
	if !s.OffSiteBackup.IsZero() {
		fmt.Fprintf(&b, "Newest off-site backup: %s, in the backup bucket.\n", humanDate(s.OffSiteBackup, s.At))
	}
	return b.String()
}

func (o Output) statusText(s Status) string {
	paint := palette(o.Color)
	var b strings.Builder
	b.WriteString(o.lastRun(s.UnfinishedRun, s.Rollout))
	unfinished := s.otherUnfinished()
	for _, op := range unfinished {
		b.WriteString(o.problems(paint.yellow("unfinished:")+" ", op.Problem()))
	}
	fmt.Fprintf(&b, "%s Kubernetes %s\n", paint.bold("Cluster "+oneLine(s.Cluster)+":"), oneLine(s.KubernetesVersion))
	if s.Former != "" {
		b.WriteString(soaks(s.Former))
	}
	b.WriteString(unattended(s.UnattendedUntil))
	for _, name := range s.Rotations {
		fmt.Fprintf(&b, "%s %s\n", paint.yellow("unfinished rotation:"), cmp.Or(rotationTitles[name], name))
		if len(s.Leaked) == 0 { // Otherwise a problem names the command.
			b.WriteString(o.steps("  ", s.rotationAdvice(name)))
		}
	}
	b.WriteString(backupLines(s))
	for _, warning := range s.Warnings {
		b.WriteString(o.problems(paint.yellow("warning:")+" ", warning))
	}
	if p := s.ProvenRestore; p != nil {
		fmt.Fprintf(&b, "Last successful etcd restore test: %s on %s (%d keys restored in %d s).\n", humanDate(p.At, s.At), oneLine(p.Host), p.Keys, p.Seconds)
	}
	if a := s.Adoption; a != nil {
		b.WriteString(o.problems(paint.yellow("adoption:")+" ", remedy.Problem{Cause: a.Message, Steps: a.Remedy}))
	}
	for _, part := range []string{o.hostTable(s), o.standbyTable(s), o.otherVersions(s.Hosts), o.etcdTable(s.Etcd), o.apiTable(s.API), o.virtualIPTable(s.VirtualIP)} {
		if part != "" {
			b.WriteString("\n" + part)
		}
	}
	if len(s.Problems) == 0 {
		var others []string
		if len(s.Warnings) > 0 {
			others = append(others, plural(len(s.Warnings), "warning"))
		}
		if s.Adoption != nil {
			others = append(others, "an open adoption")
		}
		if !s.UnfinishedRun.IsZero() {
			others = append(others, "an unfinished run")
		}
		if s.Rollout != nil && s.UnfinishedRun.IsZero() {
			others = append(others, "a paused rollout")
		}
		if len(unfinished) > 0 {
			others = append(others, plural(len(unfinished), "unfinished operation"))
		}
		summary := paint.green("No problems.")
		if len(others) > 0 {
			summary = paint.yellow("No problems other than " + strings.Join(others, " and ") + " (shown above).")
		}
		b.WriteString("\n" + summary + "\n" + o.untested(s.Untested))
		return b.String()
	}
	b.WriteString("\n" + paint.bold("PROBLEMS") + "\n")
	if !s.UnfinishedRun.IsZero() {
		b.WriteString("The unfinished run (shown above) may be the cause.\n")
	}
	for _, problem := range s.Problems {
		b.WriteString(o.problems(paint.red("!")+" ", problem))
	}
	b.WriteString(o.untested(s.Untested))
	if !s.Verified.IsZero() {
		fmt.Fprintf(&b, "All health checks passed when \"up\" last finished, at %s.\n", s.Verified.UTC().Format("2006-01-02 15:04:05 UTC"))
	}
	return b.String()
}

// untested prints one line for each reason.
func (o Output) untested(tests []status.Untested) (text string) {
	for _, group := range fold(tests, func(a, b status.Untested) bool { return a.Reason == b.Reason }) {
		var names []string
		for _, t := range group {
			names = append(names, t.Test)
		}
		text += o.paragraph("Not tested: ", strings.Join(names, ", ")+" ("+oneLine(group[0].Reason)+")")
	}
	return text
}

func (o Output) hostTable(s Status) string {
	if len(s.Hosts) == 0 {
		return ""
	}
	var rows [][]string
	for _, h := range s.Hosts {
		rows = append(rows, []string{
			h.Name, h.Role, h.Address, networkCell(h), dash(h.Node), versionCell(h.OnDisk, h.Running), certCell(h, s.At),
		})
	}
	return o.table([]string{"HOST", "ROLE", "ADDRESS", "NETWORK", "NODE", "VERSION", "CERT RENEWAL ENDS"}, rows)
}

func (o Output) standbyTable(s Status) string {
	if len(s.Standby) == 0 {
		return ""
	}
	var rows [][]string
	for _, h := range s.Standby {
		rows = append(rows, []string{h.Name, h.Pool, h.Phase, map[bool]string{true: "yes", false: "no"}[h.Available], certCell(HostStatus{CertEnd: h.CertEnd}, s.At)})
	}
	return o.table([]string{"STANDBY HOST", "POOL", "PHASE", "AVAILABLE", "CERT RENEWAL ENDS"}, rows)
}

// networkCell is why a host is not reached, or else whether its pods have what they need.
func networkCell(h HostStatus) string {
	if h.Reachable != "yes" {
		return dash(h.Reachable)
	}
	return dash(h.Network)
}

// otherVersions lists programs that are not of the wanted version: an upgrade is half done.
func (o Output) otherVersions(hosts []HostStatus) string {
	var rows [][]string
	for _, h := range hosts {
		for _, c := range h.Components {
			if c.Running != c.Wanted {
				rows = append(rows, []string{h.Name, c.Name, c.OnDisk, c.Running, c.Wanted})
			}
		}
	}
	if len(rows) == 0 {
		return ""
	}
	return o.table([]string{"VERSION DRIFT", "COMPONENT", "ON DISK", "RUNNING", "DESIRED"}, rows)
}

// certCell is when the first certificate ends, with its name when that is soon.
func certCell(h HostStatus, now time.Time) string {
	end := humanDate(h.CertEnd, now)
	if h.CertName == "" || h.CertEnd.IsZero() || h.CertEnd.Sub(now) > soon {
		return end
	}
	return end + " (" + h.CertName + ")"
}

// versionCell is one version, or both when another runs than is installed.
func versionCell(onDisk, running string) string {
	if onDisk == running || running == "" {
		return dash(onDisk)
	}
	if strings.HasSuffix(onDisk, ", "+running) { // older binaries remain after an upgrade, but are not in use
		return running
	}
	return fmt.Sprintf("%s (runs %s)", dash(onDisk), running)
}

func (o Output) etcdTable(members []status.Member) string {
	if len(members) == 0 {
		return ""
	}
	var rows [][]string
	for _, m := range members {
		role, health := "follower", "healthy"
		if m.Leader {
			role = "leader"
		}
		if !m.Healthy {
			health = cmp.Or(string(m.Health), "unhealthy")
		}
		if !m.Healthy && m.RaftIndex == 0 { // the member's status is unknown
			rows = append(rows, []string{m.Name, health, "-", "-", "-", "-", "-"})
			continue
		}
		rows = append(rows, []string{
			m.Name, health, role, dash(m.Version), fmt.Sprint(m.RaftIndex), databaseCell(m.DBSize, m.Quota), dash(strings.Join(m.Alarms, ", ")),
		})
	}
	return o.table([]string{"ETCD", "HEALTH", "ROLE", "VERSION", "RAFT INDEX", "DATABASE", "ALARMS"}, rows)
}

// databaseCell is the size and its share of the quota: 1.5 GiB (18% of 8 GiB).
func databaseCell(used, quota int64) string {
	if quota <= 0 {
		return humanSize(used)
	}
	return fmt.Sprintf("%s (%d%% of %s)", humanSize(used), int64(float64(used)/float64(quota)*100), humanSize(quota))
}

func (o Output) apiTable(servers []status.Server) string {
	if len(servers) == 0 {
		return ""
	}
	var rows [][]string
	for _, a := range servers {
		rows = append(rows, []string{a.Host, readyzCell(a.Readyz, a.Health)})
	}
	return o.table([]string{"API SERVER", "READYZ"}, rows)
}

func (o Output) virtualIPTable(v *status.VirtualIP) string {
	if v == nil {
		return ""
	}
	return o.table([]string{"VIRTUAL IP", "HOLDER", "READYZ"}, [][]string{{v.Address, dash(strings.Join(v.Holders, ", ")), readyzCell(v.Readyz, v.Health)}})
}

func readyzCell(readyz string, health status.Health) string {
	if health == unknown {
		return unknown + " (" + readyz + ")"
	}
	return dash(readyz)
}

func dash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// rotationAdvice omits the switch to a new cluster CA once that is done.
func (s Status) rotationAdvice(name string) remedy.Steps {
	switched := func(op pending.Operation) bool { return op.SwitchedCA }
	if i := slices.IndexFunc(s.Unfinished, switched); name == "ca" && i >= 0 {
		return s.Unfinished[i].Advice()
	}
	return continues[name]
}

// continues is how a rotation goes on, by the name of what is rotated.
var continues = map[string]remedy.Steps{
	"ca": remedy.Do("first, resume the rotation to switch to the new CA").Run("clusterctl", "certs", "rotate", "SPEC", "--ca", "cluster").
		Then("then stop trusting the previous CA").Run("clusterctl", "certs", "rotate", "SPEC", "--ca", "cluster", "--drop-previous").
		Then("to undo the rotation instead").Run("clusterctl", "certs", "rotate", "SPEC", "--ca", "cluster", "--rollback"),
	"etcd-ca": remedy.Do("to resume").Run("clusterctl", "certs", "rotate", "SPEC", "--ca", "etcd").
		Then("to undo the rotation instead").Run("clusterctl", "certs", "rotate", "SPEC", "--ca", "etcd", "--rollback"),
	"front-proxy-ca": remedy.Do("to resume").Run("clusterctl", "certs", "rotate", "SPEC", "--ca", "front-proxy").
		Then("to undo the rotation instead").Run("clusterctl", "certs", "rotate", "SPEC", "--ca", "front-proxy", "--rollback"),
	"service-account": remedy.Do("first, resume the rotation if it was interrupted").Run("clusterctl", "certs", "rotate", "SPEC", "--service-account-key").
		Then("then, at least one hour after the switch to the new key, stop trusting the previous key").Run("clusterctl", "certs", "rotate", "SPEC", "--service-account-key", "--drop-previous").
		Then("to undo the rotation instead").Run("clusterctl", "certs", "rotate", "SPEC", "--service-account-key", "--rollback"),
	"encryption": remedy.Do("to resume").Run("clusterctl", "certs", "rotate", "SPEC", "--encryption-key").
		Then("to undo the rotation instead").Run("clusterctl", "certs", "rotate", "SPEC", "--encryption-key", "--rollback"),
}

var rotationTitles = map[string]string{
	"ca":              "cluster CA",
	"etcd-ca":         "etcd CA",
	"front-proxy-ca":  "front-proxy CA",
	"service-account": "service account key",
	"encryption":      "encryption key",
}
