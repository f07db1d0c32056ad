package adoption

import (
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// Runbook takes a running cluster over from kubeadm. It has the phases of Up in another order.
//
// The host settings follow the binaries, because their health gates need crictl.
// The kubelets come first, because clusterctl's API servers reject the self-signed certificates of kubeadm's kubelets.
// etcd comes last, because each of kubeadm's API servers uses only the member on its own host.
func Runbook() []engine.Phase {
	up := phases.Up()
	return []engine.Phase{
		{Name: "os", Doc: "configure kernel modules, sysctls and swap, and mark hosts as part of this cluster", Waves: phases.BaseWaves},
		named(up, "bundle"),
		{Name: "images", Doc: "pin the images that a rollback needs", Waves: pinWaves},
		{Name: "settings", Doc: "apply the host settings", Waves: func(c *cluster.Model) ([]engine.Wave, error) { return phases.HostSettingWaves(c), nil }},
		{Name: "resume", Doc: "start the components whose static pods an interrupted run has stopped", Waves: stoppedWaves, Gates: gate.Serving},
		named(up, "objects"), named(up, "runtime"),
		{Name: "nodes", Doc: "replace the kubelets, without restarting pods", Waves: kubeletWaves, Gates: gate.NodesWithoutProxy},
		{Name: "proxy", Doc: "replace the pods of the kube-proxy DaemonSet with services", Waves: proxyWaves, Gates: gate.Nodes},
		named(up, "apiserver"), named(up, "controllers"), named(up, "etcd"),
		{Name: "ready", Doc: "wait for the control plane", Waves: phases.NoWaves, Gates: gate.ControlPlaneAfterEtcdRestart},
		named(up, "renewal"), named(up, "addons"), named(up, "verify"),
	}
}

// RollBackRunbook returns an adopted cluster to kubeadm, in the reverse order of Runbook.
func RollBackRunbook() []engine.Phase {
	return []engine.Phase{
		{Name: "resume", Doc: "start the components that an interrupted run has left stopped", Waves: stoppedHandbacks},
		{Name: "etcd", Doc: "return the etcd members to static pods, with their current data", Waves: etcdHandbacks, Gates: gate.Quorum},
		{Name: "apiserver", Doc: "return the API servers to static pods",
			Waves: handback(engine.Wave{Before: gate.OtherAPIServers, Gates: gate.SteadyAPIServer}, "kube-apiserver"), Gates: gate.Serving},
		{Name: "controllers", Doc: "return the controller managers and schedulers to static pods",
			Waves: handback(engine.Wave{Gates: gate.ControllersInEitherForm}, "kube-controller-manager", "kube-scheduler"), Replan: true},
		{Name: "nodes", Doc: "restore kubeadm's kubelets and kube-proxy pods", Waves: kubeadmNodeWaves},
		{Name: "uninstall", Doc: "remove clusterctl's files and services", Waves: uninstallWaves},
		{Name: "verify", Doc: "run all health checks", Waves: phases.NoWaves, Gates: gate.Kubeadm},
	}
}

// FinalizeRunbook ends an adoption. It is Up, which now also replaces containerd.
// kubeadm's files are hidden while its phases restart each component, and deleted only when the cluster is healthy without them.
func FinalizeRunbook() []engine.Phase {
	up := phases.Up()
	up = slices.Insert(up, phases.Index(up, "nodes"), engine.Phase{Name: "kubeadm-objects", Doc: "delete the API objects that only kubeadm uses", Waves: leftoverObjects})
	up = slices.Insert(up, phases.Index(up, "etcd"), engine.Phase{Name: "hide", Doc: "hide kubeadm's files, so that the components restart without them", Waves: hideWaves})
	for i := phases.Index(up, "hide"); i < phases.Index(up, "verify"); i++ {
		up[i] = unhiding(up[i])
	}
	up = slices.Insert(up, 0, engine.Phase{Name: "resume", Doc: "restore the files that an interrupted run has hidden", Waves: unhideWaves})
	return slices.Insert(up, phases.Index(up, "verify"), engine.Phase{Name: "kubeadm-files", Doc: "delete kubeadm's files and the copies for a rollback", Waves: leftoverFiles})
}

func named(runbook []engine.Phase, name string) engine.Phase {
	return runbook[phases.Index(runbook, name)]
}

// stoppedWaves starts the units that have no static pod and do not run. The later phases need etcd and the API.
func stoppedWaves(c *cluster.Model) ([]engine.Wave, error) {
	var waves []engine.Wave
	for _, name := range adoption.StaticPods() {
		rs, err := c.Resources([]string{name}, func(r resource.Resource) bool { return c.Running[r.Key().Host][name] == "" })
		if err != nil {
			return nil, err
		}
		waves = append(waves, engine.Wave{Resources: rs})
	}
	return waves, nil
}

// kubeletWaves is phases.NodeWaves without kube-proxy, whose pod only a working kubelet can stop.
func kubeletWaves(c *cluster.Model) ([]engine.Wave, error) {
	waves, err := phases.NodeWaves(c)
	if err != nil {
		return nil, err
	}
	proxies, err := proxyResources(c)
	later := map[resource.Key]bool{}
	for _, r := range proxies {
		later[r.Key()] = true
	}
	for i := range waves {
		waves[i].Resources = slices.DeleteFunc(waves[i].Resources, func(r resource.Resource) bool { return later[r.Key()] })
	}
	return waves, err
}

func proxyResources(c *cluster.Model) ([]resource.Resource, error) {
	return c.Resources([]string{"kube-proxy"}, func(r resource.Resource) bool { return !phases.IsArtifact(r) })
}

// proxyWaves replaces kube-proxy node by node. If that fails, the nodes that had a pod before the run get it back.
func proxyWaves(c *cluster.Model) ([]engine.Wave, error) {
	rs, err := proxyResources(c)
	wave := engine.Wave{Resources: rs, Gates: gate.Proxy, NoRevert: true}
	for _, r := range rs {
		if pod, ok := r.(resource.ProxyPod); ok && c.Facts[pod.Key()].Digest != pod.Digest() {
			wave.Rollback = append(wave.Rollback, proxyPod(pod.Host)...)
		}
	}
	return []engine.Wave{wave}, err
}

// proxyPod schedules kubeadm's kube-proxy pod before it stops the unit, so that a node never lacks both.
func proxyPod(host string) []resource.Resource {
	return []resource.Resource{resource.ProxyPod{Host: host, Runs: true}, resource.NoUnit{Host: host, Name: "kube-proxy.service"}}
}

// stoppedHandbacks hands back the components that run in neither form. The kubelets come first, because they run the pods.
func stoppedHandbacks(c *cluster.Model) ([]engine.Wave, error) {
	rs, err := c.Handbacks(append([]string{"kubelet"}, adoption.StaticPods()...)...)
	rs = slices.DeleteFunc(rs, func(r resource.Resource) bool { return c.Facts[r.Key()].Active })
	return []engine.Wave{{Resources: rs, NoRevert: true}}, err
}

// handback is one wave with the given gates that returns the named components to kubeadm. If a pod does not
// become healthy, the engine starts its unit again.
func handback(wave engine.Wave, names ...string) func(*cluster.Model) ([]engine.Wave, error) {
	return func(c *cluster.Model) ([]engine.Wave, error) {
		rs, err := c.Handbacks(names...)
		w := wave
		w.Resources, w.Gates = rs, gate.WithPodLogs(w.Gates)
		return []engine.Wave{w}, err
	}
}

// etcdHandbacks takes the only API server along with the only member. While that API server runs without etcd, the
// kubelet's requests hang, which delays the start of the etcd pod.
func etcdHandbacks(c *cluster.Model) ([]engine.Wave, error) {
	names, gates := []string{"etcd"}, gate.EtcdMember
	if len(c.Inventory.Members()) == 1 {
		names = []string{"kube-apiserver", "etcd"}
		gates = func(e *engine.Env, h inventory.Host) []health.Condition {
			return append(gate.EtcdMember(e, h), gate.APIServer(e, h)...)
		}
	}
	return handback(engine.Wave{Before: gate.EtcdCanSpare, Gates: gates}, names...)(c)
}

func kubeadmNodeWaves(c *cluster.Model) ([]engine.Wave, error) {
	rs, err := c.Handbacks("kubelet")
	for _, h := range c.InScope(c.Inventory.Nodes()) {
		if components.ServicesOf(c.Spec.Spec.Network).Proxied {
			rs = append(rs, proxyPod(h.Name)...)
		}
		rs = append(rs, resource.Scheduling{Host: h.Name})
	}
	return []engine.Wave{{Resources: rs, Gates: gate.Kubelet, Restarted: gate.NodeRestarted, DisruptsNodes: true}}, err
}

func uninstallWaves(c *cluster.Model) ([]engine.Wave, error) {
	var rs []resource.Resource
	for _, h := range c.InScope(c.Inventory.Hosts) {
		uninstall := resource.Uninstall{Host: h.Name, KubeletDir: h.KubeletDir()}
		if c.Adoption != nil {
			for _, d := range c.Adoption.Hosts[h.Name].Directories {
				uninstall.Directories = append(uninstall.Directories, d.Path+":"+d.Mode+":"+d.Owner)
			}
		}
		rs = append(rs, uninstall)
	}
	return []engine.Wave{{Resources: rs, Entry: gate.Kubeadm}}, nil
}

func leftoverObjects(c *cluster.Model) ([]engine.Wave, error) {
	return []engine.Wave{{Resources: adoption.LeftoverObjects(components.ServicesOf(c.Spec.Spec.Network).Proxied)}}, nil
}

func leftoverFiles(c *cluster.Model) ([]engine.Wave, error) {
	var rs []resource.Resource
	for _, h := range c.InScope(c.Inventory.Nodes()) {
		rs = append(rs, adoption.LeftoverFiles(c.Node(h))...)
	}
	return []engine.Wave{{Resources: retired(c, resource.Deleted), Entry: gate.ControlPlane}, {Resources: rs, Why: "left from kubeadm"}}, nil
}

func retired(c *cluster.Model, state resource.RetiredState) (rs []resource.Resource) {
	for _, h := range c.InScope(c.Inventory.Nodes()) {
		rs = append(rs, adoption.Retired(c.Node(h), state))
	}
	return rs
}

// unhideWaves lets a component start that an interrupted run has left without a file.
func unhideWaves(c *cluster.Model) ([]engine.Wave, error) {
	return []engine.Wave{{Resources: retired(c, resource.InPlace)}}, nil
}

// hideWaves makes the following phases restart every component.
func hideWaves(c *cluster.Model) ([]engine.Wave, error) {
	unpin, err := pinWaves(c)
	return append(unpin, engine.Wave{Resources: retired(c, resource.Hidden)}), err
}

// unhiding returns a phase whose waves restore the hidden files of all hosts if they fail.
func unhiding(phase engine.Phase) engine.Phase {
	inner := phase.Waves
	phase.Waves = func(c *cluster.Model) ([]engine.Wave, error) {
		waves, err := inner(c)
		restore := retired(c, resource.InPlace)
		for i := range waves {
			waves[i].Rollback = slices.Concat(waves[i].Rollback, restore)
		}
		return waves, err
	}
	return phase
}

// pinWaves pins kubeadm's images while a rollback is possible, and unpins them otherwise.
func pinWaves(c *cluster.Model) ([]engine.Wave, error) {
	var rs []resource.Resource
	for _, h := range c.InScope(c.Inventory.Nodes()) {
		pin := resource.Pin{Host: h.Name}
		if record := c.Adoption.Host(h.Name); c.Reversible() {
			pin.Images = slices.Concat(record.Images, strings.Fields(record.SandboxImage))
		}
		rs = append(rs, pin)
	}
	return []engine.Wave{{Resources: rs}}, nil
}
