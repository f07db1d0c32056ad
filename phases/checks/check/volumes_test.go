package check

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestVolumeGuardFollowsWhatARunDestroys(t *testing.T) {
	const worker = "worker-9"
	remove := func(in *Input) {
		in.Cluster.Leaving = []cluster.Leaver{{Host: inventory.Host{Name: worker, Role: inventory.Worker}, Away: true}}
	}
	deleteMachine := func(in *Input) {
		remove(in)
		in.Provider = []provision.Change{{Verb: provision.Delete, Kind: "host", Name: worker}}
	}
	replace := func(in *Input) {
		in.Cluster.Replace = cluster.Replacement{Host: worker, CanDeleteMachine: true, Failed: true}
	}
	for name, c := range map[string]struct {
		status cluster.HostStatus
		run    func(*Input)
		blocks bool
	}{
		"machine without sshd is deleted":  {cluster.HostStatus{Condition: cluster.Unknown, NodeReady: true}, deleteMachine, true},
		"machine that is off is deleted":   {cluster.HostStatus{Condition: cluster.Unknown}, deleteMachine, true},
		"standby host is removed":          {cluster.HostStatus{Condition: cluster.Standby}, remove, true},
		"SSH host without sshd is removed": {cluster.HostStatus{Condition: cluster.Unknown, NodeReady: true}, remove, true},
		"SSH host that is off is removed":  {cluster.HostStatus{Condition: cluster.Unknown}, remove, false},
		"unreachable machine is replaced":  {cluster.HostStatus{Condition: cluster.NotCreated}, replace, true},
		"deleted machine is replaced":      {cluster.HostStatus{Condition: cluster.NotCreated}, func(in *Input) { replace(in); in.Cluster.Replace.Gone = true }, false},
	} {
		in := Input{Env: withPolicy(spec.Network{})}
		in.Cluster.Hosts = map[string]cluster.HostStatus{worker: c.status}
		c.run(&in)
		if fates := abandonedDisks(in); len(fates) != 1 || (fates[worker] != diskDead) != c.blocks {
			t.Errorf("%s: the disks' fates are %v", name, fates)
		}
	}
}

// storage is a volume on worker-1, its claim and the pod that uses it.
type storage struct {
	volume *corev1.PersistentVolume
	claim  *corev1.PersistentVolumeClaim
	pod    *corev1.Pod
}

func affinity(key string, nodes ...string) func(storage) {
	return func(s storage) {
		s.volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{}}
		for _, node := range nodes {
			s.volume.Spec.NodeAffinity.Required.NodeSelectorTerms = append(s.volume.Spec.NodeAffinity.Required.NodeSelectorTerms, corev1.NodeSelectorTerm{
				MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{node}}}})
		}
	}
}

// judged returns the findings for the removal of worker-1.
func judged(t *testing.T, in Input, fate diskFate, edits ...func(storage)) (out []finding.Finding) {
	t.Helper()
	s := storage{
		&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "pvc-1"}, Spec: corev1.PersistentVolumeSpec{
			ClaimRef: &corev1.ObjectReference{Namespace: "shop", Name: "data", UID: "1"}, PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimDelete}},
		&corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "data", UID: "1"}},
		&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0"}, Spec: corev1.PodSpec{NodeName: "worker-1", Volumes: []corev1.Volume{{
			VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}}},
	}
	affinity(corev1.LabelHostname, "worker-1")(s)
	for _, edit := range edits {
		edit(s)
	}
	volumes, err := volumesOn(t.Context(), fake.NewClientset(s.volume, s.claim, s.pod), []string{"worker-1"})
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range volumes {
		out = append(out, judgeVolume(in, v, fate)...)
	}
	return out
}

func removalInput() Input {
	in := Input{Env: withPolicy(spec.Network{})}
	in.Cluster.Spec.Path, in.Cluster.Inventory.Hosts = "dev.yaml", nil
	return in
}

func TestNoMachineIsDeletedWithTheDataOfAVolume(t *testing.T) {
	type edits = []func(storage)
	retain := func(s storage) { s.volume.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain }
	released := func(s storage) { s.claim.Name = "other" }
	deleted := func(s storage) { s.claim.DeletionTimestamp = new(metav1.Now()) }
	unbound := func(s storage) { s.volume.Spec.ClaimRef = nil }
	hostPath := func(s storage) {
		s.volume.Spec.NodeAffinity, s.volume.Spec.HostPath = nil, &corev1.HostPathVolumeSource{Path: "/srv"}
	}
	podOn := func(node string) func(storage) { return func(s storage) { s.pod.Spec.NodeName = node } }
	for name, c := range map[string]struct {
		edits          edits
		machine, onSSH bool // whether the volume blocks the deletion of a machine, and the removal of an SSH host
	}{
		"bound":                         {nil, true, true},
		"a driver's own disk":           {edits{affinity("topology.topolvm.io/node", "worker-1")}, true, true},
		"on another host":               {edits{affinity(corev1.LabelHostname, "worker-2")}, false, false},
		"copied to another host":        {edits{affinity("linbit.com/hostname", "worker-1", "worker-2")}, false, false},
		"in a zone":                     {edits{affinity(corev1.LabelTopologyZone, "a")}, false, false},
		"on the network":                {edits{func(s storage) { s.volume.Spec.NodeAffinity = nil }}, false, false},
		"released with Delete":          {edits{released}, false, false},
		"released with Retain":          {edits{released, retain}, true, false},
		"claim being deleted":           {edits{deleted}, false, false},
		"retained claim being deleted":  {edits{deleted, retain}, true, false},
		"released, claim's name reused": {edits{retain, func(s storage) { s.claim.UID = "2" }}, true, false},
		"available with Delete":         {edits{unbound}, false, false},
		"available with Retain":         {edits{unbound, retain}, true, false},
		"hostPath in use here":          {edits{hostPath}, true, true},
		"hostPath in use elsewhere":     {edits{hostPath, podOn("worker-2")}, false, false},
		"hostPath without a pod":        {edits{hostPath, podOn("")}, true, false},
		"hostPath, released":            {edits{hostPath, released, retain}, true, false},
		"hostPath, never bound":         {edits{hostPath, unbound, retain}, false, false},
		"hostPath of another host":      {edits{hostPath, podOn(""), affinity(corev1.LabelHostname, "worker-2")}, false, false},
		"a pod's scratch space": {edits{func(s storage) {
			s.claim.OwnerReferences = []metav1.OwnerReference{{Kind: "Pod", Name: "db-0", Controller: new(true)}}
		}}, false, false},
	} {
		for fate, want := range map[diskFate]bool{diskDeleted: c.machine, diskKept: c.onSSH, diskDead: false, diskSpared: false} {
			if found := judged(t, removalInput(), fate, c.edits...); (finding.Verdict(found) != nil) != want {
				t.Errorf("%s, fate %d: findings %v", name, fate, found)
			}
		}
	}
}

func TestOnlyTheHostsNameConsentsToTheLossOfAVolume(t *testing.T) {
	const (
		lost    = "worker-1: local-volumes: the data of PVC shop/data exists only on this host and would be lost; pods that use it: db-0; "
		discard = "delete the PVC: clusterctl kubectl dev.yaml -- delete pvc data -n shop --wait=false"
	)
	in := removalInput()
	for fate, want := range map[diskFate]string{
		diskDeleted: lost + "back up the data and " + discard + "; to accept the data loss instead, add worker-1 to spec.allowRemove, or run: clusterctl up dev.yaml --allow-remove worker-1",
		diskDead:    lost + "to keep the data, repair the machine instead; otherwise " + discard + "; then delete the pods that use the PVC, so that they are recreated",
	} {
		if found := judged(t, in, fate); len(found) != 1 || found[0].String() != want {
			t.Errorf("findings %v, want %s", found, want)
		}
	}
	retained := judged(t, in, diskDeleted, func(s storage) { s.volume.Spec.ClaimRef, s.volume.Spec.PersistentVolumeReclaimPolicy = nil, "Retain" })
	if len(retained) != 1 || !strings.Contains(retained[0].Text(), "delete the volume: clusterctl kubectl dev.yaml -- delete pv pvc-1") {
		t.Errorf("for a retained volume: %v", retained)
	}
	ignored := []string{localVolumesCheck}
	if finding.Verdict(finding.Ignore(judged(t, in, diskDeleted), ignored)) == nil {
		t.Error("ignorePreflight allows the deletion of a machine with a volume")
	}
	if err := finding.Verdict(finding.Ignore(judged(t, in, diskKept), ignored)); err != nil {
		t.Errorf("an SSH host keeps its disk, but ignorePreflight does not allow its removal: %v", err)
	}
	for _, names := range []*[]string{&in.AllowRemove, &in.Cluster.Spec.Spec.AllowRemove} {
		for host, blocks := range map[string]bool{"worker-1": false, "worker-2": true} {
			*names = []string{host}
			if found := judged(t, in, diskDeleted); len(found) != 1 || found[0].Blocks() != blocks {
				t.Errorf("with consent for %s: %v", host, found)
			}
		}
		*names = nil
	}
}
