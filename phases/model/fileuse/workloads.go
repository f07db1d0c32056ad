package fileuse

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/components/adoption"
	"clusterctl/phases/clients/kube"
)

// Workloads returns the pods, the workloads without pods and the PersistentVolumes that use paths of a host. A pod has
// the name of its controller. kubeadm's own components are omitted.
func Workloads(ctx context.Context, api kubernetes.Interface) ([]User, error) {
	all := metav1.ListOptions{}
	var users []User
	podsErr := kube.EachPod(ctx, api, metav1.NamespaceAll, all, func(p *corev1.Pod) {
		if u, ok := podUser(p); ok {
			users = append(users, u)
		}
	})
	volumes, volumesErr := api.CoreV1().PersistentVolumes().List(ctx, all)
	cronJobs, cronJobsErr := api.BatchV1().CronJobs("").List(ctx, all)
	jobs, jobsErr := api.BatchV1().Jobs("").List(ctx, all)
	daemonSets, daemonSetsErr := api.AppsV1().DaemonSets("").List(ctx, all)
	deployments, deploymentsErr := api.AppsV1().Deployments("").List(ctx, all)
	statefulSets, statefulSetsErr := api.AppsV1().StatefulSets("").List(ctx, all)
	if err := cmp.Or(podsErr, volumesErr, cronJobsErr, jobsErr, daemonSetsErr, deploymentsErr, statefulSetsErr); err != nil {
		return nil, err
	}
	template := func(kind string, object metav1.ObjectMeta, t corev1.PodTemplateSpec) {
		u := User{Name: kind + " " + object.Namespace + "/" + object.Name, Kind: Workload, Node: t.Spec.NodeName, Paths: hostPaths(t.Spec)}
		if len(u.Paths) > 0 && !slices.ContainsFunc(users, func(pod User) bool { return pod.Name == u.Name }) {
			users = append(users, u)
		}
	}
	for _, w := range cronJobs.Items {
		template("CronJob", w.ObjectMeta, w.Spec.JobTemplate.Spec.Template)
	}
	for _, w := range jobs.Items {
		if w.Spec.Suspend != nil && *w.Spec.Suspend {
			template("Job", w.ObjectMeta, w.Spec.Template)
		}
	}
	for _, w := range daemonSets.Items {
		template("DaemonSet", w.ObjectMeta, w.Spec.Template)
	}
	for _, w := range deployments.Items {
		template("Deployment", w.ObjectMeta, w.Spec.Template)
	}
	for _, w := range statefulSets.Items {
		template("StatefulSet", w.ObjectMeta, w.Spec.Template)
	}
	for _, v := range volumes.Items {
		if dir := cmp.Or(v.Spec.HostPath, &corev1.HostPathVolumeSource{}).Path + cmp.Or(v.Spec.Local, &corev1.LocalVolumeSource{}).Path; dir != "" {
			users = append(users, User{Name: "PersistentVolume " + v.Name, Kind: Workload, Paths: []string{path.Clean(dir)}})
		}
	}
	return users, nil
}

// podUser reports false for a pod that uses no path of its host.
func podUser(p *corev1.Pod) (User, bool) {
	mirror, paths := kube.StaticPod(p), hostPaths(p.Spec)
	if len(paths) == 0 || kube.PodEnded(p) || mirror && adoption.Manifest(strings.TrimSuffix(p.Name, "-"+p.Spec.NodeName)) != "" {
		return User{}, false
	}
	kind, name := "pod", p.Name
	if owner := metav1.GetControllerOf(p); owner != nil && !mirror {
		kind, name = owner.Kind, owner.Name
	}
	if deployment, ok := strings.CutSuffix(name, "-"+p.Labels["pod-template-hash"]); ok && kind == "ReplicaSet" {
		kind, name = "Deployment", deployment
	}
	return User{Name: kind + " " + p.Namespace + "/" + name, Kind: Workload, Node: p.Spec.NodeName, Paths: paths}, true
}

// hostPaths returns a pod's hostPath volumes, and the files in them that its mounts, commands and variables name.
func hostPaths(pod corev1.PodSpec) (out []string) {
	volumes := map[string]string{}
	for _, v := range pod.Volumes {
		if v.HostPath != nil {
			volumes[v.Name], out = v.HostPath.Path, append(out, path.Clean(v.HostPath.Path))
		}
	}
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		words := slices.Concat(c.Command, c.Args)
		for _, v := range c.Env {
			words = append(words, v.Value)
		}
		for _, m := range c.VolumeMounts {
			if volumes[m.Name] == "" {
				continue
			}
			at := path.Clean(m.MountPath)
			for _, inside := range append(Paths(strings.Join(words, " ")), at) {
				if Within(inside, at) {
					out = append(out, path.Join(volumes[m.Name], m.SubPath, strings.TrimPrefix(inside, at)))
				}
			}
		}
	}
	return unique(out)
}
