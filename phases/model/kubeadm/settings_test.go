package kubeadm

import (
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiresource "k8s.io/apimachinery/pkg/api/resource"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/containerd"
	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func nodesOf(r Result, c *spec.Cluster) []components.Node { return must(r.specNodes(c, time.Now())) }

func importedTexts(r Result) components.Texts { return nodesOf(r, r.spec)[0].Texts }

func withArgs(component string, args ...string) change {
	return manifests("cp", component, func(p *corev1.Pod) { p.Spec.Containers[0].Args = args })
}

// withUnit gives the workers' unit a file, and its process some variables.
func withUnit(unit, file, text string, variables ...string) change {
	return all(appended("w", unit+"-unit", file+"\n"), hostFile("w", file, "[Service]\n"+text), hostFile("w", unit+"-environment", strings.Join(variables, "\x00")))
}

func withHostAlias(c *Cluster) {
	manifests("cp", apiServer, func(p *corev1.Pod) {
		p.Spec.HostAliases = []corev1.HostAlias{{IP: "192.0.2.50", Hostnames: []string{"login.test"}}}
	})(c)
}

const (
	containerdUnit = "/usr/lib/systemd/system/containerd.service"
	dockerCA       = "0123  /etc/docker/certs.d/registry.test/ca.crt\n"
	ownCA          = "0123  /etc/containerd/certs.d/registry.test/ca.crt\n"
	agentPod       = adoption.ManifestDir + "/agent.yaml"
)

func TestComparisonNamesTheStandardSettings(t *testing.T) {
	r := translate(t)
	for _, text := range []string{"--goaway-chance (from unset to 0.001)", "--quota-backend-bytes (from 2147483648 to 8589934592)", "label node-role.kubernetes.io/worker"} {
		requireFinding(t, r.Changes, finding.SeverityWarning, findingCase{message: text})
	}
}

func TestComparisonNamesEveryDifference(t *testing.T) {
	const listeners = "spec.controlPlane.exposeMetrics sets these listeners together; etcd's metrics need no credentials, so limit port 2381 with a firewall"
	for _, tc := range []findingCase{
		{withFlags(scheduler, "bind-address=0.0.0.0"), "--listen-metrics-urls (from http://127.0.0.1:2381 to http://127.0.0.1:2381,http://ADDRESS:2381)", listeners},
		{withFlags(scheduler, "bind-address-"), "--bind-address (from 0.0.0.0 to 127.0.0.1)", ""},
		{withFlags(scheduler, "leader-elect=false"), "--leader-elect (from false to true)", ""},
		{withFlags(etcd, "listen-client-urls=https://0.0.0.0:2379"), "--listen-client-urls (from https://0.0.0.0:2379 to ", ""},
		{withArgs(apiServer, "--event-ttl=1h", "--event-ttl=2h", "--event-ttl=3h"), "--event-ttl (repeated, keeps its last value and drops 1h and 2h)", "the last value applies; if the flag takes a list, join the values with commas"},
		{onHosts("cp", func(m *Machine) {
			m.Files[pkiDir+"etcd/server.crt"], _ = keyPair(x509.Certificate{DNSNames: []string{"etcd.corp.test"}})
		}), "etcd/server name etcd.corp.test (removed)", "make etcd's clients use the name or the address of the node"},
		{manifests("cp", apiServer, func(p *corev1.Pod) { p.Spec.DNSConfig = &corev1.PodDNSConfig{Searches: []string{"corp"}} }), "pod.spec.dnsConfig.searches (removed)", ""},
		{manifests("cp", etcd, func(p *corev1.Pod) {
			p.Spec.Containers[0].Resources.Limits = corev1.ResourceList{"memory": apiresource.MustParse("2Gi")}
		}), "pod.container.resources.limits.memory", ""},
		{func(c *Cluster) {
			c.DaemonSets[0].Spec.Template.Annotations = map[string]string{"prometheus.io/scrape": "true"}
		}, "prometheus.io/scrape", ""},
		{withConfigz("w1", "{tlsCertFile: /etc/corp/node.crt}"), "tlsCertFile (from /etc/corp/node.crt to ", ""},
		{withConfigz("w1", "{podPidsLimit: 500}"), "podPidsLimit (from 500 to -1)", ""},
		{appended("", "kubelet", "--runtime-cgroups=/runtime.slice"), "--runtime-cgroups", ""},
		{withUnit("containerd", containerdUnit, "CPUAffinity=0-1"), "Service.CPUAffinity (from 0-1 to unset)", "to keep it, add a drop-in for the unit to spec.host.units"},
		{hostFile("w1", "containerd-command", "containerd\x00--log-level\x00debug"), "--log-level", ""},
		{hostFile("w1", "/etc/containerd/conf.d/unused.toml", "[debug]\nlevel = 'debug'"), "debug.level (from unset to debug)", ""},
		{all(containerd2, hostFile("w1", "registries", ownCA)), "registry.test", "to give new hosts these settings, add them to spec.registries"},
		{hostFile("w1", "containerd-modified", "/etc/containerd/config.toml"), "was modified after containerd started", "restart the service to apply the file, then import the cluster again"},
		{hostFile("cp", "directories", "/var/log/kubernetes 755 0:4\n"), "readable only by root", "run your log collector as root"},
		{onHosts("cp3", func(m *Machine) { m.Node.Spec.Taints = nil }), "a replacement would lack them: " + controlPlaneRole, "add the taints again after you replace the host"},
		{onHosts("w1", func(m *Machine) { m.Files["configz"] = nil }), "does not report its configuration", ""},
	} {
		requireFinding(t, ownFindings(translate(t, tc.change)), finding.SeverityWarning, tc)
	}
}

func TestComparisonBlocksWhatWouldStopSomething(t *testing.T) {
	for _, tc := range []findingCase{
		{withHostAlias, "hostAlias login.test", "add the name to /etc/hosts on the host, because the component will run there"},
		{withArgs(apiServer, "--tls-sni-cert-key=a.crt,a.key", "--tls-sni-cert-key=b.crt,b.key"), "--tls-sni-cert-key", "serve these names with one certificate, because the spec cannot repeat a flag"},
		{hostFile("w1", "containerd-command", "containerd\x00--root=/data"), "--root (from /data", "drain the node, stop containerd"},
		{all(containerd2, hostFile("w1", "registries", dockerCA)), "registry.test (removed)", "copy the registry's directory into /etc/containerd/certs.d, because containerd will read no other"},
		{all(hostFile("w1", "containerd", ""), hostFile("w1", "containerd-error", "invalid plugin")), "invalid plugin", `correct the error, so that "containerd config dump" succeeds`},
		{onHosts("w1", func(m *Machine) { m.Node.Spec.PodCIDR = "172.20.1.0/24" }), "172.20.1.0/24", "set spec.network.podCIDR to a range that covers all Nodes"},
	} {
		requireFinding(t, ownFindings(translate(t, tc.change)), finding.SeverityError, tc)
	}
}

func TestComparisonIsSilentAboutWhatStays(t *testing.T) {
	const proxy = `HTTPS_PROXY=http://user:hunter2@proxy.test/"it's"`
	for name, change := range map[string]change{
		"an alias in /etc/hosts": all(withHostAlias, hostFile("cp", "/etc/hosts", "192.0.2.50 other login.test # issuer\n")),
		"a drop-in that stays":   withUnit("containerd", "/etc/systemd/system/containerd.service.d/proxy.conf", `Environment="HTTPS_PROXY=x"`, "HTTPS_PROXY=x", "INVOCATION_ID=1"),
		"a proxy in the unit":    withUnit("containerd", containerdUnit, "ExecStartPre=-/sbin/modprobe overlay\nEnvironment=A=1 'HTTPS_PROXY=x'", "A=1", proxy),
		"a proxy in /etc/default": all(hostFile("w", "/etc/default/kubelet", "KUBELET_EXTRA_ARGS=\nHTTPS_PROXY=x\n"),
			withUnit("kubelet", "/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf", "EnvironmentFile=-/etc/default/kubelet", "KUBELET_EXTRA_ARGS=--v=0", proxy)),
		"a manifest named .yml": hostFile("w", adoption.ManifestDir+"/agent.yml", "kind: Pod"),
	} {
		if r := translate(t, change); len(ownFindings(r)) > 0 || strings.Contains(string(r.Text), "hunter2") {
			t.Errorf("%s: findings %v, spec:\n%s", name, ownFindings(r), r.Text)
		}
	}
}

func TestImportReadsRepeatedFlagsLikeTheComponents(t *testing.T) {
	got := parseFlags([]string{"--max-pods=110", "--max-pods", "250", "--feature-gates=A=true", "--feature-gates=B=false"})
	if want := (flags{"max-pods": "250", "feature-gates": "A=true,B=false"}); !maps.Equal(got, want) {
		t.Errorf("the flags are %v", got)
	}
}

func TestImportMergesKubeletFlagsAndDropIns(t *testing.T) {
	r := translate(t, withKubelet("", "{maxPods: 90}"), appended("w1", "kubelet", "--max-pods=250\x00--config-dir=/etc/kubelet.d\x00"),
		hostFile("w1", "/etc/kubelet.d/10-logs.conf", "containerLogMaxFiles: 9"), withConfigz("w1", "{maxPods: 250}"))
	if got := fmt.Sprint(r.spec.KubeletLayers("default")[1], r.spec.Spec.Kubernetes.KubeletArgs, ownFindings(r)); got != "map[containerLogMaxFiles:9 maxPods:250] map[] []" {
		t.Errorf("got %s from the spec:\n%s", got, r.Text)
	}
}

func TestImportKeepsEachKubeletDirectory(t *testing.T) {
	r := translate(t, appended("w1", "kubelet", "--root-dir=/data/kubelet/\x00"))
	if found := ownFindings(r); len(found) > 0 {
		t.Fatalf("findings %v, spec:\n%s", found, r.Text)
	}
	for _, n := range nodesOf(r, r.spec) {
		want := map[bool]string{true: "/data/kubelet", false: "/var/lib/kubelet"}[n.Host.Name == "w1"]
		if args := kubernetes.KubeletArgs(n); !slices.Contains(args, "--root-dir="+want) {
			t.Errorf("%s gets %v", n.Host.Name, args)
		}
	}
	moved := must(spec.Parse("", []byte(strings.Replace(string(r.Text), "/data/kubelet", "/other", 1))))
	requireFinding(t, must(r.Differences(nodesOf(r, moved))), finding.SeverityError,
		findingCase{message: "--root-dir (from /data/kubelet to /other)", remedy: "set the host's kubeletDir in the spec to the directory that its kubelet uses"})
}

func TestImportKeepsACustomResolver(t *testing.T) {
	for _, file := range []string{"/etc/pods.conf", ""} {
		r := translate(t, withKubelet("", fmt.Sprintf("{resolvConf: %q}", file)))
		requireAdoptable(t, r)
		if got := must(kubernetes.KubeletConfiguration(nodesOf(r, r.spec)[0])).ResolverConfig; got == nil || *got != file {
			t.Errorf("resolvConf is not %q with the spec:\n%s", file, r.Text)
		}
	}
}

func TestImportDerivesThePodRangeFromNodes(t *testing.T) {
	r := translate(t, withFlags(controllerManager, "cluster-cidr-", "allocate-node-cidrs-"), onHosts("", func(m *Machine) {
		m.Node.Spec.PodCIDR = "172.20." + m.Address[len("192.0.2."):] + ".0/24"
	}))
	requireAdoptable(t, r)
	if got := r.spec.Spec.Network.PodCIDR; got != "172.20.0.0/16" {
		t.Errorf("the pod range is %s", got)
	}
}

func TestImportedRuntimeGetsRuncAndItsShim(t *testing.T) {
	r := translate(t, appended("w", "containerd", criSection+".containerd.runtimes.nvidia]\nruntime_type = \"io.containerd.runc.v2\"\n"))
	for _, n := range nodesOf(r, r.spec) {
		n.Binaries = map[string]components.Binary{"containerd": {}, "containerd-shim-runc-v2": {}, "runc": {}, "crictl": {}}
		rs := must(containerd.Component{}.Resources(n))
		for _, name := range []string{"runc", "containerd-shim-runc-v2"} {
			if linked := slices.ContainsFunc(rs, func(r resource.Resource) bool { return r.Key().Name == components.LinkDir+"/"+name }); linked == n.IsControlPlane() {
				t.Errorf("%s: %s is linked: %t", n.Host.Name, name, linked)
			}
		}
	}
}

func TestAdoptionComparesAnEditedSpec(t *testing.T) {
	r := translate(t, withFlags(apiServer, "audit-log-path="+auditLog), manifests("cp", apiServer, func(p *corev1.Pod) { mount(p, "/var/log/kubernetes", "/var/log/kubernetes") }),
		onHosts("w", func(m *Machine) { m.Node.Labels = map[string]string{WorkerRole: "yes-it-is"} }),
		onHosts("cp", func(m *Machine) {
			m.Files[pkiDir+"apiserver.crt"], _ = keyPair(x509.Certificate{DNSNames: []string{"k8s.corp.test"}})
		}))
	with := func(from, to string) []finding.Finding {
		return must(r.Differences(nodesOf(r, must(spec.Parse("", []byte(strings.Replace(string(r.Text), from, to, 1)))))))
	}
	requireFinding(t, with("yes-it-is", `""`), finding.SeverityError, findingCase{message: `worker (from "yes-it-is" to "")`})
	requireFinding(t, with("k8s.corp.test", "other.test"), finding.SeverityError, findingCase{message: "k8s.corp.test", remedy: "add the name to spec.controlPlane.certSANs"})
	requireFinding(t, with(`audit-log-maxage: "366"`, ""), finding.SeverityWarning,
		findingCase{message: "(from 366 to 30)", remedy: "to keep older audit logs, set the flag in spec.kubernetes.apiServerArgs"})
}

func TestAdoptionReportsUnplannedChanges(t *testing.T) {
	r := translate(t)
	if found := must(r.Unplanned(nodesOf(r, r.spec), edited(withConfigz("w1", "{tlsCipherSuites: [a], kubeReserved: {cpu: '0'}}")))); len(found) > 0 {
		t.Errorf("planned changes are reported: %v", found)
	}
	requireFinding(t, must(r.Unplanned(nodesOf(r, r.spec), edited(withConfigz("w1", "{maxPods: 20}")))), finding.SeverityError,
		findingCase{message: "maxPods (from 110 to 20)", remedy: `if that is not intended, correct the spec and run "up", or roll the adoption back`})
}

func TestFinalizingStopsAtChangesSinceTheImport(t *testing.T) {
	const copyIt, repeatIt = "make the host's staticPods in the spec equal to its files in /etc/kubernetes/manifests", "make the same change in the spec, or undo it on the host"
	atImport := all(hostFile("w", agentPod, "kind: Pod"), appended("w", "containerd", "[timeouts]\nx = \"1s\"\n"))
	r := translate(t, atImport)
	open := state.Adoption{Stage: state.Converted, Hosts: r.Hosts(r.spec, specInventory(r.spec))}
	earlier, resumed := state.Adoption{Stage: state.Converted}, *open.At(state.Finalizing)
	finalize := func(record state.Adoption, since change) []finding.Finding {
		return edited(atImport, since).machine("w1").BeforeFinalizing(nodesOf(r, r.spec)[3], record)
	}
	deleted := onHosts("w1", func(m *Machine) { delete(m.Files, agentPod) })
	for _, record := range []state.Adoption{open, earlier, resumed} {
		if err := finding.Verdict(finalize(record, all())); err != nil {
			t.Errorf("an unchanged host blocks %+v: %v", record.Stage, err)
		}
		for _, tc := range []findingCase{
			{appended("w1", agentPod, "\n# edited"), "agent (changed)", copyIt},
			{hostFile("w1", adoption.ManifestDir+"/new.yml", "kind: Pod"), "new (removed)", copyIt},
			{hostFile("w1", "unknown-files", "/var/lib/kubelet/pki/my.key\n"), "did not create: /var/lib/kubelet/pki/my.key", "move these files to another directory"},
		} {
			requireFinding(t, finalize(record, tc.change), finding.SeverityError, tc)
		}
	}
	for _, tc := range []findingCase{
		{deleted, "agent (added)", repeatIt},
		{appended("w1", "containerd", "[debug]\nlevel = 'debug'\n"), "containerd has changed since the import, and finalizing would undo that: debug.level", repeatIt},
		{withUnit("containerd", containerdUnit, "Environment=A=1", "A=1"), "variable A", repeatIt},
		{hostFile("w1", "pod-cgroups", cgroupfs), "cgroupfs driver", ""},
	} {
		requireFinding(t, finalize(open, tc.change), finding.SeverityError, tc)
	}
	requireFinding(t, finalize(open, hostFile("w1", "split-pods", "db-0\n")), finding.SeverityWarning,
		findingCase{message: "have separate shims: db-0", remedy: "to choose the moment, recreate these pods before you finalize"})
	if found := finalize(resumed, deleted); len(found) > 0 {
		t.Errorf("a resumed run has findings: %v", found)
	}
	r.Files["files/default/agent.yaml"] = []byte("kind: Pod # a newer version in the spec")
	requireFinding(t, finalize(open, all()), finding.SeverityWarning, findingCase{message: "agent (changed)"})
}

func TestRollbackRestoresLabelsAndTaints(t *testing.T) {
	gpu, foreign := corev1.Taint{Key: "gpu", Value: "a", Effect: corev1.TaintEffectNoSchedule}, corev1.Taint{Key: "later", Effect: corev1.TaintEffectNoExecute}
	r := translate(t, onHosts("w1", func(m *Machine) {
		m.Node.Labels, m.Node.Spec.Taints = map[string]string{WorkerRole: "worker", "zone": "a"}, []corev1.Taint{gpu}
	}))
	for want, record := range map[string]state.Adoption{
		fmt.Sprint(map[string]string{WorkerRole: "worker", "zone": "a", "later": "1"}, []corev1.Taint{foreign, gpu}): {Hosts: r.Hosts(r.spec, specInventory(r.spec))},
		fmt.Sprint(map[string]string{"zone": "b", "added": "1", "later": "1"}, []corev1.Taint{foreign}):              {},
	} {
		n := corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{foreign}}}
		n.Name, n.Labels = "w1", map[string]string{WorkerRole: "", "clusterctl/pool": "default", "zone": "b", "added": "1", "later": "1"}
		RestoreNode(&n, []string{"zone", "added"}, resource.Node{}, record)
		if got := fmt.Sprint(n.Labels, n.Spec.Taints); got != want {
			t.Errorf("the Node has %s, want %s", got, want)
		}
	}
}

func TestRollbackKeepsLaterChangesToLabelsAndTaints(t *testing.T) {
	owned := []string{"zone", "gpu:NoExecute"}
	before := state.AdoptedHost{Labels: map[string]string{"zone": "a"}, Taints: []inventory.Taint{{Key: "gpu", Effect: "NoExecute"}}, Managed: owned}
	var n corev1.Node
	n.Name, n.Labels = "w1", map[string]string{"zone": "b"}
	RestoreNode(&n, owned, resource.Node{Labels: before.Labels}, state.Adoption{Hosts: map[string]state.AdoptedHost{"w1": before}})
	if n.Labels["zone"] != "b" || len(n.Spec.Taints) > 0 {
		t.Errorf("the Node has %v and %v", n.Labels, n.Spec.Taints)
	}
}

func TestRollbackPeriodIgnoresUnrelatedCertificates(t *testing.T) {
	short, _ := keyPair(x509.Certificate{NotAfter: time.Now().Add(time.Hour)})
	if until := translate(t, hostFile("cp", pkiDir+"intern.crt", string(short))).Import.Record.Expires; time.Until(until) < 24*time.Hour {
		t.Errorf("a rollback is possible until %v", until)
	}
}

func TestImportWarnsAboutHostsInTheServiceRange(t *testing.T) {
	r := translate(t, onHosts("w1", func(m *Machine) { m.Address, m.Node.Status.Addresses[0].Address = "10.98.0.5", "10.98.0.5" }))
	requireFinding(t, ownFindings(r), finding.SeverityWarning,
		findingCase{message: "inside the Service range 10.96.0.0/12", remedy: "if a Service gets the address of a host, recreate the Service"})
}

func TestImportKeepsStaticPodsThatDifferBetweenControlPlanes(t *testing.T) {
	r := translate(t, hostFile("cp", agentPod, "kind: Pod"), hostFile("cp2", adoption.ManifestDir+"/only.yaml", "kind: Pod"),
		onHosts("cp", func(m *Machine) { m.Files[adoption.ManifestDir+"/kube-vip.yaml"] = []byte("router: " + m.Node.Name) }))
	if found := ownFindings(r); len(found) > 0 || len(r.spec.Spec.ControlPlane.Host.StaticPods) != 1 {
		t.Fatalf("findings %v, spec:\n%s", found, r.Text)
	}
	for i, n := range nodesOf(r, r.spec)[:3] {
		if pods := plannedStaticPods(n); pods["static-pod kube-vip"] != hidden("router: "+n.Host.Name) || len(pods) != 2+i%2 {
			t.Errorf("%s gets %v", n.Host.Name, pods)
		}
	}
}

func TestSpecRefusesWhatNoKubeadmClusterHas(t *testing.T) {
	text := string(translate(t).Text)
	for want, edited := range map[string]string{
		"10.96.0.10 is inside":                            strings.Replace(text, "192.0.2.14", "10.96.0.10", 1),
		"10.98.0.5 is inside":                             strings.NewReplacer("192.0.2.14", "10.98.0.5", "10.96.0.0/12", "10.96.0.0/13").Replace(text),
		"without a trailing slash":                        strings.Replace(text, "address: 192.0.2.14", "address: 192.0.2.14\n          kubeletDir: /data/../a b", 1),
		"cannot be set on a dedicated etcd host":          text + "  etcd:\n    hosts: [{name: e1, address: 192.0.2.31, kubeletDir: /data}]\n",
		"set kubeletDir on the hosts of the ssh provider": strings.Replace(text, "  kubernetes:\n", "  kubernetes:\n    kubeletArgs: {root-dir: /data}\n", 1),
		"has no kubelet":                                  text + "  etcd:\n    hosts: [{name: e1, address: 192.0.2.31, staticPods: [{name: a, source: a.yaml}]}]\n",
	} {
		if _, err := spec.Parse("", []byte(edited)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
