package view

import (
	"fmt"
	"strconv"
	"time"

	"clusterctl/provision/remedy"
)

// Done is what up says at the end.
type Done struct {
	Cluster    string `json:"cluster"`
	Version    string `json:"kubernetesVersion"`
	Hosts      int    `json:"hosts"`             // of the spec
	Skipped    int    `json:"skipped,omitempty"` // of these, that the run continued without
	Kubeconfig string `json:"kubeconfig"`        // absolute path
	Inside     bool   `json:"inside,omitempty"`  // it names addresses that are reached through a bastion alone
	Spec       string `json:"spec"`              // path
	Former     string `json:"former,omitempty"`
	// LoadBalancer is the one that the provider made, where the spec's endpoint is a name of its own.
	LoadBalancer string `json:"loadBalancer,omitempty"`
	// Summary says what a command other than up and upgrade did. It replaces their closing lines.
	Summary string `json:"summary,omitempty"`
}

// soaks says what may be done while a control plane emulates a former version.
func soaks(former string) string {
	return fmt.Sprintf("The control plane emulates %s, so you can still roll back to that version.\nTo make the upgrade permanent, set spec.upgradePolicy.emulate to false and run \"up\".\n", oneLine(former))
}

// Done writes the end of a run and what to do next.
func (o Output) Done(d Done) error {
	return o.write(d, func() string {
		text := fmt.Sprintf("Cluster %s is up: Kubernetes %s on %s.\n", d.Cluster, d.Version, plural(d.Hosts, "host"))
		if d.Skipped > 0 {
			text = fmt.Sprintf("Cluster %s runs Kubernetes %s on %d of %d hosts (%d skipped).\n", d.Cluster, d.Version, d.Hosts-d.Skipped, d.Hosts, d.Skipped)
		}
		if d.Summary != "" && d.Skipped > 0 {
			return text + o.paragraph("", d.Summary)
		}
		if d.Summary != "" {
			return o.paragraph("", d.Summary)
		}
		if d.Former != "" {
			text += soaks(d.Former)
		}
		if d.LoadBalancer != "" {
			text += fmt.Sprintf("The name in spec.controlPlane.endpoint must resolve to the API load balancer: %s\n", oneLine(d.LoadBalancer))
		}
		text += fmt.Sprintf("\nNext:\n  %s\n  %s\n", remedy.Clusterctl("kubectl", d.Spec, "--", "get", "nodes"), remedy.Clusterctl("status", d.Spec))
		if !d.Inside {
			text += "  export KUBECONFIG=" + remedy.Word(d.Kubeconfig) + "\n"
		}
		return text
	})
}

// PhaseDone is what up says after a single phase.
type PhaseDone struct {
	Cluster string `json:"cluster"`
	Phase   string `json:"phase"`
	Spec    string `json:"spec"` // path
}

// PhaseDone writes the end of a run of one phase.
func (o Output) PhaseDone(d PhaseDone) error {
	return o.write(d, func() string {
		return fmt.Sprintf("Phase %s of cluster %s is done; %s\n", d.Phase, d.Cluster, remedy.Do("to run all phases").Run("clusterctl", "up", d.Spec))
	})
}

// Locks is who holds a cluster's lock.
type Locks struct {
	Cluster string `json:"cluster"`
	Locks   []Lock `json:"locks"` // none: nobody changes the cluster
}

// Lock is one place where the lock is held.
type Lock struct {
	Where   string    `json:"where"`   // host cp-1
	Holder  string    `json:"holder"`  // user@machine
	Process int       `json:"process"` // on the holder's machine
	Since   time.Time `json:"since"`   // by the holder's clock
	Command string    `json:"command"`
}

// Locks writes who holds the lock; JSON is {"schema":"v1","cluster":...,"locks":[...]}.
func (o Output) Locks(l Locks) error {
	return o.write(l, func() string {
		if len(l.Locks) == 0 {
			return "No lock is held on cluster " + oneLine(l.Cluster) + ".\n"
		}
		var rows [][]string
		for _, lock := range l.Locks {
			rows = append(rows, []string{lock.Where, lock.Holder, strconv.Itoa(lock.Process), lock.Since.UTC().Format(time.RFC3339), lock.Command})
		}
		return o.table([]string{"LOCKED ON", "BY", "PROCESS", "SINCE", "RUNNING"}, rows)
	})
}
