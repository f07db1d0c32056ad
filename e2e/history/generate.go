package history

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// A history is a list of actions. An action is NAME[:ARGUMENT][@STEPS[:ACTION]]: after so many steps, its first
// command is killed, or another action happens. An action that does not apply does nothing, so any part of a history is one.

// failedHost matches a fault of a worker, which an operator is likely to act on next.
var failedHost = regexp.MustCompile(`(?:lose-login|power-off|destroy|partition):(w-.)$`)

// Generate returns the history of a seed. Each history uses only some kinds of actions, which makes their meetings likely
// (Groce et al., "Swarm Testing").
func Generate(seed uint64, length int) []string {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	out := strings.Fields(pick("found:3", "found:3", "found:compact", "found:1 grow", "found:1 grow", "found:1", "found:5", "found:etcd"))
	l := layoutOf(out)
	s := newSketch(l, out[1:])
	plane, machine := func() string { return pick(l.voters...) }, func() string { return pick(l.machines()...) }
	command := func(from ...string) string {
		action := pick(from...)
		if steps := s.steps(action); steps > 0 && random.IntN(5) < 3 {
			fault := pick(":power-off:"+machine(), ":power-off:"+machine(), ":partition:"+machine(), ":lose-disk:"+plane(), ":second-operator")
			return fmt.Sprintf("%s@%d%s", action, 1+random.IntN(steps), pick("", "", "", fault, fault))
		}
		return action
	}
	commands := []func() string{
		func() string { return command("grow", "grow", "shrink:"+plane()) },
		func() string { return command("remove:w-2", "remove:"+pick(Workers...), "add:"+pick(Workers...)) },
		func() string {
			return command("upgrade", "upgrade:"+machine(), "upgrade:"+plane(), "emulate", "undo-upgrade", "configure")
		},
		func() string { return command("job:certificates", "job:certificates", "job:backup", "job:repair") },
		func() string {
			return command("rotate:etcd", "rotate:cluster", "rotate:front-proxy", "rotate:service-account-key", "rotate:encryption-key", "finish-rotation", "undo-rotation")
		},
		func() string { return command("revoke:kubeconfig", "revoke:state", "up") },
		func() string { return command("reboot:"+machine(), "replace:"+machine(), "replace:"+plane()) },
		func() string { return command("job:backup", "restore") },
		func() string { return command("repair") },
	}
	events := []func() string{
		func() string { return pick("power-off:"+machine(), "power-off:"+plane(), "destroy:"+machine(), "heal") },
		func() string { return pick("lose-majority:"+plane(), "hourly-backup", "repair") },
		func() string { return "lose-disk:" + plane() },
		func() string { return pick("lose-login:"+machine(), "lose-login:w-2", "partition:"+machine(), "heal") },
		func() string { return pick("older-state", "older-spec", "lose-state", "months") },
		func() string {
			return pick("restart:"+pick(nodeUnits...)+":"+pick(l.planes...), "delete:"+pick(dnsObjects...), "delete:"+pick(slices.Concat(l.planes, Workers)...))
		},
	}
	var chosen []func() string
	for _, kinds := range [][]func() string{commands, events} {
		for _, i := range random.Perm(len(kinds))[:len(kinds)/3+random.IntN(2)] {
			chosen = append(chosen, kinds[i])
		}
	}
	for tries := 0; len(out) < length; tries++ {
		next := chosen[random.IntN(len(chosen))]()
		if tries > 20*length { // The chosen kinds have nothing left to do.
			next = commands[random.IntN(len(commands))]()
		}
		if s.unsettled() && random.IntN(4) == 0 { // Scheduled jobs and repairs belong to every history.
			next = command("job:certificates", "job:certificates", "job:repair", "repair", "repair", "up", "finish-rotation", "undo-rotation")
		}
		if hit := failedHost.FindStringSubmatch(out[len(out)-1]); hit != nil && random.IntN(3) == 0 {
			next = command("replace:"+hit[1], "reboot:"+hit[1], "remove:"+hit[1], "remove:"+hit[1])
		}
		if len(out) == 1 && out[0] == "found:1" {
			next = pick(command("grow"), command("grow"), next)
		}
		if s.applies(next) {
			s.play(next)
			out = append(out, next)
		}
	}
	return out
}

// Shrink returns a part of a failing history from which no action or interruption can be taken without it passing.
func Shrink(actions []string, fails func([]string) bool) []string {
	for i := len(actions) - 1; i > 0; i-- {
		whole, _, interrupted := strings.Cut(actions[i], "@")
		if shorter := slices.Concat(actions[:i], actions[i+1:]); fails(shorter) {
			actions = shorter
		} else if simpler := slices.Concat(actions[:i], []string{whole}, actions[i+1:]); interrupted && fails(simpler) {
			actions = simpler
		}
	}
	return actions
}

// Reference is the trace that one history must have in the simulated world and on real hosts.
const Reference = "found:1=0 grow=0 lose-disk:cp-1=0 up=3 replace:cp-1=0 rotate:etcd@6=-1 rotate:etcd=0 lose-login:w-2=0 remove:w-2=1 cp-1 cp-2 cp-3"

// ActionsOf returns the history of a trace.
func ActionsOf(trace string) (out []string) {
	for word := range strings.FieldsSeq(trace) {
		if action, _, ok := strings.Cut(word, "="); ok {
			out = append(out, action)
		}
	}
	return out
}
