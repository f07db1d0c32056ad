package world

import (
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

const nodeGrace = 50 * time.Second

func named(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name}
}

const defaultRoles = `cluster-admin +public-info-viewer +kube-controller-manager +kube-scheduler +volume-scheduler +node-proxier
<generic-garbage-collector <persistent-volume-binder <root-ca-cert-publisher <attachdetach> <cronjob> <daemon-set> <deployment>
<disruption> <endpointslice> <job> <namespace> <node> <replicaset> <service-account> <statefulset>`

func (db *database) createDefaults() {
	for name := range strings.FieldsSeq(strings.NewReplacer("+", "system:", "<", "system:controller:", ">", "-controller").Replace(defaultRoles)) {
		role := metav1.ObjectMeta{Name: name, Labels: map[string]string{"kubernetes.io/bootstrapping": "rbac-defaults"}}
		db.put("clusterroles", &rbacv1.ClusterRole{ObjectMeta: role})
		db.put("clusterrolebindings", &rbacv1.ClusterRoleBinding{ObjectMeta: role})
	}
	for _, name := range []string{"default", "kube-system", "kube-public", corev1.NamespaceNodeLease} {
		if get[*corev1.Namespace](db, "namespaces", "", name) == nil {
			db.put("namespaces", &corev1.Namespace{ObjectMeta: named("", name)})
		}
	}
}

// client returns a running component and the data that it reaches through the API, or nil.
func (m *machine) client(name string) (*process, *database) {
	if p, server := m.running(name), m.apiServer(); p != nil && server != nil && p.mayUse(server) {
		return p, server.storage
	}
	return nil, nil
}

// control is one round of the kubelets and of the controllers of each cluster.
func (w *World) control() {
	nodes := map[*database]map[string]*machine{}
	for _, m := range w.machines {
		if p, db := m.client(kubelet); p != nil && m.running("containerd.service") != nil {
			if p.report(db); nodes[db] == nil {
				nodes[db] = map[string]*machine{}
			}
			nodes[db][m.name] = m
		}
	}
	for db, machines := range nodes {
		db.runPods(machines)
	}
	w.publishAPIServers()
	managed := map[*database]bool{}
	for _, m := range w.planes {
		if p, db := m.client(manager); p != nil && !managed[db] {
			managed[db] = true
			db.watchNodes()
			db.publishCA(string(p.saw[p.flag("root-ca-file")].bytes()))
			db.runWorkloads()
		}
	}
}

// publishAPIServers keeps the endpoints of the Service "kubernetes" of each cluster current.
func (w *World) publishAPIServers() {
	serving := map[*database][]string{}
	for _, p := range w.all(apiServer) {
		if p.storage != nil {
			serving[p.storage] = append(serving[p.storage], p.address.String())
		}
	}
	for db, addresses := range serving {
		if old := get[*discoveryv1.EndpointSlice](db, "endpointslices", "default", "kubernetes"); old == nil || !slices.Equal(old.Endpoints[0].Addresses, addresses) {
			db.put("endpointslices", &discoveryv1.EndpointSlice{ObjectMeta: named("default", "kubernetes"), Endpoints: []discoveryv1.Endpoint{{Addresses: addresses}}})
		}
	}
}

func nodeReady(n *corev1.Node) bool {
	return n != nil && n.Status.Conditions[0].Status == corev1.ConditionTrue
}

// report registers the Node once, renews its Lease, and updates its status when that has changed.
func (p *process) report(db *database) {
	n, first := get[*corev1.Node](db, "nodes", "", p.name), p.acted.IsZero()
	if n == nil && first {
		n = &corev1.Node{ObjectMeta: named("", p.name), Spec: corev1.NodeSpec{PodCIDR: p.podNet.String() + "/24"}}
		n.Labels = map[string]string{corev1.LabelHostname: p.name, corev1.LabelOSStable: "linux"}
	}
	if n == nil || time.Since(p.acted) < 20*p.Tick {
		return
	}
	p.acted = time.Now()
	db.put("leases", &coordinationv1.Lease{ObjectMeta: named(corev1.NamespaceNodeLease, p.name), Spec: coordinationv1.LeaseSpec{RenewTime: new(metav1.NowMicro())}})
	info := corev1.NodeSystemInfo{BootID: p.bootID, KubeletVersion: p.version()}
	if first || !nodeReady(n) || n.Status.NodeInfo != info {
		// A heartbeat has whole seconds, and must be later than the start even if ticks are short.
		heartbeat := metav1.NewTime(p.since.Add(max(time.Since(p.since), time.Second)))
		n = n.DeepCopy()
		n.Status = corev1.NodeStatus{
			NodeInfo: info, Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: p.flag("node-ip")}},
			Allocatable: corev1.ResourceList{"cpu": resource.MustParse("8"), "memory": resource.MustParse("16Gi"), "pods": resource.MustParse("110")},
			Conditions:  []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: heartbeat, LastTransitionTime: metav1.Now()}},
		}
		db.put("nodes", n)
	}
}

func podReady(p *corev1.Pod) bool {
	return p.DeletionTimestamp == nil && len(p.Status.Conditions) > 0 && p.Status.Conditions[0].Type == corev1.PodReady
}

// runPods starts and stops the pods of the connected kubelets. A container's ID is the boot in which it was started.
func (db *database) runPods(connected map[string]*machine) {
	for _, p := range list(db, "pods", "", func(p *corev1.Pod) bool {
		m := connected[p.Spec.NodeName]
		return m != nil && (!podReady(p) || p.Status.ContainerStatuses[0].ContainerID != m.bootID)
	}) {
		if m := connected[p.Spec.NodeName]; p.DeletionTimestamp != nil {
			if !p.DeletionTimestamp.After(time.Now()) {
				db.remove("pods", p)
			}
		} else if time.Since(p.CreationTimestamp.Time) >= 4*m.Tick && !m.podsFail {
			started := *p
			started.Status = corev1.PodStatus{
				Phase: corev1.PodRunning, PodIP: m.podNet.Next().String(),
				Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()}},
				ContainerStatuses: []corev1.ContainerStatus{{ContainerID: m.bootID, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}}}},
			}
			if db.isHeld(p, LockLabel) {
				if p.Status.Phase == corev1.PodRunning {
					continue
				}
				started.Status.Conditions, started.Status.ContainerStatuses[0].Ready = nil, false
			}
			db.put("pods", &started)
			m.mountCA(db, p)
		}
	}
}

// These labels name something that only one ready pod can hold.
const (
	LockLabel  = "lock"  // another pod runs, but is not ready
	QueueLabel = "queue" // another pod has a scheduling gate
)

func (db *database) isHeld(p *corev1.Pod, label string) bool {
	name := p.Labels[label]
	return name != "" && len(list(db, "pods", p.Namespace, func(other *corev1.Pod) bool {
		return other.Name != p.Name && other.Labels[label] == name && podReady(other)
	})) > 0
}

// watchNodes marks silent nodes, evicts their pods after five minutes, and deletes the pods of deleted Nodes.
func (db *database) watchNodes() {
	for _, n := range list(db, "nodes", "", func(n *corev1.Node) bool {
		lease := get[*coordinationv1.Lease](db, "leases", corev1.NamespaceNodeLease, n.Name)
		return nodeReady(n) && (lease == nil || time.Since(lease.Spec.RenewTime.Time) > nodeGrace)
	}) {
		n = n.DeepCopy()
		n.Status.Conditions[0].Status, n.Status.Conditions[0].LastTransitionTime = corev1.ConditionUnknown, metav1.Now()
		db.put("nodes", n)
	}
	nodes := db.in("nodes", "")
	nodeOf := func(p *corev1.Pod) *corev1.Node {
		n, _ := nodes[p.Spec.NodeName].object.(*corev1.Node)
		return n
	}
	for _, p := range list(db, "pods", "", func(p *corev1.Pod) bool { return p.Spec.NodeName != "" && !nodeReady(nodeOf(p)) }) {
		switch n := nodeOf(p); {
		case n == nil:
			db.remove("pods", p)
		case podReady(p):
			p = p.DeepCopy()
			p.Status.Conditions = nil
			db.put("pods", p)
		case time.Since(n.Status.Conditions[0].LastTransitionTime.Time) > 5*time.Minute:
			db.terminate(p)
		}
	}
}

const (
	caConfigMap = "kube-root-ca.crt"
	podCAs      = "/run/pods/"
)

func (db *database) publishCA(ca string) {
	for namespace := range db.in("namespaces", "") {
		if have := get[*corev1.ConfigMap](db, "configmaps", namespace, caConfigMap); have == nil || have.Data["ca.crt"] != ca && !ptr.Deref(have.Immutable, false) {
			meta := named(namespace, caConfigMap)
			meta.ManagedFields = []metav1.ManagedFieldsEntry{{Time: new(metav1.Now())}}
			db.put("configmaps", &corev1.ConfigMap{ObjectMeta: meta, Data: map[string]string{"ca.crt": ca}})
		}
	}
}

// mountCA records the CAs of a tenant's pod, which reads them only when it starts.
func (m *machine) mountCA(db *database, p *corev1.Pod) {
	if ca := get[*corev1.ConfigMap](db, "configmaps", p.Namespace, caConfigMap); ca != nil && p.Namespace == "default" {
		m.write(podCAs+p.Name, ca.Data["ca.crt"])
	}
}
