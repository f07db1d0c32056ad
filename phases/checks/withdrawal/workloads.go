package withdrawal

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/components/containerd"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/clients/placement"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/remedy"
)

var errNoAPI = errors.New("the API cannot be queried")

// workload is something that creates pods, with one such pod.
type workload struct {
	name string
	pod  *corev1.Pod
}

// readWorkloads includes the templates of controllers, which may have no pod now.
func (f *finder) readWorkloads(ctx context.Context) error {
	if f.API == nil {
		return errNoAPI
	}
	seen := map[string]bool{}
	add := func(name, namespace string, pod corev1.PodSpec) {
		key := name // The pods of a StatefulSet differ in their claims.
		for _, v := range pod.Volumes {
			if v.PersistentVolumeClaim != nil {
				key += " " + v.PersistentVolumeClaim.ClaimName
			}
		}
		if !seen[key] {
			seen[key], f.workloads = true, append(f.workloads, workload{name, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace}, Spec: pod}})
		}
	}
	all, apps := metav1.ListOptions{}, f.API.AppsV1()
	deployments, err := apps.Deployments("").List(ctx, all)
	if err != nil {
		return err
	}
	for _, o := range deployments.Items {
		add(title("Deployment", o.ObjectMeta), o.Namespace, o.Spec.Template.Spec)
	}
	sets, err := apps.StatefulSets("").List(ctx, all)
	if err != nil {
		return err
	}
	for _, o := range sets.Items {
		add(title("StatefulSet", o.ObjectMeta), o.Namespace, o.Spec.Template.Spec)
	}
	daemons, err := apps.DaemonSets("").List(ctx, all)
	if err != nil {
		return err
	}
	for _, o := range daemons.Items {
		add(title("DaemonSet", o.ObjectMeta), o.Namespace, o.Spec.Template.Spec)
	}
	jobs, err := f.API.BatchV1().CronJobs("").List(ctx, all)
	if err != nil {
		return err
	}
	for _, o := range jobs.Items {
		add(title("CronJob", o.ObjectMeta), o.Namespace, o.Spec.JobTemplate.Spec.Template.Spec)
	}
	return kube.EachPod(ctx, f.API, metav1.NamespaceAll, all, func(p *corev1.Pod) {
		if owner := disruption.OwnerOf(p); !kube.NodeOwned(p) && !kube.PodEnded(p) {
			add(owner.String(), p.Namespace, p.Spec)
		}
	})
}

func title(kind string, o metav1.ObjectMeta) string { return kind + " " + o.Namespace + "/" + o.Name }

// workloadsWith returns the workloads whose pods match, except those that the plan deletes.
func (f *finder) workloadsWith(ctx context.Context, matches func(*corev1.Pod) bool) (names []string, err error) {
	if !f.read {
		f.read, f.readError = true, f.readWorkloads(ctx)
	}
	for _, w := range f.workloads {
		if matches(w.pod) && !slices.Contains(names, w.name) {
			names = append(names, w.name)
		}
	}
	return f.unplanned(names), f.readError
}

// unplanned omits the objects that the plan changes or deletes, because their live form says nothing about the result.
func (f *finder) unplanned(titles []string) []string {
	return slices.DeleteFunc(titles, func(title string) bool {
		return slices.ContainsFunc(f.Steps, func(s plan.Step) bool { return s.Key.Host == "" && s.Want.Title() == title })
	})
}

// fromNodes finds the workloads that match a node now, and none after the run.
func (f *finder) fromNodes(ctx context.Context) []Withdrawal {
	var lost, changed []*corev1.Node
	causes := map[string]bool{}
	after := placement.Lasting(f.Nodes.After...)
	for _, was := range placement.Lasting(f.Nodes.Before...) {
		changes := []string{"node " + was.Name}
		if n := slices.IndexFunc(after, func(n *corev1.Node) bool { return n.Name == was.Name }); n >= 0 {
			if changes = nodeChanges(was, after[n]); len(changes) > 0 {
				changed = append(changed, was)
			}
		} else if !slices.ContainsFunc(f.Steps, func(s plan.Step) bool { return s.Key == resource.NoNode{Name: was.Name}.Key() }) {
			continue
		}
		for _, change := range changes {
			causes[change] = true
		}
		if len(changes) > 0 {
			lost = append(lost, was)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	var volumes placement.Volumes
	var unread error
	if len(changed) > 0 && f.API != nil { // Another check guards the volumes of removed nodes.
		volumes, unread = placement.ReadVolumes(ctx, f.API)
	}
	users, err := f.workloadsWith(ctx, func(p *corev1.Pod) bool {
		why := volumes.Among(after, p)
		return why == placement.NoNode && volumes.Among(lost, p) != placement.NoNode || why != placement.Placed && volumes.Among(changed, p) == placement.Placed
	})
	names := slices.Sorted(maps.Keys(causes))
	if most := 3; len(names) > most {
		names = append(names[:most], "others")
	}
	return []Withdrawal{withUsers(Withdrawal{Code: "scheduling " + strings.Join(names, ", "), What: strings.Join(names, ", "),
		Remedy: remedy.Do("new pods of these workloads will match no node, so change their node selectors and tolerations first")}, users, errors.Join(err, unread))}
}

// fromPlacement finds the bundled workloads whose new node selector or tolerations match no node.
func (f *finder) fromPlacement() (out []Withdrawal) {
	for _, s := range f.Steps {
		m, _ := s.Want.(resource.Manifest)
		var d appsv1.Deployment // A DaemonSet has the same template.
		if m.PodSettings == "" || len(f.Nodes.After) == 0 || runtime.DefaultUnstructuredConverter.FromUnstructured(m.Object.Object, &d) != nil {
			continue
		}
		if s.Verb == plan.Update && (placement.Volumes{}).Among(placement.Lasting(f.Nodes.After...), &corev1.Pod{Spec: d.Spec.Template.Spec}) != placement.Placed {
			out = append(out, Withdrawal{Code: "all-nodes", What: "all nodes", Users: []string{m.Title()},
				Remedy: remedy.Do("its new pods will match no node, so correct the nodeSelector or the tolerations in %s", m.PodSettings)})
		}
	}
	return out
}

// nodeChanges describes the changes of a node that can exclude a pod.
func nodeChanges(was, is *corev1.Node) (out []string) {
	for key, value := range was.Labels {
		if now, ok := is.Labels[key]; !ok || now != value {
			out = append(out, "node label "+key+"="+value)
		}
	}
	for _, t := range is.Spec.Taints {
		if !slices.ContainsFunc(was.Spec.Taints, func(o corev1.Taint) bool { return o.ToString() == t.ToString() }) {
			out = append(out, "nodes without the taint "+t.ToString())
		}
	}
	return out
}

// fromRegistries finds the workloads whose images come from a registry that loses its mirrors, CA or credentials.
func (f *finder) fromRegistries(ctx context.Context) (out []Withdrawal) {
	seen := map[string]bool{}
	for _, s := range f.Steps {
		if s.Key.Kind != resource.KindNoTree || path.Dir(s.Key.Name) != containerd.RegistriesDir || seen[s.Key.Name] {
			continue
		}
		seen[s.Key.Name] = true
		registry := containerd.RegistryOfFile(s.Key.Name)
		users, err := f.workloadsWith(ctx, func(p *corev1.Pod) bool {
			return slices.ContainsFunc(slices.Concat(p.Spec.InitContainers, p.Spec.Containers), func(c corev1.Container) bool {
				return c.ImagePullPolicy != corev1.PullNever && containerd.Configures(f.Spec, registry, c.Image)
			})
		})
		out = append(out, withUsers(Withdrawal{Code: "registry " + registry, What: "the mirrors, CA and credentials of registry " + registry}, users, err))
	}
	return out
}
