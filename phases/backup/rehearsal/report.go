package rehearsal

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/backup"
	"clusterctl/provision/remedy"
)

// ExitFindings is the exit code of a rehearsal with findings.
const ExitFindings = 7

// Code is the type of a finding.
type Code string

// The codes are part of the JSON output.
const (
	ComponentFailed  Code = "component-failed"
	ObjectNotServed  Code = "object-not-served"
	ObjectUnreadable Code = "object-unreadable"
	WorkloadRestart  Code = "workload-restart"
)

// Remedy returns what to do about findings of this type.
func (c Code) Remedy() remedy.Steps {
	switch c {
	case ComponentFailed:
		return remedy.Do("correct the component's configuration, or resolve the other findings, and rehearse again")
	case WorkloadRestart:
		return remedy.Do("make sure that these workloads can restart when the controller manager is upgraded")
	}
	return remedy.Do("export and delete these objects before the upgrade, or migrate them to an API version that both releases serve")
}

// Finding is a problem with one component or object.
type Finding struct {
	Code       Code   `json:"code"`
	APIVersion string `json:"apiVersion,omitempty"` // as stored
	Kind       string `json:"kind,omitempty"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
	Message    string `json:"message"`
}

func about(o backup.Object, code Code, message string) Finding {
	return Finding{Code: code, APIVersion: o.Type.GroupVersion().String(), Kind: o.Type.Kind, Namespace: o.Namespace, Name: o.Name, Message: message}
}

// identity omits the API server's error text, which can differ between versions.
func (f Finding) identity() Finding {
	if f.Code == ObjectUnreadable {
		f.Message = ""
	}
	return f
}

// Report is the result of a rehearsal.
type Report struct {
	From      string    `json:"from"`
	To        string    `json:"to"`
	Objects   int       `json:"objects"`   // how many were tested
	Workloads int       `json:"workloads"` // how many the target's controllers reconciled
	Findings  []Finding `json:"findings"`  // of the target only
	Existing  []Finding `json:"existing"`  // of both versions
	NotTested []string  `json:"notTested"`
}

// subtract moves the findings that the baseline also has to Existing.
func (r *Report) subtract(baseline *Report) {
	known := sets.New[Finding]()
	for _, f := range baseline.Findings {
		known.Insert(f.identity())
	}
	all := r.Findings
	r.Findings = nil
	for _, f := range all {
		if known.Has(f.identity()) {
			r.Existing = append(r.Existing, f)
		} else {
			r.Findings = append(r.Findings, f)
		}
	}
}

// Verdict returns an error with the code ExitFindings if there are findings. A nil report has none.
func (r *Report) Verdict() error {
	if r == nil || len(r.Findings) == 0 {
		return nil
	}
	return findingsError{r.To}
}

type findingsError struct{ version string }

func (e findingsError) Error() string {
	return fmt.Sprintf("the rehearsal found problems with Kubernetes %s", e.version)
}

// ExitCode is the process's exit code for this error.
func (findingsError) ExitCode() int { return ExitFindings }
