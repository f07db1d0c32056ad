package check

import (
	"strings"
	"testing"
	"testing/synctest"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/components/addon"
	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// withPolicy is a cluster of one control plane, whose API has a policy.
func withPolicy(network spec.Network) *engine.Env {
	policy := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "deny"}}
	c := &cluster.Model{Desired: cluster.Desired{
		Spec:      &spec.Cluster{Path: "dev.yaml", Spec: spec.Spec{Network: network}},
		Inventory: inventory.Inventory{Hosts: []inventory.Host{{Name: "cp-1", Role: inventory.ControlPlane}}},
	}}
	return &engine.Env{Clients: &access.Clients{Cluster: c, Kube: &kube.Client{Interface: fake.NewClientset(policy)}}}
}

// TestPoliciesBeginAndCeaseToBlockWhenSomebodySaysSo: in a cluster that runs traffic may count on either.
func TestPoliciesBeginAndCeaseToBlockWhenSomebodySaysSo(t *testing.T) {
	runs := resource.Facts{{Host: "cp-1", Kind: resource.KindUnit, Name: "kube-apiserver.service"}: {Exists: true, Active: true}}
	const begin, cease = "to start enforcing them, set spec.network.networkPolicies: enforce; to keep the current behavior, set spec.network.networkPolicies: ignore",
		"to keep enforcing them, set spec.network.networkPolicies: enforce; to allow all traffic, set spec.network.networkPolicies: ignore"
	for name, c := range map[string]struct {
		network  spec.Network
		enforced bool
		facts    resource.Facts
		remedy   string
	}{
		"nothing is said":               {spec.Network{CNI: "flannel", KubeProxy: "nftables"}, false, runs, begin},
		"it is said":                    {spec.Network{CNI: "flannel", KubeProxy: "nftables", NetworkPolicies: "enforce"}, false, runs, ""},
		"they stay as they are":         {spec.Network{CNI: "flannel", KubeProxy: "nftables", NetworkPolicies: "ignore"}, false, runs, ""},
		"services without nft":          {spec.Network{CNI: "flannel", KubeProxy: "iptables"}, false, runs, begin},
		"the default is pending":        {spec.Network{CNI: "flannel", KubeProxy: "iptables", EnforcementPending: true}, false, runs, ""},
		"another mode keeps them":       {spec.Network{CNI: "flannel", KubeProxy: "ipvs"}, true, runs, ""},
		"they block already":            {spec.Network{CNI: "flannel", KubeProxy: "nftables"}, true, runs, ""},
		"the cluster is founded":        {spec.Network{CNI: "flannel", KubeProxy: "nftables"}, false, resource.Facts{}, ""},
		"services without nft any more": {spec.Network{CNI: "flannel", KubeProxy: "ipvs", EnforcementPending: true}, true, runs, cease},
		"they are to block still":       {spec.Network{CNI: "flannel", KubeProxy: "ipvs", NetworkPolicies: "enforce"}, true, runs, ""},
		"they are to block no more":     {spec.Network{CNI: "flannel", KubeProxy: "nftables", NetworkPolicies: "ignore"}, true, runs, ""},
	} {
		e := withPolicy(c.network)
		e.Cluster.Live.EnforcesPolicies = c.enforced
		found := TurnedPolicies(t.Context(), e, c.facts)
		if len(found) == 0 && c.remedy == "" {
			continue
		}
		if len(found) != 1 || !strings.Contains(found[0].Message, "shop/deny") || found[0].Remedy.String() != c.remedy {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

// TestPodsThatWouldLoseTheirTokenAreNamed by what gives their account rights.
func TestPodsThatWouldLoseTheirTokenAreNamed(t *testing.T) {
	e := withPolicy(spec.Network{})
	accounts, err := cluster.DefaultAccounts(e.Cluster)
	if err != nil {
		t.Fatal(err)
	}
	asks := &rbacv1.RoleBinding{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "ask"}, Subjects: []rbacv1.Subject{{Kind: "ServiceAccount", Namespace: "default", Name: "default"}}}
	e.Kube = &kube.Client{Interface: fake.NewClientset(asks)}
	for digest, loses := range map[string]bool{"with a token": true, accounts[0].Digest(): false} {
		found := NewlyTokenless(t.Context(), e, resource.Facts{accounts[0].Key(): {Exists: true, Digest: digest}})
		if len(found) > 0 != loses || loses && (!strings.Contains(found[0].Message, "RoleBinding shop/ask") ||
			!strings.Contains(found[0].Remedy.String(), "give these pods a dedicated service account, or set automountServiceAccountToken to true")) {
			t.Errorf("the account is %s: %v", digest, found)
		}
	}
}

func TestPoliciesThatNobodyEnforcesAreNamed(t *testing.T) {
	found, err := judgePolicies(t.Context(), withPolicy(spec.Network{CNI: "flannel", KubeProxy: "nftables", NetworkPolicies: "ignore"}))
	if err != nil || len(found) != 1 || !strings.Contains(found[0].Remedy.String(), "set spec.network.networkPolicies: enforce, or install a policy controller") {
		t.Errorf("%v, error %v", found, err)
	}
}

// TestServicesWithExternalIPsAreNamed: they work until somebody makes them again.
func TestServicesWithExternalIPsAreNamed(t *testing.T) {
	e := withPolicy(spec.Network{})
	web := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}, Spec: corev1.ServiceSpec{ExternalIPs: []string{"192.0.2.7"}}}
	e.Kube = &kube.Client{Interface: fake.NewClientset(web)}
	found, err := judgeExternalIPs(t.Context(), e)
	if err != nil || len(found) != 1 || !strings.Contains(found[0].Message, "shop/web") || !strings.Contains(found[0].Remedy.String(),
		"use a load balancer or an Ingress instead; to allow new external IPs, set spec.kubernetes.apiServerArgs: {disable-admission-plugins: DenyServiceExternalIPs}") {
		t.Errorf("%v, error %v", found, err)
	}
	e.Cluster.Spec.Spec.Kubernetes.APIServerArgs = map[string]string{"disable-admission-plugins": "DenyServiceExternalIPs"}
	if found, err := judgeExternalIPs(t.Context(), e); err != nil || len(found) > 0 {
		t.Errorf("where they are allowed: %v, error %v", found, err)
	}
}

// TestVolumesOfNodesThatAreGoneAreNamed, with what helps: a driver that is there may do it still (case 71).
func TestVolumesOfNodesThatAreGoneAreNamed(t *testing.T) {
	volume := &storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: "csi-1"}, Spec: storagev1.VolumeAttachmentSpec{Attacher: "x.csi", NodeName: "w-1"}}
	asks := "check the driver's status: clusterctl kubectl dev.yaml -- describe volumeattachment csi-1"
	for name, c := range map[string]struct {
		there  runtime.Object
		advice string
	}{
		"no driver":            {&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w-2"}}, "if the CSI driver was permanently removed, delete the VolumeAttachment manually: clusterctl kubectl dev.yaml -- patch "},
		"a driver":             {&storagev1.CSIDriver{ObjectMeta: metav1.ObjectMeta{Name: "x.csi"}}, asks},
		"a driver on one node": {&storagev1.CSINode{Spec: storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{{Name: "x.csi"}}}}, asks},
		"the node is there":    {&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w-1"}}, ""},
	} {
		e := withPolicy(spec.Network{})
		e.Kube = &kube.Client{Interface: fake.NewClientset(volume, c.there)}
		found, err := judgeAttachments(t.Context(), e)
		if err != nil || (len(found) == 1) != (c.advice != "") || len(found) == 1 && !strings.HasPrefix(found[0].Remedy.String(), c.advice) {
			t.Errorf("%s: %+v, error %v", name, found, err)
		}
	}
}

func TestAShopThatIsOutOfOrderIsNamed(t *testing.T) {
	e := withPolicy(spec.Network{CNI: "flannel"})
	shop, err := resource.ManifestOf(map[string]any{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": map[string]any{"name": "web", "namespace": "shop"}})
	if err != nil {
		t.Fatal(err)
	}
	e.Cluster.Addons = []addon.Addon{{Title: "shop", Objects: []resource.Resource{shop}, Own: true}}
	found := JudgeAddons(t.Context(), e)
	if len(found) != 1 || !strings.Contains(found[0].Message, "add-on shop") || !strings.Contains(found[0].Remedy.String(), "find out why: clusterctl doctor dev.yaml --for deployment/shop/web") {
		t.Errorf("%v", found)
	}
}

// TestAChangedShopIsWaitedForUntilItWorks, also by a run that changes nothing: what one that was cut off has applied is its matter.
func TestAChangedShopIsWaitedForUntilItWorks(t *testing.T) {
	e := withPolicy(spec.Network{CNI: "flannel"})
	job, err := resource.ManifestOf(map[string]any{"apiVersion": "batch/v1", "kind": "Job", "metadata": map[string]any{"name": "load", "namespace": "shop"}})
	if err != nil {
		t.Fatal(err)
	}
	e.Cluster.Addons = []addon.Addon{{Title: "shop", Objects: []resource.Resource{job}, Own: true}}
	state := func(kind batchv1.JobConditionType) *batchv1.Job {
		return &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Name: "load", Namespace: "shop"},
			Status: batchv1.JobStatus{Conditions: []batchv1.JobCondition{{Type: kind, Status: corev1.ConditionTrue, Reason: "x"}}}}
	}
	synctest.Test(t, func(t *testing.T) {
		e.Kube = &kube.Client{Interface: fake.NewClientset(state(batchv1.JobFailed))}
		if err := gate.Settle(t.Context(), e, event.Discard); err != nil {
			t.Errorf("it was not changed since it worked: %v", err)
		}
		list := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "clusterctl-objects", Namespace: "kube-system", Annotations: map[string]string{"changed.clusterctl/1": "shop"}}}
		e.Kube = &kube.Client{Interface: fake.NewClientset(state(batchv1.JobFailed), list)}
		if err := gate.Settle(t.Context(), e, event.Discard); err == nil || !strings.Contains(err.Error(), "job shop/load has failed") ||
			!strings.Contains(err.Error(), "; read the Job's log: clusterctl kubectl ") {
			t.Errorf("error %v", err)
		}
		e.Kube = &kube.Client{Interface: fake.NewClientset(state(batchv1.JobComplete), list)}
		if err := gate.Settle(t.Context(), e, event.Discard); err != nil {
			t.Error(err)
		}
	})
}

// TestARoleThatDoesNotExistIsSaid, and one that does is not.
func TestARoleThatDoesNotExistIsSaid(t *testing.T) {
	e := withPolicy(spec.Network{})
	e.Cluster.Spec.Spec.Access = []spec.Access{{Role: "view"}, {Role: "veiw"}}
	e.Kube = &kube.Client{Interface: fake.NewClientset(&rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "view"}})}
	got := JudgeRoles(t.Context(), e)
	if len(got) != 1 || got[0].Message != "spec.access references the role veiw, which does not exist" || got[0].Remedy.String() != "list the available roles: clusterctl kubectl dev.yaml -- get clusterroles" {
		t.Errorf("findings %+v", got)
	}
}

// TestPodsThatTheAPIWouldNotTakeAgainAreNamed, and stop a run that drains their nodes.
func TestPodsThatTheAPIWouldNotTakeAgainAreNamed(t *testing.T) {
	const path = "clusterctl kubectl dev.yaml -- label namespace shop pod-security.kubernetes.io/enforce="
	stricter := plan.Step{Key: resource.Key{Host: "cp-1", Kind: resource.KindFile, Name: kubernetes.AdmissionPath}, Verb: plan.Update}
	drains := plan.Step{Key: resource.Key{Host: "w-1"}, Verb: plan.Drain}
	restarts := plan.Step{Key: resource.Key{Host: "w-1", Kind: resource.KindUnit, Name: "kubelet.service"}, Verb: plan.Restart, Want: resource.Unit{Host: "w-1", Name: "kubelet.service"}}
	for name, c := range map[string]struct {
		level, namespace, owner string
		hostNetwork             bool
		steps                   []plan.Step
		severity                finding.Severity
		remedy                  string
	}{
		"the level is raised":          {"restricted", "shop", "ReplicaSet", false, []plan.Step{stricter}, finding.SeverityWarning, path + "baseline"},
		"and nodes are drained":        {"restricted", "shop", "ReplicaSet", false, []plan.Step{stricter, drains, restarts}, finding.SeverityError, path + "baseline"},
		"it was raised before":         {"baseline", "shop", "ReplicaSet", true, []plan.Step{drains, restarts}, finding.SeverityError, path + "privileged"},
		"a control plane is drained":   {"baseline", "shop", "ReplicaSet", true, []plan.Step{{Key: resource.Key{Host: "cp-1"}, Verb: plan.Drain}, restarts}, finding.SeverityError, path + "privileged"},
		"a drain does not end the pod": {"baseline", "shop", "DaemonSet", true, []plan.Step{drains, restarts}, finding.SeverityWarning, path + "privileged"},
		"the pod complies":             {"baseline", "shop", "ReplicaSet", false, []plan.Step{stricter, drains, restarts}, "", ""},
		"its namespace has a level":    {"restricted", "own", "ReplicaSet", true, []plan.Step{stricter, drains, restarts}, "", ""},
		"nobody makes it again":        {"restricted", "shop", "", true, []plan.Step{stricter}, "", ""},
		"nothing changes":              {"restricted", "shop", "ReplicaSet", true, nil, "", ""},
	} {
		e := withPolicy(spec.Network{})
		e.Cluster.Spec.Spec.Kubernetes.PodSecurity, e.Cluster.Spec.Spec.ControlPlane.Schedulable = c.level, new(false)
		e.Cluster.Inventory.Hosts = []inventory.Host{{Name: "cp-1", Role: inventory.ControlPlane}, {Name: "w-1", Role: inventory.Worker}, {Name: "w-2", Role: inventory.Worker}}
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: "web"}, Spec: corev1.PodSpec{HostNetwork: c.hostNetwork, Containers: []corev1.Container{{Name: "web"}}}}
		if c.owner != "" {
			pod.OwnerReferences = []metav1.OwnerReference{{Kind: c.owner, Controller: new(true)}}
		}
		e.Kube = &kube.Client{Interface: fake.NewClientset(pod, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}},
			&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "own", Labels: map[string]string{"pod-security.kubernetes.io/enforce": "privileged"}}})}
		batch := plan.Batch{Hosts: []string{"w-1"}, Steps: map[string][]plan.Step{"w-1": c.steps}}
		found := Irreplaceable(t.Context(), e, []engine.Planned{{Waves: []engine.PlannedWave{{Batches: []plan.Batch{batch}}}}})
		if c.severity == "" && len(found) == 0 {
			continue
		}
		if len(found) != 1 || found[0].Severity != c.severity || !strings.Contains(found[0].Message, "shop/web: ") ||
			found[0].Remedy.String() != "make the pods compliant, or relax the Pod Security level of their namespaces: "+c.remedy {
			t.Errorf("%s: %+v", name, found)
		}
	}
}
