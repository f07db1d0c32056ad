package fileuse

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/components/hostconfig"
	"clusterctl/provision/spec"
)

// Settings returns the settings of a node's spec that name paths on its host.
func Settings(n components.Node) (users []User) {
	add := func(name, text string) {
		if paths := Paths(text); len(paths) > 0 {
			users = append(users, User{Name: name, Kind: Component, Paths: paths})
		}
	}
	s, k := n.Spec.Spec, n.Spec.Spec.Kubernetes
	args := map[string]map[string]string{spec.Kubelet: k.KubeletArgs, spec.KubeProxy: k.KubeProxyArgs}
	if n.Inventory.RunsEtcd(n.Host) {
		args[spec.EtcdMember] = s.Etcd.Args
	}
	if n.IsControlPlane() {
		args[spec.APIServer], args[spec.ControllerManager], args[spec.Scheduler] = k.APIServerArgs, k.ControllerManagerArgs, k.SchedulerArgs
		add("the admission configuration", string(n.Texts.File(k.AdmissionConfigPath)))
		add("the scheduler's configuration", string(n.Texts.File(k.SchedulerConfigPath)))
		if k.AuditWebhook != nil {
			add("the audit webhook", string(n.Texts.File(k.AuditWebhook.ConfigPath)))
		}
		if hook := s.Authentication.Webhook; hook != nil {
			add("the token webhook", string(n.Texts.File(hook.ConfigPath)))
		}
	}
	for _, component := range slices.Sorted(maps.Keys(args)) {
		for _, flag := range slices.Sorted(maps.Keys(args[component])) {
			add("--"+flag+" of "+component, args[component][flag])
		}
	}
	fields := map[string]string{}
	for _, layer := range n.Spec.KubeletLayers(n.Host.Pool) {
		for name, value := range layer {
			fields[name] = fmt.Sprint(value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		add("the kubelet's "+name, fields[name])
	}
	layers := hostconfig.Layers(n.Spec, n.Host)
	for _, d := range layers.ContainerdDropIns() {
		add("containerd's drop-in "+d.Name, contentOf(n, d.Value.FileContent))
	}
	for _, u := range layers.Units() {
		for _, d := range u.Value.DropIns {
			if spec.IsClusterUnit(u.Name) {
				add("the drop-in "+d.Name+" of "+u.Name, contentOf(n, d.FileContent))
			}
		}
	}
	return users
}

// SpecFiles returns the content of the files that a node's spec puts on its host, by path.
func SpecFiles(n components.Node) map[string]string {
	out := map[string]string{}
	for _, f := range hostconfig.Layers(n.Spec, n.Host).Files() {
		out[f.Name] = contentOf(n, f.Value.FileContent)
	}
	return out
}

func contentOf(n components.Node, c spec.FileContent) string {
	return cmp.Or(c.Content, string(n.Texts.File(c.Source)))
}
