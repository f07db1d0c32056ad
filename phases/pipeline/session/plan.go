package session

import (
	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/withdrawal"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Plan is what the operator is shown: the provider's changes, and the steps of each phase on each host.
type Plan struct {
	Cluster    string
	Reverts    *Reverted          // may be nil
	Impact     *Impact            // nil for a plan without a survey
	Provider   []provision.Change // without the resources that stay
	Phases     []PhaseSteps       // those that have steps
	Actions    []Action           // the steps outside a runbook
	Notes      remedy.Problems
	Warnings   []string // of the checks
	Errors     []string // why up would refuse the plan, or could not apply all of it
	Unfinished []pending.Operation
	Whole      bool // every step is shown, even if many hosts have the same ones
	// FullCommand lists every step. It is empty for runs that plan does not preview, such as a restore.
	FullCommand remedy.Command
	// Changes says what the steps change, by the key of their resource.
	Changes map[resource.Key][]resource.Change
}

// Reverted is an applied change that the spec's checkout has never had, and that a plan may therefore undo.
type Reverted struct {
	Change string `json:"change"`
	Author string `json:"author"`
	Run    string `json:"run"`
}

func (r Reverted) String() string {
	return r.Change + ", which " + r.Author + " applied in run " + r.Run
}

// Action is a step that no resource stands for. Host is empty for the cluster as a whole.
type Action struct {
	Phase, Host, Verb, Kind, Title, Why string
}

// PhaseSteps has the steps of one phase.
type PhaseSteps struct {
	Name, Doc string
	Hosts     []HostSteps
}

// HostSteps has the steps on one host, in order. Host is empty for the cluster as a whole.
type HostSteps struct {
	Host  string
	Steps []plan.Step
}

// Impact is what a run means for the operators and users of a cluster.
type Impact struct {
	NewCluster       bool
	Version          string   // of Kubernetes, after the run
	PreviousVersions []string // the running versions that the run replaces

	Added, Removed, Replaced []inventory.Host
	Drains                   []string
	Evictions                []Eviction
	Restarts, Stops          []Interruption
	APIDowntime              []string // the reasons; empty if the API stays available
	check.Workloads
	Grants        []resource.Grant
	Recipients    state.Recipients // who can decrypt the cluster's keys
	Withdrawals   []withdrawal.Withdrawal
	DeletedData   []Data
	OfSteps       []Effect // those that the steps or the provider's changes show, such as deleted objects
	OfContent     []Effect // those that the files and objects of the steps may have
	RequiredFlags []string // that "up" needs to apply the plan
	Incomplete    bool     // some resources could not be inspected, so the impact may be larger
}

// Data is something that a run destroys. Its fields are like those of Effect.
type Data struct{ Code, What string }

// Interruption is a component that is restarted or stopped.
type Interruption struct {
	Component string   `json:"component"`
	Hosts     []string `json:"hosts"`
}

// Eviction is a workload that loses pods because the labels or taints of their nodes change.
type Eviction struct {
	Kind      string   `json:"kind"`
	Namespace string   `json:"namespace"`
	Name      string   `json:"name"`
	Nodes     []string `json:"nodes"`
}
