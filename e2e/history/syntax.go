package history

import (
	"fmt"
	"regexp"
	"strings"
)

// syntax has one pattern for each group of actions.
const syntax = `  grow|add(:WORKER)?|shrink:MEMBER|remove:WORKER
  up|configure|upgrade(:HOST)?|emulate|undo-upgrade
  job:(certificates|repair|backup)|hourly-backup|restore|repair
  emergency:(revoke|renew|backup|replace)
  rotate:(etcd|cluster|front-proxy|service-account-key|encryption-key)|(finish|undo)-rotation|revoke:(kubeconfig|state)
  (reboot|replace|power-off|destroy|lose-login|partition):HOST|heal|settle
  restart:(kubelet|flanneld|containerd|kube-proxy|clusterctl-balancer):HOST|delete:(HOST|dns-(deployment|service|config|account))
  break-network:(routes|neighbors|link|bridge|subnet|rules):HOST|move:WORKER
  (lose-disk|lose-majority):MEMBER
  older-state|older-spec|lose-state|second-operator|months`

// Usage explains the actions.
const Usage = `a history is found:1, found:3 or found:5, for the number of control planes, found:compact for three without workers,
or found:etcd for three with three etcd hosts, followed by:
` + syntax + `
HOST is any machine, MEMBER one with etcd (cp-N or etcd-N), and WORKER w-1 or w-2; upgrade pauses after it, and shrink and lose-majority spare it
shrink goes from five members to three, or from three to one
ACTION@N kills the command at step N, and ACTION@N:OTHER lets another action happen there
emulate starts a reversible upgrade, which undo-upgrade rolls back and upgrade finalizes
repair follows doctor's steps, and heal ends the faults, except that a destroyed machine never returns
emergency requires its command to finish despite the faults, a bare pod, a Job and a missing manifest, if need be by its own advice
settle ends the faults, requires doctor's steps to repair the cluster, and adds all machines to it
delete removes a host's Node or a part of cluster DNS; break-network and move need real hosts`

// Validate returns an error with the syntax if a history has a mistake.
func Validate(actions []string) error {
	oneOf := func(names ...string) string { return "(" + strings.Join(names, "|") + ")" }
	l := layoutOf(actions)
	names := strings.NewReplacer("HOST", oneOf(l.machines()...), "MEMBER", oneOf(l.voters...), "WORKER", oneOf(Workers...))
	valid := regexp.MustCompile(fmt.Sprintf(`^%s(@[1-9]\d*(:%[1]s)?)?$`, names.Replace(oneOf(strings.Fields(syntax)...))))
	for i, action := range actions {
		if i == 0 && (l.voters == nil || !strings.HasPrefix(action, "found:")) || i > 0 && !valid.MatchString(action) {
			return fmt.Errorf("invalid action %q; %s", action, Usage)
		}
	}
	return nil
}
