package world

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/e2e/history"
)

// step is one change that a run has made.
type step struct {
	host, what string
	started    bool // the judgment is of a process that the step has started
}

// start is a process that is not up yet, and the step that started it.
type start struct {
	*process
	by *step
}

// excuse names the announcement that lets a run take something from the cluster.
type excuse int

const (
	never excuse = iota
	outage
	noDrain
	revocation
	downgrade
	unlisted
	noEviction
	lostAccess
)

// podTrust precedes the name of a pod in the vital of its trust.
const podTrust = "the trust of a pod: "

var (
	stopsControlPlane = regexp.MustCompile(`^stop (etcd|kube-apiserver)`)
	anything          = regexp.MustCompile(``)
)

// pattern returns what a run must have printed to excuse a step, or nil.
func (v vital) pattern(s *step) *regexp.Regexp {
	switch e := v.unless; {
	case e == lostAccess:
		pod, _, _ := strings.Cut(strings.TrimPrefix(v.name, podTrust), " ")
		return history.AnnouncesLostAccess(pod)
	case e == outage && stopsControlPlane.MatchString(s.what):
		return history.AnnouncesOutage
	case e == noDrain && strings.HasPrefix(s.what, "data "): // A restore brings back the pods of the backup.
		return history.AnnouncesRestore
	case e == noDrain:
		return history.AnnouncesNoDrain(s.host)
	case e == downgrade && strings.HasSuffix(s.what, apiServer): // The nodes follow the restored control plane.
		return history.AnnouncesDowngrade
	case e == noEviction && !strings.HasSuffix(s.what, "/eviction"):
		return anything
	case e == noEviction:
		return history.AnnouncesUnreadyReplacement
	case e == unlisted:
		return history.AnnouncesUnlistedNode
	case e == revocation && s.started:
		return history.AnnouncesRevokedTokens
	}
	return nil
}

// judge blames a step for each vital that has stopped holding. Without a step, it only records the present.
func (w *World) judge(s *step) {
	now := w.vitals()
	// A server must come back with the trust that it had. An outage is judged only while the cluster has several members.
	maps.DeleteFunc(w.held, func(v vital, _ bool) bool { _, applies := now[v]; return !applies && v.unless == outage })
	for v, holds := range now {
		// A pod's readiness follows a fault with a delay, and no process ends it by starting.
		if s != nil && w.held[v] && !holds && (!s.started || v.unless != noDrain) {
			text := fmt.Sprintf("a step costs %s: %.80s on %s", v.name, s.what, s.host)
			w.violations = append(w.violations, history.Violation{Text: text, Unless: v.pattern(s)})
		}
		w.held[v] = holds
	}
}

// judgeStarts judges the processes that have come up since their steps, because a process acts on its files only then.
func (w *World) judgeStarts() {
	var last *step
	w.starting = slices.DeleteFunc(w.starting, func(s start) bool {
		up := s.running(s.unit) == s.process
		if up && w.faulted.Before(s.since) && (last == nil || s.unit == apiServer) {
			last = &step{host: s.by.host, what: s.by.what, started: true}
		}
		return up || s.alive.Err() != nil
	})
	if last != nil {
		w.judge(last)
	}
}
