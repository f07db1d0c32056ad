package history

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// noticeTime is how long Kubernetes takes to report the node of a faulty host.
const noticeTime = time.Minute

// Exit codes of the CLI.
const (
	refused = 3
	skipped = 4
)

// keepSettled are the actions after which nothing is unfinished, outdated or lost, if they succeed without an interruption.
var keepSettled = []string{"found", "up", "grow", "add", "configure", "shrink", "remove", "job", "revoke", "reboot", "replace", "hourly-backup", "emulate", "undo-upgrade",
	string(PowerOff), string(LoseLogin), string(Partition), string(Destroy), "heal", "settle"}

// keepSpec are the commands that leave nothing to apply if they refuse.
var keepSpec = []string{"job", "reboot", "replace", "rotate", "restore"}

// toleratedFault returns the one faulty host of an otherwise settled cluster that has a quorum without it, or "".
func (p *Player) toleratedFault() string {
	members := *p.spec.members()
	for name := range p.faults {
		if !p.unsettled && len(p.faults) == 1 && (slices.Contains(p.spec.workers, name) || len(members) > 1 && slices.Contains(members, name) || p.spec.etcd != nil && slices.Contains(p.spec.planes, name)) {
			return name
		}
	}
	return ""
}

// actLively plays an action. On a healthy cluster, a command must succeed. Under a tolerated fault, it may also skip
// the bad host, or name it and change nothing.
func (p *Player) actLively(action string) {
	name, arg, _ := strings.Cut(action, ":")
	bad, interrupted, changed := p.toleratedFault(), p.during != nil, false
	judged := bad != "" && !interrupted && p.commands(arg)[name] != nil
	if judged {
		if name != "revoke" || !slices.Contains(Workers, bad) { // An operator isolates a compromised worker, and revokes at once.
			p.Pass(noticeTime)
		}
		p.during = &Interruption{After: 1, Do: func() { changed = true }}
	}
	healthy := !p.unsettled && len(p.faults) == 0 && !interrupted && p.commands(arg)[name] != nil
	losesData := action == "remove:"+volumeHost || name == "replace" && slices.Equal(*p.spec.members(), []string{arg})
	if p.act(action); healthy && p.last.Code != 0 && !losesData {
		p.broken("each command succeeds on a healthy cluster", fmt.Sprintf("%s, exit code %d", action, p.last.Code))
	}
	p.checkOutdatedState(action, interrupted)
	evicts := name == "revoke" && slices.ContainsFunc(slices.Concat(p.spec.planes, p.spec.etcd), func(h string) bool { return p.faults[h] != "" }) // Only up readmits the host.
	unchanged := judged && !changed && p.last.Code != 0 && slices.Contains(keepSpec, name)
	p.unsettled = p.unsettled || !unchanged && (interrupted || p.last.Code != 0 || !slices.Contains(keepSettled, name) || evicts)
	if !judged || p.last.Code == 0 {
		return
	}
	detail := fmt.Sprintf("%s of %s, %s, exit code %d", p.faults[bad], bad, action, p.last.Code)
	_, verdict, _ := strings.Cut("\n"+p.last.Stderr, "\nerror")
	if name == "repair" { // Its last command can be doctor.
		verdict += p.last.Stdout
	}
	switch {
	case action == "job:backup" || name == "revoke" && (slices.Contains(Workers, bad) || p.faults[bad] == PowerOff):
		p.broken("backups and revocations succeed under a tolerated fault", detail)
	case action == "remove:"+bad && bad != volumeHost || name == "shrink" && slices.Contains(p.layout.voters, bad) && !slices.Contains(*p.spec.members(), bad):
		p.broken("the removal of the faulty host succeeds", detail)
	case action == "reboot:"+bad && p.faults[bad] == Partition: // The reboot could have been the repair.
	case changed && p.last.Code != skipped:
		p.broken("a command that fails under a tolerated fault changes nothing", detail)
	case p.last.Code != refused && action != "remove:"+volumeHost && !strings.Contains(verdict, bad):
		p.broken("a command that fails under a tolerated fault names the host", detail)
	}
}

// checkOutdatedState requires that a rotation or a revocation fails if the operator has just returned to a state from before
// a completed one.
func (p *Player) checkOutdatedState(action string, interrupted bool) {
	name, _, _ := strings.Cut(action, ":")
	rotated := (name == "rotate" || name == "revoke" || action == "job:certificates") && !interrupted && p.last.Code == 0
	if rotated && p.outdated {
		p.broken("no rotation succeeds with an outdated state", action)
	}
	p.outdated, p.rotated = action == "older-state" && p.rotated && len(p.faults) == 0, p.rotated || rotated
}
