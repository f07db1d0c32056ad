package phases_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
)

// withHostSettings returns a running cluster that had the host settings before, and whose spec now has those of after.
func withHostSettings(t *testing.T, before, after string, originals ...resource.Original) *cluster.Model {
	t.Helper()
	secrets := phasetest.NewSecrets(t)
	model := func(settings string) *cluster.Model {
		return phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 2, "  host: {"+settings+"}\n"), secrets)
	}
	old, c := model(before), model(after)
	c.Facts, c.Running, c.Hosts = phasetest.Installed(t, old), phasetest.Runs(old), map[string]cluster.HostStatus{}
	for _, h := range c.Inventory.Hosts {
		facts := c.HostFacts(h.Name)
		for _, o := range originals {
			o.Host = h.Name
			facts.Originals = append(facts.Originals, o)
		}
		c.Hosts[h.Name] = cluster.HostStatus{Facts: &facts}
	}
	return c
}

func stepsOn(planned []engine.Planned, host string) (out []string) {
	for _, s := range phasetest.StepsOf(planned) {
		if s.Key.Host == host {
			out = append(out, s.Describe())
		}
	}
	return out
}

const chronySettings = `packages: [chrony], units: [{name: chrony}], files: [{path: /etc/chrony/chrony.conf, content: a, restart: [chrony]}]`

func TestHostSettingsPlans(t *testing.T) {
	const apiServerFile = `files: [{path: /etc/kubernetes/a.yaml, content: a, restart: [kube-apiserver]}]`
	const firewall = `files: [{path: /etc/nftables.conf, content: a, reload: [nftables]}], units: [{name: nftables, dropIns: [{name: a, content: c}]}]`
	for name, c := range map[string]struct {
		before, after, host string
		originals           []resource.Original
		want                []string
	}{
		"packages follow their repository and precede the files": {
			after: `packages: [b1], files: [{path: /etc/a, content: a}, {path: /etc/apt/sources.list.d/b.list, content: b}]`,
			want:  []string{"create /etc/apt/sources.list.d/b.list", "install package b1", "create /etc/a"},
		},
		"a new unit does not restart the kubelet": {
			after: `units: [{name: iscsid}]`,
			want: []string{
				"create /etc/systemd/system/multi-user.target.d/zz-clusterctl-host.conf", "create /etc/systemd/system/kubelet.service.d/zz-clusterctl-host.conf",
				"start iscsid.service",
			},
		},
		"modules precede sysctls": {
			after: `modules: [sunrpc], sysctls: {sunrpc.tcp_slot_table_entries: 128}`,
			want: []string{
				"create /etc/modules-load.d/clusterctl-host.conf", "create /etc/sysctl.d/zz-clusterctl-host.conf", "load kernel module sunrpc",
				"set sunrpc.tcp_slot_table_entries = 128",
			},
		},
		"a changed file restarts its unit": {
			before: chronySettings, after: strings.Replace(chronySettings, "content: a", "content: b", 1),
			want: []string{"update /etc/chrony/chrony.conf", "restart chrony.service"},
		},
		"a unit stops before its file goes, and restarts after its original is back": {
			before: chronySettings,
			originals: []resource.Original{
				{Of: resource.KindFile, Name: "/etc/chrony/chrony.conf", Existed: true}, {Of: resource.KindFile, Name: "/etc/systemd/system/own.service"},
				{Of: resource.KindUnit, Name: "chrony.service", Existed: true, Enabled: true, Reads: true}, {Of: resource.KindUnit, Name: "own.service", Reads: true},
				{Of: resource.KindSysctl, Name: "vm.swappiness", Value: "60"},
			},
			want: []string{
				"stop own.service", "revert /etc/chrony/chrony.conf to the original file", "revert /etc/systemd/system/own.service by deleting it",
				"revert vm.swappiness to 60", "revert chrony.service to its original state", "revert own.service to its original state",
			},
		},
		"a changed file reloads its unit": {
			before: firewall, after: strings.Replace(firewall, "content: a", "content: b", 1),
			want: []string{"update /etc/nftables.conf", "reload nftables.service"},
		},
		"a changed drop-in restarts a unit that files only reload": {
			before: firewall, after: strings.Replace(firewall, "content: c", "content: d", 1),
			want: []string{"update /etc/systemd/system/nftables.service.d/a.conf", "restart nftables.service"},
		},
		"a drop-in of the kubelet goes before the mount that it requires stops": {
			before: `units: [{name: kubelet, dropIns: [{name: a, content: "[Unit]\nRequiresMountsFor=/srv"}]}]`,
			originals: []resource.Original{
				{Of: resource.KindFile, Name: "/etc/systemd/system/kubelet.service.d/a.conf", Setting: resource.Setting{Reader: "kubelet.service"}},
				{Of: resource.KindUnit, Name: "srv.mount"},
			},
			want: []string{
				"revert /etc/systemd/system/kubelet.service.d/a.conf by deleting it", "stop srv.mount", "revert srv.mount to its original state", "restart kubelet.service",
			},
		},
		"a file restarts the API server": {after: apiServerFile, host: "cp-1", want: []string{"create /etc/kubernetes/a.yaml", "restart kube-apiserver.service"}},
		"a worker has no API server":     {after: apiServerFile, want: []string{"create /etc/kubernetes/a.yaml"}},
		"a removed containerd drop-in restarts containerd": {
			before:    `containerdDropIns: [{name: a, content: "version = 3"}]`,
			originals: []resource.Original{{Of: resource.KindFile, Name: "/etc/containerd/conf.d/clusterctl-a.toml", Setting: resource.Setting{Reader: "containerd.service"}}},
			want:      []string{"revert /etc/containerd/conf.d/clusterctl-a.toml by deleting it", "restart containerd.service"},
		},
		"the first static pod reconfigures the kubelet": {
			after: `staticPods: [{name: a, content: "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a, image: a}]}"}]`,
			want:  []string{"update /etc/kubernetes/kubelet-config.yaml", "create /etc/kubernetes/static-pods/a.yaml", "restart kubelet.service"},
		},
		"a file asks for a reboot": {after: `files: [{path: /etc/a, content: a, reboot: true}]`, want: []string{"create /etc/a", "reboot the host"}},
	} {
		t.Run(name, func(t *testing.T) {
			model := withHostSettings(t, c.before, c.after, c.originals...)
			planned := phasetest.PlanOf(t, model, phases.Up(), model.Facts)
			if c.host == "" {
				c.host = "worker-1"
			}
			if got := stepsOn(planned, c.host); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if again := phasetest.StepsOf(phasetest.PlanOf(t, model, phases.Up(), phasetest.Done(model.Facts, phasetest.StepsOf(planned)))); len(again) > 0 {
				t.Errorf("the second plan has %v", again[0].Describe())
			}
		})
	}
}

func TestHostSettingsRollOutHostByHost(t *testing.T) {
	c := withHostSettings(t, "", `sysctls: {vm.swappiness: 1}`)
	var got [][]string
	for _, b := range phasetest.BatchesOf(phasetest.PlanOf(t, c, phases.Up(), c.Facts)) {
		if got = append(got, b.Hosts); !b.Interrupts() {
			t.Errorf("%v would not be rolled back", b.Hosts)
		}
	}
	if fmt.Sprint(got) != "[[cp-1] [worker-1] [worker-2]]" {
		t.Errorf("got the batches %v", got)
	}
}

func TestHostSettingsStartWithOneHostOfEachPool(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	model := func(settings string) *cluster.Model {
		return phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 4, "  upgradePolicy: {maxUnavailable: 3}\n  host: {"+settings+"}\n"), secrets)
	}
	old, c := model(""), model("sysctls: {vm.swappiness: 1}")
	c.Facts, c.Running = phasetest.Installed(t, old), phasetest.Runs(old)
	var got [][]string
	for _, b := range phasetest.BatchesOf(phasetest.PlanOf(t, c, phases.Up(), c.Facts)) {
		got = append(got, b.Hosts)
	}
	if fmt.Sprint(got) != "[[cp-1] [worker-1] [worker-2 worker-3 worker-4]]" {
		t.Errorf("got the batches %v", got)
	}
}

func TestHostSettingsWriteAFileWithItsReboot(t *testing.T) {
	c := withHostSettings(t, "", `files: [{path: /etc/a, content: a, reboot: true}]`)
	for _, p := range phasetest.PlanOf(t, c, phases.Up(), c.Facts) {
		for _, w := range p.Waves {
			if len(w.Batches) > 0 != w.Wave.Reboots {
				t.Errorf("phase %s has %d batches in a wave with Reboots=%t", p.Phase.Name, len(w.Batches), w.Wave.Reboots)
			}
		}
	}
}

func TestDNSPodsRestartIfTheirHostHasOtherNameServers(t *testing.T) {
	for name, c := range map[string]struct {
		settings  string
		host, pod []string
		restarts  bool
	}{
		"same servers":        {host: []string{"192.0.2.1", "192.0.2.2"}, pod: []string{"192.0.2.2", "192.0.2.1"}},
		"a new server":        {host: []string{"192.0.2.2"}, pod: []string{"192.0.2.1"}, restarts: true},
		"no usable server":    {pod: []string{"192.0.2.1"}},
		"the run changes one": {settings: `files: [{path: /etc/resolv.conf, content: "nameserver 192.0.2.2"}]`, host: []string{"192.0.2.1"}, pod: []string{"192.0.2.1"}, restarts: true},
	} {
		model := withHostSettings(t, "", c.settings)
		facts := model.Hosts["cp-1"].Facts
		facts.NameServers, facts.DNSPods = c.host, map[string][]string{"coredns-a-bcdef": c.pod}
		if got := stepsOn(phasetest.PlanOf(t, model, phases.Up(), model.Facts), ""); slices.Contains(got, "restart the pods of cluster DNS") != c.restarts {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestHostSettingsAreNeverRemovedByName(t *testing.T) {
	c := withHostSettings(t, "", `units: [{name: ssh}], files: [{path: /etc/hosts, content: a, restart: [kubelet]}]`)
	h := c.Inventory.Workers()[0]
	record, err := c.Record(h)
	if err != nil {
		t.Fatal(err)
	}
	owned := slices.ContainsFunc(c.Vacant(h, true).Owned, func(r resource.Resource) bool { return r.Key().Name == "/etc/hosts" || r.Key().Name == "ssh.service" })
	if owned || slices.Contains(record.Paths, "/etc/hosts") {
		t.Error("down would delete /etc/hosts or stop sshd instead of restoring them")
	}
}

// TestHostSettingsGuide plans each example. Another test validates them against the schema.
func TestHostSettingsGuide(t *testing.T) {
	page, err := os.ReadFile("../docs/guides/host-settings.md")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, block := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		text := "apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: dev}\n" + block[1] +
			"  kubernetes: {version: " + phasetest.NewVersion + "}\n  provider: {local: {}}\n  controlPlane: {replicas: 1}\n"
		c := phasetest.ClusterOf(t, text, phasetest.NewSecrets(t))
		c.Texts = components.Texts{}
		for source := range c.Spec.Elsewhere() {
			c.Texts[source] = []byte("content")
		}
		for _, s := range phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), nil)) {
			if s.Verb != plan.Update {
				got = append(got, s.Describe())
			}
		}
	}
	for _, want := range []string{
		"install package open-iscsi", "load kernel module iscsi_tcp", "start iscsid.service", "install package nfs-common", "start chrony.service",
		"install package nvidia-container-toolkit", "reboot the host",
	} {
		if !slices.Contains(got, want) {
			t.Errorf("no example plans to %s", want)
		}
	}
}
