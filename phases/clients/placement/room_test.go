package placement

import (
	"cmp"
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
)

func TestRoomPlacesPodsAsTheSchedulerWould(t *testing.T) {
	cpu := func(n string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(n), corev1.ResourcePods: resource.MustParse("10")}
	}
	node := func(name string) *corev1.Node {
		return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}}, Status: corev1.NodeStatus{Allocatable: cpu("4")}}
	}
	pod := func(name, on, cores string) *corev1.Pod {
		requests := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cores)}
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{"app": name}},
			Spec: corev1.PodSpec{NodeName: on, Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{Requests: requests}}}}}
	}
	nearC := []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "c"}}}}
	for name, tt := range map[string]struct {
		drained []string
		edit    func(a *corev1.Pod, nodes *[]*corev1.Node)
		want    map[string]Shortage
	}{
		"one node at a time":   {drained: []string{"w1"}},
		"two at the same time": {drained: []string{"w1", "w2"}, want: map[string]Shortage{"a": NoCapacity}},
		"a host on standby":    {drained: []string{"w1", "w2"}, edit: func(_ *corev1.Pod, nodes *[]*corev1.Node) { *nodes = append(*nodes, &corev1.Node{}) }},
		"a node selector": {drained: []string{"w1"}, edit: func(a *corev1.Pod, _ *[]*corev1.Node) {
			a.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "w1"}
		}, want: map[string]Shortage{"a": NoNode}},
		"a taint on the free node": {drained: []string{"w1"}, want: map[string]Shortage{"a": NoCapacity}, edit: func(_ *corev1.Pod, nodes *[]*corev1.Node) {
			(*nodes)[2].Spec.Taints = []corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoSchedule}}
		}},
		"anti-affinity": {drained: []string{"w1"}, want: map[string]Shortage{"a": NoCapacity}, edit: func(a *corev1.Pod, _ *[]*corev1.Node) {
			a.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: nearC}}
		}},
		"affinity to a full node": {drained: []string{"w1"}, want: map[string]Shortage{"a": NoCapacity}, edit: func(a *corev1.Pod, nodes *[]*corev1.Node) {
			a.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: nearC}}
			(*nodes)[1].Status.Allocatable, (*nodes)[2].Status.Allocatable = cpu("16"), cpu("2")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			a, nodes := pod("a", "w1", "2"), []*corev1.Node{node("w1"), node("w2"), node("w3")}
			if tt.edit != nil {
				tt.edit(a, &nodes)
			}
			room, err := Read(t.Context(), fake.NewClientset(a, pod("b", "w2", "3"), pod("c", "w3", "1")), Nodes{Open: nodes}, nil)
			if err != nil {
				t.Fatal(err)
			}
			got := map[string]Shortage{}
			room.Place(tt.drained, func(*corev1.Pod) bool { return true }, func(p *corev1.Pod, why Shortage) { got[p.Name] = why })
			if !maps.Equal(got, tt.want) {
				t.Errorf("shortages %v, want %v", got, tt.want)
			}
		})
	}
}

func TestRoomTellsAnOutageFromAPodThatCannotStartAgain(t *testing.T) {
	quota := func(name corev1.ResourceName, hard, used string) *corev1.ResourceQuota {
		return &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "quota"}, Status: corev1.ResourceQuotaStatus{
			Hard: corev1.ResourceList{name: resource.MustParse(hard)}, Used: corev1.ResourceList{name: resource.MustParse(used)}}}
	}
	scoped := quota("pods", "1", "2")
	scoped.Spec.Scopes = []corev1.ResourceQuotaScope{corev1.ResourceQuotaScopeTerminating}
	apart := func(p *corev1.Pod, _ []*corev1.Node) {
		p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{
			{TopologyKey: corev1.LabelTopologyZone, LabelSelector: &metav1.LabelSelector{MatchLabels: p.Labels}}}}}
	}
	local := func(taint string) func(*corev1.Pod, []*corev1.Node) {
		return func(p *corev1.Pod, nodes []*corev1.Node) {
			p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
			nodes[0].Spec.Taints = []corev1.Taint{{Key: taint, Effect: corev1.TaintEffectNoSchedule}}
		}
	}
	for name, tt := range map[string]struct {
		quota         *corev1.ResourceQuota
		edit          func(*corev1.Pod, []*corev1.Node)
		beside, again Shortage
	}{
		"no obstacle":                 {},
		"a quota with room":           {quota: quota("requests.cpu", "2", "1")},
		"a huge quota":                {quota: quota("cpu", "8Ei", "1")},
		"a full quota":                {quota: quota("limits.cpu", "3", "2"), beside: OverQuota},
		"a lowered quota":             {quota: quota("pods", "1", "2"), beside: OverQuota, again: OverQuota},
		"a quota of another resource": {quota: quota("services", "1", "2")},
		"a quota with a scope":        {quota: scoped},
		"anti-affinity in one zone":   {edit: apart, beside: NoNeighbors},
		"a volume on a cordoned node": {edit: local(corev1.TaintNodeUnschedulable), beside: VolumeIsLocal},
		"a volume on a tainted node":  {edit: local("dedicated"), beside: VolumeIsLocal, again: VolumeIsLocal},
	} {
		t.Run(name, func(t *testing.T) {
			var nodes []*corev1.Node
			for _, name := range []string{"w1", "w2"} {
				nodes = append(nodes, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name, corev1.LabelTopologyZone: "a"}}})
			}
			pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "app", Labels: map[string]string{"app": "app"}},
				Spec: corev1.PodSpec{NodeName: "w1", Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{
					Requests: corev1.ResourceList{"cpu": resource.MustParse("1")}, Limits: corev1.ResourceList{"cpu": resource.MustParse("2")}}}}}}
			if tt.edit != nil {
				tt.edit(pod, nodes)
			}
			onFirst := []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: "In", Values: []string{"w1"}}}}}
			api := fake.NewClientset(pod, cmp.Or(tt.quota, &corev1.ResourceQuota{}),
				&corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "data"}, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "data"}},
				&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "data"},
					Spec: corev1.PersistentVolumeSpec{NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: onFirst}}}})
			room, err := Read(t.Context(), api, Nodes{Before: nodes, After: nodes, Open: nodes}, nil)
			if err != nil {
				t.Fatal(err)
			}
			if beside, again := room.Beside(pod), room.StartsAgain(pod); beside != tt.beside || again != tt.again {
				t.Errorf("beside %v, again %v; want %v and %v", beside, again, tt.beside, tt.again)
			}
		})
	}
}
