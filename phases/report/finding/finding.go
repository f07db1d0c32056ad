// Package finding defines the result of a check, and the error and exit code that a list of results leads to.
package finding

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
)

// Severity says whether a finding blocks an operation.
type Severity string

// An error blocks an operation before it changes anything. A warning is only shown.
const (
	SeverityError   Severity = "error"
	SeverityWarning Severity = "warning"
)

// Check names that affect the exit code or that other packages act on.
const (
	Reachable  = "reachable"
	Privilege  = "privilege"
	Refused    = "refused" // The spec cannot be applied to this cluster.
	StaleState = "stale-state"
	Status     = "status"  // A problem that the status command reports.
	Changes    = "changes" // The differences of a host with a symptom. Each line after the first is one of them.
)

// Finding is one problem that a check found. Check and Code are stable across releases. Message and Remedy are not.
type Finding struct {
	Host       string // empty for the whole cluster
	Check      string // the name that output shows and --skip-check accepts
	Code       string // identifies the source among findings with the same Check; empty: the same as Check
	Severity   Severity
	Subject    string // what Message is about, if it does not say so; output with a column for Host omits it
	Message    string
	Reported   string // the error of a program on the host, which Message quotes; may be empty
	Remedy     remedy.Steps
	Repair     *remedy.Repair // the part of the remedy that doctor lists as a step; may be nil
	Unwaivable bool           // the check cannot be skipped for this finding
	Accepted   bool           // a warning of a skipped check, which runs do not print
	Damage     bool           // a warning that does not block runs, but is an error in a diagnosis
	Scope
}

// Refusal returns a finding that the spec cannot ignore. The subject is a host or the path of the spec.
func Refusal(subject, message string, do remedy.Steps) Finding {
	return Finding{Host: subject, Check: Refused, Severity: SeverityError, Message: message, Remedy: do}
}

// RefusalWith is Refusal with a repair, and any further advice.
func RefusalWith(subject, message string, r *remedy.Repair, more ...remedy.Steps) Finding {
	return Refusal(subject, message, nil).With(r, more...)
}

// StableCode returns the most specific identifier of the finding.
func (f Finding) StableCode() string { return cmp.Or(f.Code, f.Check) }

// Blocks reports whether the finding is an error.
func (f Finding) Blocks() bool { return f.Severity == SeverityError }

// IsRefusal reports whether the finding blocks an operation as a refusal.
func (f Finding) IsRefusal() bool { return f.Check == Refused && f.Blocks() }

// Statement returns the message after its subject.
func (f Finding) Statement() string {
	if f.Subject == "" {
		return f.Message
	}
	return f.Subject + ": " + f.Message
}

// Problem returns the statement and the remedy.
func (f Finding) Problem() remedy.Problem {
	return remedy.Problem{Code: f.Check, Host: f.Host, Cause: f.Statement(), Steps: f.Remedy}
}

// Text returns the statement followed by the remedy.
func (f Finding) Text() string { return f.Problem().String() }

// Equal reports whether two findings are the same in every field.
func (f Finding) Equal(other Finding) bool { return reflect.DeepEqual(f, other) }

// String returns the finding as one line.
func (f Finding) String() string {
	f.Subject = ""
	line := f.Check + ": " + f.Text()
	if f.Host != "" {
		line = f.Host + ": " + line
	}
	return strings.Join(strings.Fields(line), " ")
}

// Override applies the operator's skipped checks, in place: errors become warnings, and warnings are accepted.
// skips is spec.Cluster.Skips.
func Override(findings []Finding, skips func(check, host string) bool) []Finding {
	for i, f := range findings {
		if skips(f.Check, f.Host) && !f.Unwaivable {
			findings[i].Severity, findings[i].Accepted = SeverityWarning, !f.Blocks()
		}
	}
	return findings
}

// WithoutAccepted returns the findings that a run prints.
func WithoutAccepted(findings []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return f.Accepted && !f.Blocks() })
}

// Ignore turns the findings of the named checks into warnings, in place.
func Ignore(findings []Finding, checks []string) []Finding {
	for i, f := range findings {
		if slices.Contains(checks, f.Check) && !f.Unwaivable {
			findings[i].Severity = SeverityWarning
		}
	}
	return findings
}

// Readiness is the check of what this machine could not do in an emergency. The others are its codes.
const (
	Readiness     = "readiness"
	MissingSecret = "missing-secret"
	MissingBundle = "missing-bundle"
)

// Departure is the check of removed recipients who still know the cluster's keys.
const Departure = "departure"

// SecondCluster is the check of removed hosts that have returned with the etcd data from before a restore.
const SecondCluster = "second-cluster"

// CopyRemedy is the advice for a machine that was cloned from a host of the cluster.
var CopyRemedy = remedy.Do("shut down the copy, because it has the original's credentials").
	Then("to add a host, install its operating system afresh, or clone a machine that has never been in a cluster")

// Names of findings that report on a run. They block nothing, so the spec cannot ignore them.
const (
	SavedPlan   = "saved-plan"
	Interrupted = "interrupted"
)
