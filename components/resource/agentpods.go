package resource

// KindAgentPods is the kind of AgentPods.
const KindAgentPods Kind = "agents"

// AgentPods is the pods of the CNI's DaemonSet after a change of its add-on. It follows the add-on's objects in their wave.
type AgentPods struct {
	Namespace, Name string
	Nodes           []string // in the order in which they get the change
	Together        bool     // all nodes get the change at once
	Changed         bool     // the run changes the pods' definition; otherwise it only finishes an earlier change
	Held            bool     // an earlier run has left the DaemonSet held
	OnDelete        bool     // the add-on's own update strategy is OnDelete
}

// Key names the DaemonSet.
func (a AgentPods) Key() Key { return Key{"", KindAgentPods, a.Namespace + "/" + a.Name} }

// Digest is constant, because the resource is wanted only while pods must be replaced.
func (AgentPods) Digest() string { return "current" }

// Title is for plans.
func (a AgentPods) Title() string {
	if a.Held {
		return "the pods of the held DaemonSet " + a.Key().Name
	}
	return "the pods of DaemonSet " + a.Key().Name
}

func (AgentPods) resource() {}

// Procedure tells the plan how the pods are replaced.
func (a AgentPods) Procedure() string {
	switch {
	case !a.Changed:
		return "an unfinished change of the pod network holds the DaemonSet"
	case a.Together:
		return "on all nodes at once; if a test of pod traffic fails, the change is rolled back"
	}
	return "one node first; if a node fails its test of pod traffic, the change is rolled back"
}
