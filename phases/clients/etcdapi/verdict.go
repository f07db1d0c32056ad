package etcdapi

import (
	"fmt"
	"strings"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// JudgeSpace returns what a member's alarms and database size mean. Status, doctor and the plan of an upgrade share it.
// quota is 0 if it is unknown.
func JudgeSpace(specPath, member string, alarms []string, size, quota int64) (out []finding.Finding) {
	add := func(severity finding.Severity, message string, r *remedy.Repair, more ...remedy.Steps) {
		out = append(out, finding.Finding{Host: member, Check: "etcd-space", Severity: severity, Message: message, Scope: finding.Scope{Layer: finding.Etcd}}.With(r, more...))
	}
	defrag := remedy.Clusterctl("etcd defrag", specPath)
	for _, alarm := range alarms {
		if alarm = strings.TrimSpace(alarm); LacksSpace(alarm) {
			add(finding.SeverityError, "etcd is full and rejects writes ("+alarm+")", remedy.Run(remedy.Defragment, remedy.Do("reclaim space"), defrag))
		} else {
			add(finding.SeverityError, "etcd reports a problem: "+alarm, nil, ReadLog(specPath, member))
		}
	}
	if quota > 0 && size > quota*8/10 {
		add(finding.SeverityWarning, fmt.Sprintf("the database uses %d%% of its quota; etcd rejects writes when the quota is full", size*100/quota),
			remedy.Run(remedy.Defragment, remedy.Do("raise spec.etcd.quota, or free unused space"), defrag))
	}
	return out
}

// LacksSpace reports whether an alarm is that of a full database.
func LacksSpace(alarm string) bool { return strings.Contains(alarm, "NOSPACE") }

// ReadLog is the advice for a member with an unknown problem.
func ReadLog(specPath, member string) remedy.Steps {
	return remedy.Do("read the etcd log").Run("clusterctl", "ssh", specPath, member, "--root", "--", "journalctl", "--unit", "etcd", "--lines", "50")
}
