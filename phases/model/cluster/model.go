// Package cluster defines the inputs of a plan. Desired comes from the spec, the bundle and the state. Snapshot is what
// a survey observed. Resolve combines both with a Request into a Model. No function of this package does I/O.
package cluster

import (
	"time"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Desired is the desired state of a cluster.
type Desired struct {
	Spec      *spec.Cluster
	Inventory inventory.Inventory
	Release   release.Release
	Format    release.Format
	Secrets   *pki.Secrets
	Identity  components.Identity

	Programs       components.Programs   // binaries of Release
	FormerPrograms components.Programs   // binaries of Release.Former
	Held           map[string]HeldBundle // by version

	CloudObjects []resource.Resource // the manifest of the user's cloud controller
	Addons       []addon.Addon       // in installation order
	Texts        components.Texts    // files and passwords that the spec references
	Restore      *Restore            // the backup that replaces etcd's data; may be nil

	MissingSecrets []components.HostSecret // those that Texts lacks, and each host keeps

	Recorded
}

// Recorded is what the state says about earlier runs.
type Recorded struct {
	Before     inventory.Inventory // the hosts of the last run
	EtcdRan    bool                // etcd has had a quorum
	Begun      state.Restore       // an unfinished restore; zero if there is none
	RestoredAt time.Time           // see state.Identity
	Adoption   *state.Adoption     // nil unless an adoption is open
	Leaked     []string            // see state.Identity
	Uncleaned  []inventory.Host    // see state.Identity

	Applied []state.BundleRecord // the bundles of the last run
}

// Request is what a run was asked to do in addition to applying the spec.
type Request struct {
	Replace   Replacement
	Untouched []string // workers that the run leaves unchanged
	// KnownIsolated lists the workers that an earlier run of the command has found isolated. They stay excluded.
	KnownIsolated []string
	// Evicted lists the dead control-plane and etcd hosts that the command takes out of etcd. They stay in the spec, and
	// stay excluded even if they return during the command.
	Evicted     []string
	Clean       []string // the hosts named with --allow-remove
	Revokes     string   // the leaked credential that the run revokes; may be empty
	RevokedKeys []string // see state.Identity.LeakedKeys
	Purge       bool     // delete the data of removed hosts and objects
	Teardown    bool     // remove the whole cluster
	// KeepsAddons leaves the spec's own add-ons and spec.access as they are in the cluster. Desired then lacks them, so no API
	// object counts as obsolete.
	KeepsAddons bool

	Deferral *Deferral // nil if the run applies all removals of the spec

	AdoptionStep AdoptionStep

	Defaults release.Defaults // the pending defaults that the run may apply
}

// Replacement is a request to replace one host. The zero value replaces nothing.
type Replacement struct {
	Host  string
	Force bool // replace the host even if it is healthy
	// CanDeleteMachine is set if the provider can recreate the machine. Otherwise, the host is reinstalled.
	CanDeleteMachine bool
	Failed           bool // the machine is deleted without a probe
	Gone             bool // the provider reports that the machine no longer exists
}

// Reinstalls reports whether the run resets a host instead of deleting its machine.
func (r Replacement) Reinstalls() bool { return r.Host != "" && !r.CanDeleteMachine }

// Model is a cluster as one run sees it. Only this package writes its fields: a new observation gives a new Model.
type Model struct {
	// Desired is completed with what only the hosts can tell: their architectures, the cluster format and etcd's identity.
	Desired
	Request

	Facts   resource.Facts        // the snapshot's facts, and those that Resolve derives from them
	Hosts   map[string]HostStatus // includes the hosts that leave
	Leaving []Leaver              // hosts that are in the cluster but not in the spec
	Etcd    EtcdStatus
	Live    LiveSettings
	Scaling *scaling.Record // see Snapshot

	NewDefaults release.Defaults // were pending before this run, which applies them

	Running   Versions // the versions that run on the reachable hosts
	Emulating Versions // the minor versions that these components emulate

	// PlanesRunWorkloads is set if a control plane whose kubelet needs a drain has a pod for which IsWorkload holds.
	PlanesRunWorkloads bool
	// agentHeld and agentServes describe the DaemonSet of a CNI other than flannel.
	agentHeld, agentServes bool

	Rendered []addon.Addon       // Addons with the hooks and objects of their Helm releases; nil without releases
	Foreign  []string            // add-ons that another tool installed
	Obsolete []resource.NoObject // objects that clusterctl created and that are no longer in the spec
	Remnants []resource.Resource // removes optional components that are no longer in the spec
	// EtcdBalancerRemnants is the part of UnusedEtcdBalancers that hosts still have.
	EtcdBalancerRemnants []resource.Resource

	keptSecrets map[string]components.Texts // see TextsOf

	made *made // see Remembering
}

// EtcdStatus is the condition of the etcd cluster.
type EtcdStatus struct {
	Condition     EtcdCondition
	Members       etcdapi.Members // nil if the list is unknown
	Leader        string
	NeverStarted  bool   // no host has a member or its data
	Replacing     string // the host whose member this run replaces
	NewestData    string // the value of --from for the newest reachable data; see MayNeedRestore
	UnreadSources string // describes the sources that may be newer than NewestData
	// Unchecked lists unreachable hosts that left the spec and might hold the only copy of the data.
	Unchecked []string

	UnappliedRestore state.Restore // an unfinished restore that left the previous cluster with a quorum; zero if there is none
	PartlyRestored   bool          // an unfinished restore has replaced the data of only some members
}

// LiveSettings are the cluster-wide settings of the running components. A field is zero if its component runs nowhere.
type LiveSettings struct {
	ServiceCIDR, PodCIDR string
	NodeMask             int      // the longest mask that a controller manager uses
	NodeMaskIPv6         int      // NodeMask for the IPv6 range of a dual-stack cluster
	ClusterDomain        string   // as in the tokens of the API servers
	Issuers              []string // of service account tokens
	EnforcesPolicies     bool     // a host's NetworkPolicy unit is configured to enforce
}

// WithEtcdPrefix returns the model of a cluster that has reserved a key prefix in its external etcd.
func (c *Model) WithEtcdPrefix(prefix string) *Model {
	next := *c
	next.Identity.EtcdPrefix = prefix
	return &next
}

// MachineToDelete returns the host whose machine the run deletes, or "".
func (c *Model) MachineToDelete() string {
	if r := c.Replace; r.CanDeleteMachine && (r.Force || c.Hosts[r.Host].Condition.Absent()) {
		return r.Host
	}
	return ""
}
