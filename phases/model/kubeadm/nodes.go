package kubeadm

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/adoption"
	"clusterctl/components/containerd"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const (
	controlPlaneRole = "node-role.kubernetes.io/control-plane"
	// WorkerRole is a label that clusterctl adds to workers.
	WorkerRole = "node-role.kubernetes.io/worker"
)

var (
	// transientTaint matches the keys of the taints that controllers add and remove.
	transientTaint = regexp.MustCompile(`^node\.((cloudprovider\.)?kubernetes\.io|cilium\.io|cluster\.x-k8s\.io)/|ClusterAutoscaler$`)
	// automaticLabel matches the keys of the labels that kubeadm, the kubelet or Node Feature Discovery sets.
	automaticLabel = regexp.MustCompile(`^((beta\.)?kubernetes\.io/(arch|os|hostname)$|feature\.node\.kubernetes\.io/|node\.kubernetes\.io/exclude-from-external-load-balancers$)`)
)

// profile is what the nodes of a pool have in common.
type profile struct {
	Taints     []spec.Taint
	Kubelet    map[string]any
	StaticPods map[string]string // by file name
	Containerd string            // a drop-in
	Variables  map[string]string // an environment file, by unit
}

type pool struct {
	profile
	hosts []spec.Host
}

// nodes groups the hosts by their settings. The control-plane hosts must form one group.
func (t *translation) nodes() {
	var planes pool
	var workers []*pool
	first := t.cluster.Machines[0]
	for _, m := range t.cluster.Machines {
		p, h := t.node(m)
		if !m.isControlPlane() {
			i := slices.IndexFunc(workers, func(other *pool) bool {
				return m.Err != nil && reflect.DeepEqual(other.Taints, p.Taints) || reflect.DeepEqual(other.profile, p)
			})
			if i < 0 {
				i, workers = len(workers), append(workers, &pool{profile: p})
			}
			workers[i].hosts = append(workers[i].hosts, h)
			continue
		}
		t.checkControlPlaneTaints(m, p.Taints)
		own := maps.Clone(p.StaticPods)
		maps.DeleteFunc(own, func(name, _ string) bool { return t.onAllControlPlanes(m, name) })
		maps.DeleteFunc(p.StaticPods, func(name, _ string) bool { return own[name] != "" })
		h.StaticPods = t.saveStaticPods(path.Join("hosts", m.Node.Name), own)
		if p.Taints = nil; m == first {
			planes.profile = p
		}
		p.Variables = planes.Variables // The comparison reports those that differ.
		planes.hosts = append(planes.hosts, h)
		if m.Err != nil {
			continue
		}
		for _, name := range differences(flatten(planes.profile), flatten(p)) {
			t.block(m, remedy.Do("give all control-plane hosts the same kubelet settings and containerd settings"), "this host and %s differ in %s", first.Node.Name, name)
		}
	}
	t.out.Kubernetes.KubeletConfig = extractCommon(append([]*pool{&planes}, workers...))
	cp := &t.out.ControlPlane
	slices.SortFunc(planes.hosts, func(a, b spec.Host) int { return strings.Compare(a.Name, b.Name) })
	cp.Hosts, cp.KubeletConfig, cp.Host = planes.hosts, planes.Kubelet, t.hostConfig("control-plane", planes.profile)
	if schedulable := t.schedulable(); t.cluster.APIError == nil && schedulable != (len(workers) == 0) {
		cp.Schedulable = &schedulable
	}
	for i, w := range workers {
		name := "default"
		if i > 0 {
			name = fmt.Sprintf("pool-%d", i+1)
		}
		labels := extractLabels(w.hosts)
		t.out.Workers = append(t.out.Workers, spec.WorkerPool{Name: name, Hosts: w.hosts, Labels: labels, Taints: w.Taints, KubeletConfig: w.Kubelet, Host: t.hostConfig(name, w.profile)})
	}
	if t.externalCloud {
		t.warn(nil, remedy.Do("add the controller to spec.addons, and name it in spec.provider.ssh.cloudController.addon"), "the kubelets use an external cloud controller manager, which the spec must name")
	}
}

// schedulable reports whether any control-plane node lacks the taint that keeps workloads away.
func (t *translation) schedulable() bool {
	return slices.ContainsFunc(t.controlPlanes(), func(m *Machine) bool {
		return !slices.ContainsFunc(m.Node.Spec.Taints, func(taint corev1.Taint) bool {
			return taint.Key == controlPlaneRole && taint.Effect == corev1.TaintEffectNoSchedule && taint.Value == ""
		})
	})
}

// checkControlPlaneTaints reports the taints that the spec cannot express.
func (t *translation) checkControlPlaneTaints(m *Machine, taints []spec.Taint) {
	var names []string
	for _, taint := range taints {
		if taint != (spec.Taint{Key: controlPlaneRole, Effect: string(corev1.TaintEffectNoSchedule)}) || t.schedulable() {
			names = append(names, taint.Key+":"+taint.Effect)
		}
	}
	if len(names) > 0 {
		t.warn(m, remedy.Do("add the taints again after you replace the host"), "the node keeps taints that the spec does not have, so a replacement would lack them: %s", strings.Join(names, ", "))
	}
}

// node translates one host. The settings that the spec has only once must agree with those of the first host.
func (t *translation) node(m *Machine) (p profile, h spec.Host) {
	h = m.specHost(t.out.Network.IsDualStack())
	for _, taint := range m.Node.Spec.Taints {
		if !transientTaint.MatchString(taint.Key) {
			p.Taints = append(p.Taints, spec.Taint{Key: taint.Key, Value: taint.Value, Effect: string(taint.Effect)})
		}
	}
	slices.SortFunc(p.Taints, func(a, b spec.Taint) int { return strings.Compare(a.Key+a.Effect, b.Key+b.Effect) })
	if _, ok := m.Node.Labels[WorkerRole]; ok {
		t.Import.Record.WorkerRole = append(t.Import.Record.WorkerRole, m.Node.Name)
	}
	if m.Err != nil {
		return p, h
	}
	config, args, labels := t.kubelet(m)
	p.Kubelet, p.StaticPods, h.Labels = config, t.staticPods(m), m.ownLabels(labels)
	t.checkOtherLabels(m, h.Labels)
	p.Containerd, p.Variables, h.KubeletDir = t.containerd(m), m.environments(), m.customKubeletDir()
	first := t.cluster.Machines[0]
	if m == first {
		t.out.Kubernetes.KubeletArgs, t.out.Registries = args, m.mirrors()
	}
	for _, name := range differences(t.out.Kubernetes.KubeletArgs, args) {
		t.block(m, remedy.Do("move the setting from the flag into the kubelet's configuration file, which may differ between pools"), "the kubelet's --%s differs from that on %s", name, first.Node.Name)
	}
	if m.runs("firewalld") {
		t.out.Host.Firewalld = "ignore"
	}
	if m.Facts.UFW {
		t.out.Host.UFW = "ignore"
	}
	if m.Facts.SELinuxTools {
		t.out.Host.SELinux = "ignore"
	}
	return p, h
}

// role returns the key of the role label that clusterctl sets on the node.
func (m *Machine) role() string {
	if m.isControlPlane() {
		return controlPlaneRole
	}
	return WorkerRole
}

// ownLabels returns the labels that were set with kubectl or --node-labels. Controllers maintain the others.
func (m *Machine) ownLabels(flag string) map[string]string {
	n := m.Node
	labels := maps.Clone(n.Labels)
	maps.DeleteFunc(labels, func(key, value string) bool {
		if key == m.role() { // clusterctl sets this label, so only the spec can keep its value.
			return value == ""
		}
		byUser := strings.Contains(","+flag, ","+key+"=") || slices.ContainsFunc(n.ManagedFields, func(f metav1.ManagedFieldsEntry) bool {
			return strings.HasPrefix(f.Manager, "kubectl") && f.FieldsV1 != nil && bytes.Contains(f.FieldsV1.GetRawBytes(), []byte(`"f:`+key+`"`))
		})
		return !byUser
	})
	return labels
}

// checkOtherLabels reports the labels that the spec omits, because a controller may maintain them.
func (t *translation) checkOtherLabels(m *Machine, carried map[string]string) {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(m.Node.Labels)), func(key string) bool {
		_, inSpec := carried[key]
		return inSpec || key == m.role() || automaticLabel.MatchString(key)
	})
	if len(keys) > 0 {
		t.warn(m, remedy.Do("unless a controller maintains them, add them to the labels of the pool or host"),
			"the node keeps labels that the spec does not have, so new hosts will lack them: %s", strings.Join(keys, ", "))
	}
}

// extractLabels removes the labels that all hosts have in common, and returns them.
func extractLabels(hosts []spec.Host) map[string]string {
	common := maps.Clone(hosts[0].Labels)
	for _, h := range hosts {
		maps.DeleteFunc(common, func(key, value string) bool { own, ok := h.Labels[key]; return !ok || own != value })
	}
	for _, h := range hosts {
		maps.DeleteFunc(h.Labels, func(key, _ string) bool { _, ok := common[key]; return ok })
	}
	return common
}

// extractCommon removes the kubelet fields that all pools have in common, and returns them.
func extractCommon(pools []*pool) map[string]any {
	common := maps.Clone(pools[0].Kubelet)
	for _, p := range pools {
		maps.DeleteFunc(common, func(name string, value any) bool {
			return p.Kubelet != nil && !reflect.DeepEqual(p.Kubelet[name], value)
		})
	}
	for _, p := range pools {
		maps.DeleteFunc(p.Kubelet, func(name string, _ any) bool { _, ok := common[name]; return ok })
	}
	return common
}

// ownStaticPods returns the paths of the manifests that kubeadm did not generate.
func (m *Machine) ownStaticPods() (paths []string) {
	for _, name := range slices.Sorted(maps.Keys(m.Files)) {
		if path.Dir(name) == adoption.ManifestDir && name != adoption.Manifest(strings.TrimSuffix(path.Base(name), ".yaml")) && len(m.Files[name]) > 0 {
			paths = append(paths, name)
		}
	}
	return paths
}

func (t *translation) staticPods(m *Machine) map[string]string {
	out := map[string]string{}
	if files := m.ownStaticPods(); len(files) > 0 && m.staticPodPath() == "" {
		t.block(m, remedy.Do("move these files to another directory"), "the kubelet has no staticPodPath, so the adoption would start pods that do not run now: %s", strings.Join(files, ", "))
		return out
	}
	for _, file := range m.ownStaticPods() {
		copied := slices.ContainsFunc(adoption.StaticPods(), func(name string) bool { return bytes.Contains(m.Files[file], []byte("component: "+name+"\n")) })
		name, listable := staticPodName(file)
		if _, twice := out[name]; copied || twice || !listable {
			t.block(m, remedy.Do("move the file out of that directory").Then("if it is a static pod of your own, give it the extension .yaml"),
				"the kubelet runs %s, which looks like a backup copy", file)
			continue
		}
		out[name] = string(m.Files[file])
	}
	return out
}

// onAllControlPlanes reports whether every control-plane host has the same static pod as m.
func (t *translation) onAllControlPlanes(m *Machine, name string) bool {
	key := "static-pod " + name
	return !slices.ContainsFunc(t.controlPlanes(), func(other *Machine) bool { return other.runningStaticPods()[key] != m.runningStaticPods()[key] })
}

func (t *translation) saveStaticPods(dir string, pods map[string]string) (out []spec.Fragment) {
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		source := t.save(path.Join(dir, name+".yaml"), []byte(pods[name]))
		out = append(out, spec.Fragment{Name: name, FileContent: spec.FileContent{Source: source}})
	}
	return out
}

func (t *translation) hostConfig(pool string, p profile) (out spec.HostConfig) {
	out.StaticPods = t.saveStaticPods(pool, p.StaticPods)
	for _, unit := range slices.Sorted(maps.Keys(p.Variables)) {
		t.carryEnvironment(&out, pool, unit, p.Variables[unit])
	}
	if p.Containerd != "" {
		source := t.save(path.Join(pool, "containerd.toml"), []byte(p.Containerd))
		out.ContainerdDropIns = []spec.Fragment{{Name: containerd.ImportedDropIn, FileContent: spec.FileContent{Source: source}}}
	}
	return out
}
