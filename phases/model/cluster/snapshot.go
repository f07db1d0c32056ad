package cluster

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/observe"
)

// Snapshot is what the hosts, etcd and the API reported at one time. Its maps with string keys are by host.
type Snapshot struct {
	Facts   resource.Facts
	Reports map[string]observe.Report
	Vitals  map[string]observe.Vitals // only for status and doctor
	Absent  map[string]HostCondition  // Stopped or NotCreated
	Errors  map[string]error          // hosts that could not be probed, including removed hosts that reject the login
	Away    map[string]error          // removed hosts that are unreachable
	Off     map[string]bool           // autoscaled hosts that are unreachable and may be off on purpose
	Scaling *scaling.Record           // nil if it is unknown, or the cluster has no autoscaler
	Bundles *Bundles                  // nil if the desired state has all binaries that the hosts need

	KeptSecrets map[string]components.Texts // each host's values of Desired.MissingSecrets

	// SeenBy names, for a host in Errors, another host that can connect to it. Down lists those that answer neither this
	// machine nor the other hosts. The state of any other host in Errors is unknown.
	SeenBy map[string]string
	Down   map[string]bool

	Rejected map[string]bool // the hosts in Errors that have refused the login
	Isolated []string        // hosts with a silent kubelet or etcd member that reach no other server

	Members             etcdapi.Members // nil if the list is unknown
	EtcdError           error           // why the member list is unknown
	NothingServes       bool            // no member knows a leader, and no API server is ready
	CertificatesExpired bool            // the etcd members reject each other's certificates

	Nodes    *corev1.NodeList        // nil if the API was not queried, or no kubelet runs
	Agent    *appsv1.DaemonSetStatus // of the CNI's DaemonSet; nil if it is unknown or does not exist
	Dead     []kube.Webhook          // unavailable admission webhooks that can block a run
	Rendered []addon.Addon           // see Model
	APIError error                   // why API objects are unknown

	MissingRBAC string // a default role or binding that was deleted; empty if there is none

	Displaced map[string]kube.Displacement // the nodes that would lose pods by getting the spec's labels and taints

	PlanesRunWorkloads bool // see Model
	AgentHeld          bool // see kube.Held
}

// Bundles are the binaries for the architectures and versions that were found on the hosts.
type Bundles struct {
	Programs       components.Programs
	Former         *release.Release // the release that the control plane emulates; may be nil
	FormerPrograms components.Programs
	Held           map[string]HeldBundle // by version
}
