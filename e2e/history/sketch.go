package history

import (
	"maps"
	"slices"
	"strings"
)

// sketch is the generator's guess of a cluster's state. Effects counts how often the guess is right.
type sketch struct {
	layout
	members, workers []string
	faulty           map[string]bool
	destroyed        string
	upgraded, edited bool
	upgrading        bool // an irreversible upgrade has begun
	emulating        bool
	rotating         bool
	unfinished       bool   // an operation has not ended, or a disk or the current state is lost
	lost             string // the action that has lost one of them
}

func newSketch(l layout, actions []string) *sketch {
	s := &sketch{layout: l, members: *l.members(), workers: l.workers, faulty: map[string]bool{}}
	for _, action := range actions {
		s.play(action)
	}
	return s
}

func (s *sketch) unsettled() bool { return s.unfinished || s.rotating || len(s.faulty) > 0 }

func (s *sketch) has(name string) bool {
	return slices.Contains(s.members, name) || slices.Contains(s.workers, name) || s.etcd != nil && slices.Contains(s.planes, name)
}

// applies reports whether an action has something to do.
func (s *sketch) applies(action string) bool {
	action, _, _ = strings.Cut(action, "@")
	name, arg, _ := strings.Cut(action, ":")
	switch name {
	case "grow":
		return len(s.members) < len(s.voters)
	case "shrink", "lose-majority":
		return len(s.members) > 1 && s.has(arg) && (name == "shrink" || len(s.faulty) == 0)
	case "add":
		return len(s.workers) < len(Workers)
	case "remove":
		return len(s.workers) == len(Workers)
	case "upgrade":
		return !s.upgraded && (arg == "" || s.has(arg))
	case "emulate":
		return !s.upgrading && !s.emulating
	case "undo-upgrade":
		return s.emulating
	case "reboot", "replace":
		return s.has(arg)
	case string(Destroy):
		return s.has(arg) && len(s.faulty) == 0 && (len(s.members) > 1 || slices.Contains(Workers, arg))
	case "delete":
		return s.has(arg) || slices.Contains(dnsObjects, arg)
	case string(PowerOff), string(LoseLogin), string(Partition), string(LoseDisk):
		return s.has(arg) && !s.faulty[arg]
	case "heal":
		return len(s.faulty) > 1 || len(s.faulty) == 1 && !s.faulty[s.destroyed]
	case "finish-rotation", "undo-rotation":
		return s.rotating
	case "older-spec":
		return s.edited
	case "up", "repair":
		return s.unfinished || len(s.faulty) > 0
	}
	return action != "job:repair" || s.faulty[Workers[0]] || s.faulty[Workers[1]] || s.unfinished
}

// play updates the guess.
func (s *sketch) play(action string) {
	action, interruption, interrupted := strings.Cut(action, "@")
	name, arg, _ := strings.Cut(action, ":")
	works := len(s.faulty) == 0
	switch name {
	case "grow":
		s.members, s.edited = s.voters, true
	case "shrink":
		s.members, s.edited = shrunk(s.members, arg), true
	case "add":
		s.workers, s.edited = Workers, true
	case "remove":
		if arg != volumeHost {
			s.workers, s.edited = without(s.workers, arg), true
		}
	case "upgrade":
		s.upgraded, s.edited, s.unfinished = arg == "" && works && !interrupted, true, s.unfinished || arg != ""
		s.upgrading, s.emulating = true, false
	case "emulate", "undo-upgrade":
		s.emulating, s.edited = name == "emulate", true
	case "configure":
		s.edited = true
	case "older-spec":
		s.edited = false
	case "rotate", "finish-rotation", "undo-rotation":
		s.rotating = arg == "cluster" || arg == "service-account-key" || name == "rotate" && (s.rotating || interrupted)
	case string(PowerOff), string(LoseLogin), string(Partition):
		s.faulty[arg] = true
	case "lose-majority":
		for _, lost := range without(s.voters, arg) {
			s.faulty[lost] = true
		}
	case "heal":
		maps.DeleteFunc(s.faulty, func(name string, _ bool) bool { return name != s.destroyed })
	case string(Destroy):
		s.faulty[arg], s.destroyed = true, arg
	case "delete":
		s.unfinished = true
	case string(LoseDisk), "older-state":
		s.unfinished, s.lost = true, name
	case "repair":
		s.unfinished, s.lost = false, ""
	case "up":
		s.unfinished = s.lost != ""
	case "replace":
		s.lost = strings.TrimPrefix(s.lost, string(LoseDisk))
	}
	if _, event, _ := strings.Cut(interruption, ":"); event != "" {
		s.play(event)
	}
	s.unfinished = s.unfinished || interrupted
}

// steps returns how many steps the first command of an action has at least, or 0 if it may have none.
func (s *sketch) steps(action string) int {
	name, arg, _ := strings.Cut(action, ":")
	switch {
	case len(s.faulty) > 0, name == "rotate" && s.rotating, name == "restore" && s.upgraded, action == "remove:"+volumeHost, name == "upgrade" && arg != "":
		return 0
	case name == "repair" && s.lost == string(LoseDisk):
		return 4
	case s.lost != "", s.unfinished && !slices.Contains([]string{"configure", "revoke", "replace", "restore"}, name):
		return 0
	}
	fixed := map[string]int{"reboot": 11, "replace": 33, "shrink": 15, "remove": 6, "add": 70, "grow": 99}
	perMember := map[string]int{
		"job:certificates": 20, "configure": 20, "upgrade": 75, "emulate": 30, "undo-upgrade": 25, "restore": 25, "revoke": 190,
		"rotate": 11, "rotate:cluster": 65, "rotate:encryption-key": 40, "undo-rotation": 10, "finish-rotation": 3,
	}
	return fixed[name] + max(perMember[name], perMember[action])*min(len(s.members), len(Planes))
}

// shrunk returns the next smaller odd number of members, one of which is kept.
func shrunk(members []string, kept string) []string {
	if !slices.Contains(members, kept) || len(members) < len(Planes) {
		return members
	}
	return slices.Sorted(slices.Values(append(without(members, kept)[:len(members)-3], kept)))
}
