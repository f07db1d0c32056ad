package history

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// syntax has one pattern for each group of actions.
const syntax = `  grow|add(:WORKER)?|shrink:PLANE|remove:WORKER
  up|configure|upgrade(:HOST)?
  job:(certificates|repair|backup)|hourly-backup|restore|repair
  rotate:(etcd|cluster|front-proxy|service-account-key|encryption-key)|finish-rotation|revoke:(kubeconfig|state)
  (reboot|replace|power-off|lose-login|partition):HOST|heal
  (lose-disk|lose-majority):PLANE
  older-state|older-spec|lose-state|second-operator|months`

const usage = `a history is found:1 or found:3, for the number of control planes, or found:compact for three without workers, followed by:
` + syntax + `
HOST is a PLANE (cp-1 to cp-3) or a WORKER (w-1, w-2); upgrade pauses after it, and lose-majority spares it
ACTION@N kills the command at step N, and ACTION@N:OTHER lets another action happen there
repair follows doctor's steps, and heal ends the faults`

// Validate returns an error with the syntax if a history has a mistake.
func Validate(actions []string) error {
	oneOf := func(names ...string) string { return "(" + strings.Join(names, "|") + ")" }
	names := strings.NewReplacer("HOST", oneOf(slices.Concat(Planes, Workers)...), "PLANE", oneOf(Planes...), "WORKER", oneOf(Workers...))
	valid := regexp.MustCompile(fmt.Sprintf(`^%s(@[1-9]\d*(:%[1]s)?)?$`, names.Replace(oneOf(strings.Fields(syntax)...))))
	for i, action := range actions {
		if i == 0 && !slices.Contains([]string{"found:1", "found:3", "found:compact"}, action) || i > 0 && !valid.MatchString(action) {
			return fmt.Errorf("invalid action %q; %s", action, usage)
		}
	}
	return nil
}
