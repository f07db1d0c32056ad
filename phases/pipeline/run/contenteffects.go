package run

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	podsecurity "k8s.io/pod-security-admission/api"

	"clusterctl/components/addon"
	"clusterctl/components/etcd"
	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/pipeline/session"
)

// harmless is the kind of a step that needs no further permission.
const harmless session.ImpactKind = ""

// classifier gives a kind to each step that is not known to be harmless.
type classifier struct {
	// routine is set for an upgrade, a change of hosts or a rotation, whose own kinds cover the bundled files and objects.
	routine   bool
	authored  map[resource.Key]bool // the objects that the spec's author has chosen
	restarted map[resource.Key]bool // the files of units that restart
	// backupsBegin has the hosts whose backup timer is not running yet, so that they have no backups to reduce.
	backupsBegin map[string]bool
}

// contentEffects returns the effects that a plan's files and objects may have. impact has the versions and the hosts.
func (r *Run) contentEffects(impact *session.Impact) (out []session.Effect) {
	c := r.Model()
	if impact.NewCluster || r.Intent.Wholesale { // These write everything.
		return nil
	}
	whole := map[string]bool{} // the hosts that are installed or removed as a whole
	for _, h := range slices.Concat(impact.Added, impact.Replaced, impact.Removed) {
		whole[h.Name] = true
	}
	_, resumes := pending.Find(r.Unfinished, pending.StoppedRollout)
	k := newClassifier(c.OurAddons(), r.Planned)
	k.routine = !r.Intent.Primary || len(r.Path.Changes) > 0 || len(whole) > 0 || resumes
	for s := range engine.Each(r.Planned) {
		host := HostOf(s)
		if kind := k.kindOf(s); kind != harmless && !whole[host] && (host == "" || host != r.Intent.Target) {
			out = append(out, session.Effect{Kind: kind, Host: s.Key.Host, Code: "change " + string(s.Key.Kind) + " " + s.Key.Name, What: "change " + s.Want.Title()})
		}
	}
	return out
}

func newClassifier(addons []addon.Addon, planned []engine.Planned) classifier {
	k := classifier{authored: map[resource.Key]bool{}, restarted: map[resource.Key]bool{}, backupsBegin: map[string]bool{}}
	for _, a := range addons {
		for _, o := range a.Objects {
			k.authored[o.Key()] = a.Own || a.Title == addon.AccessTitle
		}
	}
	for s := range engine.Each(planned) {
		if s.Verb == plan.Start && etcd.DecidesBackups(s.Key.Name) {
			k.backupsBegin[s.Key.Host] = true
		}
		if unit, ok := s.Want.(resource.Unit); ok && s.Interrupts() {
			for _, file := range unit.Reads {
				k.restarted[resource.File{Host: unit.Host, Path: file.Path}.Key()] = true
			}
		}
	}
	return k
}

func (k classifier) kindOf(s plan.Step) session.ImpactKind {
	reducesBackups := etcd.DecidesBackups(s.Key.Name) && s.Verb != plan.Create && !k.backupsBegin[s.Key.Host]
	switch _, removes := s.Want.(resource.Ending); {
	case s.Verb == plan.Check: // The impact is incomplete.
		return harmless
	case resource.SettingOf(s.Want) != nil:
		return session.Custom
	case k.authored[s.Key]:
		return authoredKind(s)
	case kubernetes.DecidesAccess(s.Key.Name):
		return session.Access
	case reducesBackups && (removes || !k.routine):
		return session.Deletions
	case k.routine, k.restarted[s.Key], RenewsCertificate(s), hasOtherKind(s), followsFromBundle(s):
		return harmless
	}
	return session.Custom
}

// hasOtherKind reports whether the rest of the impact covers a step.
func hasOtherKind(s plan.Step) bool {
	disruptions := []resource.Kind{resource.KindReboot, resource.KindAgentPods, resource.KindBridge, resource.KindSchedule}
	return s.Interrupts() || len(objectEffects(s)) > 0 || slices.Contains(disruptions, s.Key.Kind)
}

// followsFromBundle reports whether a step only installs or starts a part of the cluster that no setting of the spec can turn into
// something else.
func followsFromBundle(s plan.Step) bool {
	switch s.Want.(type) {
	case resource.Artifact, resource.Image, resource.Dir, resource.Link, resource.Record, resource.Reload, resource.Module, resource.Sysctl, resource.Unit:
		return true
	}
	return false
}

// authoredKind judges a step of the spec's manifests, charts and roles.
func authoredKind(s plan.Step) session.ImpactKind {
	switch want := s.Want.(type) {
	case resource.Release:
		if !want.Unrendered { // Its objects have their own steps.
			return harmless
		}
	case resource.Manifest:
		if s.Have.Foreign && !s.Have.TakenOver || s.Verb == plan.Update && deletesVolumes(want.Object) {
			return session.Deletions
		}
		return objectKind(want.Object, s.Verb)
	}
	return session.Custom
}

func objectKind(o *unstructured.Unstructured, verb plan.Verb) session.ImpactKind {
	switch o.GroupVersionKind().GroupKind().String() {
	case "Role.rbac.authorization.k8s.io", "ClusterRole.rbac.authorization.k8s.io":
		return session.Access
	case "RoleBinding.rbac.authorization.k8s.io", "ClusterRoleBinding.rbac.authorization.k8s.io": // See newGrants.
		return harmless
	case "Namespace": // An update may remove the label.
		if level := o.GetLabels()[podsecurity.EnforceLevelLabel]; level != string(podsecurity.LevelRestricted) && (level != "" || verb != plan.Create) {
			return session.Access
		}
		return harmless
	case "ConfigMap":
		if !strings.HasPrefix(o.GetNamespace(), "kube-") {
			return harmless
		}
	}
	return session.Custom
}

// deletesVolumes reports whether an object has the reclaim policy Delete.
func deletesVolumes(o *unstructured.Unstructured) bool {
	ofVolume, _, _ := unstructured.NestedString(o.Object, "spec", "persistentVolumeReclaimPolicy")
	ofClass, _, _ := unstructured.NestedString(o.Object, "reclaimPolicy")
	return o.GetKind() == "PersistentVolume" && ofVolume == "Delete" || o.GetKind() == "StorageClass" && ofClass != "Retain"
}
