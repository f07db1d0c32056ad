// Package cis holds a running cluster against the CIS Kubernetes Benchmark: each of its recommendations is an item here,
// with its number there and what must hold in our own words.
package cis

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Benchmark is the version whose numbers the items have.
const Benchmark = "CIS Kubernetes Benchmark 2.1"

// Result is what came of an item.
type Result string

// Results. Of what only a person can judge the evidence is shown.
const (
	Pass   Result = "pass"
	Fail   Result = "fail"
	Review Result = "review"
	None   Result = "none" // it does not apply here
)

// Item is one recommendation, and how the cluster stands to it.
type Item struct {
	Number   string       `json:"number"`
	Text     string       `json:"text"`
	Result   Result       `json:"result"`
	Evidence string       `json:"evidence,omitempty"` // what was found, or why the item does not apply
	Remedy   remedy.Steps `json:"remedy,omitempty"`   // empty if the item passes or does not apply
}

// rule is one recommendation. Exactly one of the functions, or a reason, is set. A function returns what is wrong, and
// nothing where all is well.
type rule struct {
	number, text string
	plane        func(Host) string    // asked of control planes
	etcd         func(Host) string    // asked of hosts that run etcd
	host         func(Host) string    // asked of all nodes
	cluster      func(Cluster) string // asked of the API's objects and the spec
	judged       remedy.Steps         // set where a person decides whether what was found is wrong: what to do then
	mend         remedy.Steps         // what to do where the spec cannot help, as it does otherwise
	none         string               // why it does not apply
}

// Judge returns all items in the benchmark's order.
func Judge(hosts []Host, c Cluster) []Item {
	var out []Item
	for _, r := range slices.Concat(planeRules(), etcdRules(), settingRules(), workerRules(), policyRules()) {
		out = append(out, r.judge(hosts, c))
	}
	return out
}

func (r rule) judge(hosts []Host, c Cluster) Item {
	item := Item{Number: r.number, Text: r.text, Result: Pass, Evidence: r.none}
	if r.etcd != nil && !slices.ContainsFunc(hosts, func(h Host) bool { return h.Etcd }) {
		item.Evidence = "no host of the cluster runs etcd"
	}
	if item.Evidence != "" {
		item.Result = None
		return item
	}
	wrong, silent := "", []string{}
	if r.cluster != nil {
		wrong = r.cluster(c)
	}
	for _, h := range hosts {
		ask := r.of(h)
		if ask == nil || wrong != "" {
			continue
		}
		if h.silent != nil {
			silent = append(silent, h.Name)
			continue
		}
		if wrong = ask(h); wrong != "" {
			wrong = fmt.Sprintf("%s: %s", h.Name, wrong)
		}
	}
	if item.Evidence = wrong; wrong != "" {
		item.Result, item.Remedy = Fail, r.mend.Or(differs(c.Spec))
		if len(r.judged) > 0 {
			item.Result, item.Remedy = Review, r.judged
		}
	}
	if wrong == "" && len(silent) > 0 {
		item.Result, item.Evidence = Review, "no response from "+strings.Join(silent, ", ")
		item.Remedy = remedy.Do("diagnose the hosts").Run("clusterctl", "doctor", c.Spec.Path)
	}
	return item
}

// differs is what to do about most items that fail.
func differs(s *spec.Cluster) remedy.Steps {
	return remedy.Do("compare the cluster with the spec").Run("clusterctl", "plan", s.Path).
		Then("if the plan shows changes, apply them with \"up\"").
		Then("otherwise, see docs/guides/hardening.md")
}

// of returns what is asked of a host; nil: nothing.
func (r rule) of(h Host) func(Host) string {
	switch {
	case h.Etcd && r.etcd != nil:
		return r.etcd
	case h.Plane && r.plane != nil:
		return r.plane
	case h.Node:
		return r.host
	}
	return nil
}

// Count returns how many items have a result.
func Count(items []Item, r Result) int {
	n := 0
	for _, i := range items {
		if i.Result == r {
			n++
		}
	}
	return n
}
