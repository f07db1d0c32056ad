package kubeadm

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/containerd"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const kubeletConfigPath = "/var/lib/kubelet/config.yaml"

// kubeletConfig returns the host's KubeletConfiguration as the spec holds it, or nil.
func (m *Machine) kubeletConfig() map[string]any {
	var config, instance map[string]any
	if yaml.Unmarshal(m.Files[cmp.Or(m.kubeletFlags()["config"], kubeletConfigPath)], &config) != nil || config == nil {
		return nil
	}
	if yaml.Unmarshal(m.Files["/var/lib/kubelet/instance-config.yaml"], &instance) == nil {
		maps.Copy(config, instance)
	}
	if dir := m.kubeletFlags()["config-dir"]; dir != "" {
		for _, file := range slices.Sorted(maps.Keys(m.Files)) {
			var dropIn map[string]any
			if strings.HasPrefix(file, path.Clean(dir)+"/") && path.Ext(file) == ".conf" && yaml.Unmarshal(m.Files[file], &dropIn) == nil {
				walk(nil, dropIn, func(at []string, value any) { setKey(config, at, value) })
			}
		}
	}
	return config
}

// staticPodPath returns the directory from which the kubelet runs static pods, or "".
func (m *Machine) staticPodPath() string {
	return cmp.Or(m.kubeletFlags()["pod-manifest-path"], m.runningKubeletFields()["staticPodPath"])
}

func (t *translation) clusterDomain() string {
	domain, _ := t.cluster.Machines[0].kubeletConfig()["clusterDomain"].(string)
	return cmp.Or(strings.TrimSuffix(domain, "."), "cluster.local")
}

// kubelet returns the fields and flags of a host's kubelet that the spec must set. The labels are those of --node-labels.
func (t *translation) kubelet(m *Machine) (config map[string]any, args flags, labels string) {
	config, args = m.kubeletConfig(), m.kubeletFlags()
	if config == nil {
		t.block(m, remedy.Do("regenerate the file with \"kubeadm upgrade node phase kubelet-config\""), "cannot read the kubelet's configuration %s", cmp.Or(args["config"], kubeletConfigPath))
		return nil, nil, ""
	}
	t.useLiveKubelet(m, config, args)
	setting := func(field, flag, fallback string) string {
		defer delete(config, field)
		return cmp.Or(args.take(flag), scalar(config[field]), fallback)
	}
	if endpoint := setting("containerRuntimeEndpoint", "container-runtime-endpoint", containerd.SocketPath); !strings.HasSuffix(endpoint, containerd.SocketPath) {
		t.block(m, remedy.Do("migrate the node to containerd first"), "the container runtime is %s (%s), but clusterctl runs only containerd", runtimeName(endpoint), endpoint)
	}
	t.checkCgroupDriver(m, setting("cgroupDriver", "cgroup-driver", cgroupfs))
	if setting("failSwapOn", "fail-swap-on", "true") == "false" {
		t.out.Host.Swap = "allow"
	}
	t.nameServers(m, setting("clusterDNS", "cluster-dns", ""))
	setting("readOnlyPort", "read-only-port", "0") // The comparison reports that the port closes.
	t.externalCloud = args.take("cloud-provider") == "external" || t.externalCloud
	labels = args.take("node-labels")
	// clusterctl issues the certificates. The Node already has its addresses, provider ID and taints.
	for _, name := range []string{"apiVersion", "kind", "providerID", "registerWithTaints", "rotateCertificates", "serverTLSBootstrap", "tlsCertFile", "tlsPrivateKeyFile"} {
		delete(config, name)
	}
	for _, name := range []string{"bootstrap-kubeconfig", "config", "config-dir", "hostname-override", "node-ip", "pod-infra-container-image", "provider-id",
		"register-with-taints", "root-dir", "rotate-certificates", "rotate-server-certificates", "runtime-cgroups"} {
		delete(args, name)
	}
	resolver, hasResolver := takeResolver(config, args)
	for name, usual := range map[string]string{
		"anonymous-auth": "false", "authentication-token-webhook": "true", "authorization-mode": "Webhook", "client-ca-file": components.ClusterCAPath,
		"kubeconfig": components.KubernetesDir + "/kubelet.conf", "pod-manifest-path": adoption.ManifestDir,
	} {
		if args[name] == "" || m.canonical(args[name]) == usual {
			delete(args, name)
		}
	}
	t.refuseOwnedKubeletSettings(m, config, args, map[string][]string{
		"address": {"0.0.0.0", "::", m.address()}, "authentication.anonymous.enabled": {"false"}, "authentication.webhook.cacheTTL": {"0s", "2m", "2m0s"},
		"authentication.webhook.enabled": {"true"}, "authentication.x509.clientCAFile": {components.ClusterCAPath}, "authorization.mode": {"Webhook"},
		"authorization.webhook.cacheAuthorizedTTL": {"0s", "5m", "5m0s"}, "authorization.webhook.cacheUnauthorizedTTL": {"0s", "30s"},
		"cgroupsPerQOS": {"true"}, "clusterDomain": {t.clusterDomain()}, "healthzBindAddress": {"127.0.0.1", "::1"}, "healthzPort": {"10248"},
		"port": {"10250"}, "staticPodPath": {adoption.ManifestDir, ""},
	})
	keepKubeletDefaults(config, args)
	if hasResolver {
		config["resolvConf"] = resolver
	}
	return config, args, labels
}

// takeResolver removes the kubelet's resolvConf from its settings, and reports whether the spec must set it. An empty
// value gives pods none of the host's name servers.
func takeResolver(config map[string]any, args flags) (file string, custom bool) {
	file, custom = config["resolvConf"].(string)
	if flag, ok := args["resolv-conf"]; ok {
		file, custom = flag, true
	}
	delete(config, "resolvConf")
	delete(args, "resolv-conf")
	if !custom || file == "/etc/resolv.conf" || file == "/run/systemd/resolve/resolv.conf" { // clusterctl selects one of these.
		return "", false
	}
	return file, true
}

// useLiveKubelet replaces each flag that has a field by the value that the kubelet reports for the field. Fields may
// differ between pools, and the spec refuses a setting in both forms.
func (t *translation) useLiveKubelet(m *Machine, config map[string]any, args flags) {
	live := m.liveKubeletConfig()
	if live == nil && t.cluster.APIError == nil {
		t.warn(m, nil, "the kubelet does not report its configuration through the API, so only its files were compared")
	}
	for flag := range args {
		if field := m.liveField(flag); live[field] != nil {
			config[field] = live[field]
			delete(args, flag)
		}
	}
	for _, unit := range []string{"containerd", "kubelet"} {
		if file := m.text(unit + "-modified"); file != "" {
			t.warn(m, remedy.Do("restart the service to apply the file, then import the cluster again"), "%s was modified after %s started, so the spec may have settings that are not in effect", file, unit)
		}
	}
}

func runtimeName(endpoint string) string {
	switch {
	case strings.Contains(endpoint, "crio"):
		return "CRI-O"
	case strings.Contains(endpoint, "docker"):
		return "cri-dockerd"
	}
	return "on another socket"
}

// refuseOwnedKubeletSettings removes what the spec cannot set, and reports the values that differ from the usual ones.
func (t *translation) refuseOwnedKubeletSettings(m *Machine, config map[string]any, args flags, usual map[string][]string) {
	owned := map[string]any{}
	maps.DeleteFunc(config, func(name string, value any) bool {
		if spec.OwnsKubeletField(name) {
			owned[name] = value
		}
		return spec.OwnsKubeletField(name)
	})
	left := flags(m.resolveKubeletLinks(flatten(owned)))
	left.omit(usual)
	for name := range args {
		if spec.OwnsArg(spec.Kubelet, name) {
			left["--"+name] = args.take(name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(left)) {
		t.block(m, remedy.Do("restore kubeadm's default for this setting, and restart the kubelet"), "the kubelet runs with %s: %s, which the spec cannot express", name, left[name])
	}
}

// keepKubeletDefaults drops the zero values that kubeadm writes, and spells out the defaults that clusterctl would change.
func keepKubeletDefaults(config map[string]any, args flags) {
	maps.DeleteFunc(config, func(name string, value any) bool {
		_, isMap := value.(map[string]any)
		if !isMap {
			return value == nil || value == "" || value == "0s"
		}
		return !slices.ContainsFunc(slices.Collect(maps.Values(flatten(value))), func(leaf string) bool {
			return name != "logging" || leaf != "" && leaf != "0" && leaf != "0s"
		})
	})
	unless := func(flag, field string, value any) {
		if _, set := config[field]; !set && args[flag] == "" {
			config[field] = value
		}
	}
	unless("seccomp-default", "seccompDefault", false)
	unless("pod-max-pids", "podPidsLimit", -1)
	if config["maxParallelImagePulls"] == nil {
		unless("serialize-image-pulls", "serializeImagePulls", true)
	}
	if config["shutdownGracePeriodByPodPriority"] == nil {
		unless("", "shutdownGracePeriod", "0s")
	}
	if config["evictionHard"] != nil {
		unless("", "mergeDefaultEvictionSettings", false)
	}
	if args["kube-reserved"]+args["system-reserved"]+args["reserved-cpus"]+args["reserved-memory"] != "" || config["reservedMemory"] != nil {
		return // clusterctl then adds no reservation.
	}
	for _, field := range []string{"kubeReserved", "systemReserved"} {
		reserved := map[string]any{"cpu": "0", "memory": "0"}
		if own, ok := config[field].(map[string]any); ok {
			maps.Copy(reserved, own)
		}
		config[field] = reserved
	}
}
