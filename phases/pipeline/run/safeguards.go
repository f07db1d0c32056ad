package run

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	policyPrefix  = "spec.upgradePolicy."
	ignoredPrefix = "spec.host.ignorePreflight."
	skipPrefix    = "--skip-check "
)

// safeguards returns the settings that protect workloads during a run, by field. SavedPlan.Commands covers checks and hooks.
func (r *Run) safeguards() map[string]string {
	s := r.Spec
	policy := s.Spec.UpgradePolicy
	policy.Checks, policy.WorkloadTimeout = nil, s.WorkloadTimeout().String()
	policy.TestImagePulls, policy.Surge = cmp.Or(policy.TestImagePulls, new(true)), cmp.Or(policy.Surge, new(true))
	var fields map[string]json.RawMessage
	text, _ := json.Marshal(policy) // A spec that was decoded also encodes.
	_ = json.Unmarshal(text, &fields)
	delete(fields, "hooks")
	out := map[string]string{}
	for name, value := range fields {
		out[policyPrefix+name] = strings.Trim(string(value), `"`)
	}
	for pool, limit := range s.PoolLimits() {
		out["spec.workers."+pool+".maxUnavailable"] = limit.String()
	}
	for _, name := range s.Spec.Host.IgnorePreflight {
		out[ignoredPrefix+name] = "ignored"
	}
	for _, name := range s.SkipFlags {
		out[skipPrefix+name] = "skipped"
	}
	return out
}

// weakened describes the safeguards that have changed since a review, except for those that are known to be stricter now.
func weakened(reviewed, now map[string]string) (out []string) {
	fields := maps.Clone(now)
	maps.Copy(fields, reviewed)
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		if was, is := reviewed[field], now[field]; was != is && !isStricter(field, was, is) {
			out = append(out, field+" ("+cmp.Or(was, "unset")+" -> "+cmp.Or(is, "unset")+")")
		}
	}
	return out
}

func isStricter(field, was, is string) bool {
	switch name := strings.TrimPrefix(field, policyPrefix); {
	case strings.HasPrefix(field, ignoredPrefix), strings.HasPrefix(field, skipPrefix):
		return is == ""
	case name == "stuckBudget":
		return is == "stop" || was == "delete"
	case name == "testImagePulls", name == "surge":
		return is == "true"
	case name == "surgeWithLocalData", name == "maxGracePeriod":
		return is == ""
	case name == "waitForPods":
		return was == ""
	case name == "drainTimeout", name == "workloadTimeout":
		before, _ := time.ParseDuration(was) // The spec's validation has parsed both.
		after, _ := time.ParseDuration(is)
		return after >= before
	case strings.HasSuffix(field, ".maxUnavailable"):
		before, _ := strconv.Atoi(strings.TrimSuffix(was, "%"))
		after, _ := strconv.Atoi(strings.TrimSuffix(is, "%"))
		return is == "1" || after > 0 && after < before && strings.HasSuffix(was, "%") == strings.HasSuffix(is, "%")
	}
	return false
}
