// Package phases is the runbooks: written lists of phases, each a value that says which
// resources every host must have, in which waves, and what must hold before the next.
package phases

import (
	"slices"

	"clusterctl/components"
	"clusterctl/components/balancer"
	"clusterctl/components/cloudcontroller"
	"clusterctl/components/cni"
	"clusterctl/components/kubernetes"
	"clusterctl/components/linux"
	"clusterctl/components/renewal"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// Up is the runbook that brings a cluster up and keeps it that way: the whole order on one
// screen. Nothing in it knows whether this is the first run.
func Up() []engine.Phase {
	return []engine.Phase{
		{Name: "vacate", Doc: "remove failed or replaced hosts that are no longer in the spec", Waves: leaveWaves(cluster.Early)},
		{Name: "os", Doc: "configure kernel modules, sysctls and swap, apply the host settings, and mark hosts as part of this cluster", Waves: osWaves},
		{Name: "bundle", Doc: "install binaries", Waves: programWaves},
		{Name: "etcd", Doc: "start or update etcd members", Waves: etcdWaves, Gates: gate.Quorum},
		{Name: "apiserver", Doc: "start or update API servers", Waves: apiServerWaves},
		{Name: "runtime", Doc: "set up the container runtime, images and the node-local API load balancer", Waves: runtimeWaves},
		{Name: "controllers", Doc: "start or update controller managers and schedulers", Waves: controllerWaves, Gates: gate.ControllerLease},
		{Name: "ready", Doc: "wait for the control plane", Waves: NoWaves, Gates: gate.ControlPlane},
		{Name: "objects", Doc: "apply RBAC for nodes and users, and repair the configuration of bundled add-ons", Waves: bootstrapObjects, Replan: true},
		{Name: "nodes", Doc: "start or update kubelets, kube-proxy and the pod network", Waves: NodeWaves, Gates: gate.Nodes},
		{Name: "renewal", Doc: "set up automatic certificate renewal", Waves: only(cluster.Everything, renewal.Component{}.Name())},
		{Name: "gone", Doc: "remove unreachable hosts and failed workers that are no longer in the spec", Waves: leaveWaves(cluster.Gone)},
		{Name: "addons", Doc: "apply add-ons", Waves: addonWaves, Gates: gate.Addons},
		{Name: "leave", Doc: "drain and remove reachable hosts that are no longer in the spec", Waves: leaveWaves(cluster.Late), Replan: true, NeedsAPI: true},
		{Name: "obsolete", Doc: "delete objects that are no longer in the spec", Waves: obsoleteWaves, NeedsAPI: true},
		{Name: "verify", Doc: "run all health checks", Waves: NoWaves, Gates: gate.Verify},
	}
}

// planePrograms are the components whose programs are needed first.
var planePrograms = append([]string{"etcd", "kube-apiserver"}, cluster.Controllers...)

// detached is one wave of units whose first start the phase ready waits for; gates must hold where one
// is restarted.
func detached(gates func(*engine.Env, inventory.Host) []health.Condition, names ...string) func(*cluster.Model) ([]engine.Wave, error) {
	return func(c *cluster.Model) ([]engine.Wave, error) {
		rs, err := c.Resources(names, cluster.Everything)
		return []engine.Wave{{Resources: rs, Restarted: gates}}, err
	}
}

// programWaves: where something runs already, everything new is on every host before anything is
// restarted: a full disk or a lost link then costs nothing. On a first up the control planes start
// while the rest travels.
func programWaves(c *cluster.Model) ([]engine.Wave, error) {
	if len(c.Running) == 0 || c.Running.None() {
		return only(IsArtifact, planePrograms...)(c)
	}
	return only(IsArtifact)(c)
}

// apiServerWaves: balancers that run know every API server before one that they know stops; on a way
// back controllers go first, since none is ever newer than an API server.
func apiServerWaves(c *cluster.Model) ([]engine.Wave, error) {
	servers, err := detached(gate.SteadyAPIServer, "kube-apiserver")(c)
	for i := range servers {
		servers[i].Before, servers[i].Serves = gate.OtherAPIServers, (*engine.Env).Serving
		servers[i].Entry = func(e *engine.Env) []health.Condition { return append(gate.KMSPlugins(e), gate.EtcdReachable(e)...) }
	}
	var before []engine.Wave
	if err == nil && !c.Running.None() {
		before, err = only(backends, balancer.Component{}.Name())(c)
	}
	if err == nil && c.Etcd.Condition == cluster.EtcdExpired { // All servers then work again before the first one restarts.
		var renewal []engine.Wave
		renewal, err = only(isCertificate, "kube-apiserver")(c)
		before = append(before, renewal...)
	}
	if err == nil && c.GoesBack() && c.Restore == nil { // a restore has stopped the controllers
		var controllers []engine.Wave
		controllers, err = controllerWaves(c)
		for i := range controllers { // API servers may be what is broken, and phase ready waits for all of them
			controllers[i].Entry, controllers[i].Restarted = nil, nil
		}
		before = append(before, controllers...)
	}
	if len(c.EtcdBalancerRemnants) > 0 { // Not in the phase obsolete, which can run before the API servers have restarted.
		servers = append(servers, engine.Wave{Resources: c.EtcdBalancerRemnants})
	}
	return append(before, servers...), err
}

// controllerWaves: a controller manager that became the leader gives its host's API server 10 s to
// become healthy, else it ends, and no other may lead before its lease is over
// (kubernetes, cmd/kube-controller-manager/app, CreateControllerContext).
func controllerWaves(c *cluster.Model) ([]engine.Wave, error) {
	waves, err := detached(gate.Controllers, cluster.Controllers...)(c)
	for i := range waves {
		waves[i].Entry = func(e *engine.Env) []health.Condition { return gate.EachControlPlane(e, gate.APIServer) }
	}
	return waves, err
}

// runtimeWaves: programs of everything, then what runs containers, on hosts that are no nodes yet. On those that are,
// it is restarted together with the kubelet: see nodeWaves.
func runtimeWaves(c *cluster.Model) ([]engine.Wave, error) {
	programs, err := only(IsArtifact)(c)
	if err != nil {
		return nil, err
	}
	units, err := c.Resources(runtimeUnits, func(r resource.Resource) bool { return !c.IsNode(r.Key().Host) })
	return append(programs, engine.Wave{Resources: units}), err
}

// runtimeUnits are what a kubelet needs on its host.
var runtimeUnits = []string{"containerd", "clusterctl-balancer"}

// IsArtifact reports whether a resource is a binary or a link to one.
func IsArtifact(r resource.Resource) bool {
	k := r.Key().Kind
	return k == resource.KindArtifact || k == resource.KindLink
}

func isCertificate(r resource.Resource) bool {
	for _, certificate := range components.Certificates {
		if r.Key().Kind == resource.KindFile && r.Key().Name == certificate.Path {
			return true
		}
	}
	return false
}

func backends(r resource.Resource) bool {
	f, ok := r.(resource.File)
	return ok && f.Path == balancer.ConfigPath
}

// only is one wave over all hosts with what keep accepts of the named components, or of all.
func only(keep func(resource.Resource) bool, names ...string) func(*cluster.Model) ([]engine.Wave, error) {
	return func(c *cluster.Model) ([]engine.Wave, error) {
		rs, err := c.Resources(names, keep)
		return []engine.Wave{{Resources: rs}}, err
	}
}

func bootstrapObjects(c *cluster.Model) ([]engine.Wave, error) {
	rs, err := kubernetes.Objects()
	if err != nil {
		return nil, err
	}
	identity, err := c.NodeIdentity()
	if err != nil {
		return nil, err
	}
	for _, p := range c.Network().Programs {
		access, err := p.Objects()
		if err != nil {
			return nil, err
		}
		rs = append(rs, access...)
	}
	cloud, err := cloudcontroller.Objects(c.Spec, c.CloudObjects)
	if err != nil {
		return nil, err
	}
	if hosts := c.StillUncleaned(); hosts != nil {
		policy, err := kubernetes.Quarantine(inventory.Inventory{Hosts: hosts}.Names())
		if err != nil {
			return nil, err
		}
		rs = append(rs, policy...)
	}
	metrics, _, err := c.MetricsObjects()
	return []engine.Wave{{Resources: slices.Concat(rs, identity, cloud, metrics, c.AddonRepairs())}}, err
}

// NodeWaves: the pod network's program begins and waits for its node, a kubelet registers it, then labels follow, and
// only where the network works its configuration, which makes the node Ready: no pod meets a half-made
// network. A program that runs is restarted behind the kubelet: that waits until it is ready. A host that is a node
// already is restarted in one pass: its pods leave once, where they must, everything on it changes, and they may come
// again.
func NodeWaves(c *cluster.Model) ([]engine.Wave, error) {
	before, err := c.NodeIdentity() // A new machine cannot register until the policy has its provider ID.
	if err != nil {
		return nil, err
	}
	for _, h := range c.Where(c.Inventory.Hosts, func(s cluster.HostStatus) bool { return s.StaleNode }) {
		before = append(before, resource.NoNode{Name: h.Name}) // before the new machine's kubelet takes it for its own
	}
	pods, names := c.Network(), []string{cni.Component{}.Name()}
	for _, p := range pods.Programs {
		names = append(names, p.Name())
		access, err := p.Objects() // also where this phase alone is run
		if err != nil {
			return nil, err
		}
		before = append(before, access...)
	}
	network, err := c.Resources(names, cluster.Everything)
	if err != nil {
		return nil, err
	}
	first := slices.DeleteFunc(slices.Clone(network), func(r resource.Resource) bool {
		return pods.Brought() && c.Running[r.Key().Host][pods.Programs[0].Name()] != ""
	})
	own := []string{"kubectl", "kubelet", "kube-proxy"}
	kubelets, err := c.Resources(own, func(r resource.Resource) bool { return !c.IsNode(r.Key().Host) })
	if err != nil {
		return nil, err
	}
	living, err := c.Resources(slices.Concat(runtimeUnits, own, names), func(r resource.Resource) bool { return c.IsNode(r.Key().Host) })
	if err != nil {
		return nil, err
	}
	kubelets = append(kubelets, living...)
	registries := registryTrial(c, living)
	var nodes, serving, conflists []resource.Resource
	for _, h := range c.InScope(c.Inventory.Nodes()) {
		kubelets = append(kubelets, resource.Scheduling{Host: h.Name})
		if node := kubernetes.Node(c.Node(h)); c.WasReady(h.Name) {
			serving = append(serving, node)
		} else {
			nodes = append(nodes, node)
		}
		if !pods.Brought() {
			continue
		}
		f, err := pods.Conflist(h.Name)
		if err != nil {
			return nil, err
		}
		conflists = append(conflists, f)
		if c.Hosts[h.Name].OtherNetwork { // The node is Ready at once, so its pods must already wait for the right network.
			first = append(first, f)
		}
		switch s := c.Hosts[h.Name]; {
		case s.BridgeFirst && s.NodeReady: // The rollout waits for workloads, whose pods may need this bridge.
			first = append(first, resource.Bridge{Host: h.Name})
		case s.StaleBridge:
			conflists = append(conflists, resource.Bridge{Host: h.Name})
		}
	}
	last, err := afterNodesWaves(c)
	return append([]engine.Wave{
		{Resources: before},
		{Resources: first},
		{Resources: registries, Guarded: true},
		{Resources: kubelets, Gates: gate.Kubelet, Restarted: gate.NodeRestarted, DisruptsNodes: true},
		{Resources: append(nodes, network...)},
		{Resources: conflists, Entry: gate.PodNetwork},
		{Resources: serving}, // New labels and taints can evict pods, which may need the new nodes.
	}, slices.Concat(last, rebootWaves(c))...), err
}

// obsoleteWaves takes away what this program made in the cluster and the spec does not ask for any more. Where data
// would go with an object it stays, until that is said.
func obsoleteWaves(c *cluster.Model) ([]engine.Wave, error) {
	var gone []resource.Resource
	for _, o := range c.Obsolete {
		if o.Data == "" || c.Purge {
			gone = append(gone, o)
		}
	}
	return []engine.Wave{{Resources: gone}, {Resources: c.Remnants}}, nil
}

// osWaves: first of all a host writes down what will be put on it, then come its own settings.
func osWaves(c *cluster.Model) ([]engine.Wave, error) {
	waves, err := BaseWaves(c)
	if err != nil {
		return nil, err
	}
	return append(waves, HostSettingWaves(c)...), nil
}

// BaseWaves is the phase os without the host settings.
func BaseWaves(c *cluster.Model) ([]engine.Wave, error) {
	waves, err := only(cluster.Everything, "os")(c)
	if err != nil {
		return nil, err
	}
	var records []resource.Resource
	for _, h := range c.InScope(c.Inventory.Hosts) {
		r, err := c.Record(h)
		if err != nil {
			return nil, err
		}
		records = append(records, r)
		if removed := c.StillUncleaned(); removed != nil && h.Role == inventory.ControlPlane {
			list, err := linux.RemovedHosts(h.Name, removed)
			if err != nil {
				return nil, err
			}
			records = append(records, list)
		}
	}
	waves[0].Resources = append(records, waves[0].Resources...)
	return waves, nil
}
