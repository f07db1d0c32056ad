package spec_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/spec"
)

func parseHostConfig(all, controlPlane, pool string) (*spec.Cluster, error) {
	return spec.Parse("cluster.yaml", fmt.Appendf(nil, `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {local: {}}
  host: {%s}
  controlPlane: {replicas: 1, host: {%s}}
  workers: [{name: storage, replicas: 1, host: {%s}}, {name: plain, replicas: 1}]
`, all, controlPlane, pool))
}

func TestHostSettingsRejectBadInput(t *testing.T) {
	const pod = `apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: `
	file := func(path string) string { return `files: [{content: a, path: ` + path + `}]` }
	static := func(fields string) string { return `staticPods: [{name: a, content: "` + pod + `{` + fields + `}"}]` }
	for _, c := range []struct{ settings, field, says string }{
		{file("etc/a"), "files[0].path", "must be an absolute path"},
		{file("/etc/a/../kubernetes/pki/ca.crt"), "files[0].path", "must name a file without"},
		{file("/etc/a/"), "files[0].path", "trailing slash"},
		{file(`'/etc/a\b'`), "files[0].path", "backslash"},
		{file(`"/etc/a\nb"`), "files[0].path", "control characters"},
		{file("/etc/" + strings.Repeat("a", 201)), "files[0].path", "longer than 200 bytes"},
		{file("/proc/sys/vm/swappiness"), "files[0].path", "must not be in /proc"},
		{file("/etc/kubernetes"), "files[0].path", "is a directory"},
		{file("/etc/kubernetes/pki/ca.crt"), "files[0].path", "clusterctl manages"},
		{file("/var/lib/etcd/member/x"), "files[0].path", "clusterctl manages"},
		{file("/etc/sysctl.d/zz-clusterctl-host.conf"), "files[0].path", "use the sysctls field"},
		{file("/etc/modules-load.d/clusterctl.conf"), "files[0].path", "use the modules field"},
		{file("/etc/systemd/system/a.service"), "files[0].path", "use the units field"},
		{file("/etc/kubernetes/manifests/a.yaml"), "files[0].path", "use the staticPods field"},
		{file("/etc/containerd/conf.d/99-nvidia.toml"), "files[0].path", "use the containerdDropIns field"},
		{file("/etc/containerd/certs.d/a/hosts.toml"), "files[0].path", "configure registries in spec.registries"},
		{`files: [{path: /a, content: a}, {path: /a, content: b}]`, "files[1].path", "already used by spec.workers[0].host.files[0].path"},
		{`files: [{path: /a, content: a}, {path: /a/b, content: b}]`, "files[1].path", "is inside the file"},
		{`files: [{path: /a}]`, "files[0]", "requires content or source"},
		{`files: [{path: /a, content: a, source: b}]`, "files[0]", "has both"},
		{`files: [{path: /a, content: a, mode: 4755}]`, "files[0].mode", "octal"},
		{`files: [{path: /a, content: a, owner: "root; id"}]`, "files[0].owner", "user:group"},
		{`files: [{path: /a, content: a, restart: ["a; reboot"]}]`, "files[0].restart[0]", "must be the name of"},
		{`files: [{path: /a, content: a, restart: [kubelet, chrony]}]`, "files[0].restart[1]", "cannot be combined"},
		{`files: [{path: /a, content: a, restart: [getty@]}]`, "files[0].restart[0]", "is a template"},
		{`sysctls: {net.ipv4.ip_forward: 0}`, "sysctls[net.ipv4.ip_forward]", "clusterctl manages"},
		{`sysctls: {vm.overcommit_memory: 2}`, "sysctls[vm.overcommit_memory]", "the kubelet manages"},
		{`sysctls: {net/ipv4/ip_forward: 0}`, "sysctls[net/ipv4/ip_forward]", "must be a sysctl name"},
		{`sysctls: {vm.swappiness: " "}`, "sysctls[vm.swappiness]", "must not be empty"},
		{`modules: ["-r"]`, "modules[0]", "not a valid module name"},
		{`packages: [systemd-]`, "packages[0]", "not a valid package name"},
		{`packages: ["a*"]`, "packages[0]", "not a valid package name"},
		{`packages: [chrony, chrony]`, "packages[1]", "already used"},
		{`units: [{name: chrony}, {name: chrony.service}]`, "units[1].name", "already used"},
		{`units: [{name: clusterctl-balancer}]`, "units[0].name", "clusterctl manages"},
		{`units: [{name: kubelet, content: "[Unit]"}]`, "units[0]", "only dropIns"},
		{`units: [{name: a, enabled: false}]`, "units[0]", "has no effect"},
		{`units: [{name: a, content: "[Unit]\nAfter=a.target kubelet.service"}]`, "units[0].content", "ordering cycle"},
		{`units: [{name: kubelet, dropIns: [{name: a, content: "[Service]\nExecStart="}]}]`, "units[0].dropIns[0].content", "manages the setting ExecStart"},
		{`units: [{name: a, dropIns: [{name: ../b, content: c}]}]`, "units[0].dropIns[0].name", "must be a file name"},
		{`staticPods: [{name: a, content: " {apiVersion: v1, kind: Pod}"}]`, "staticPods[0].content", "must be JSON or block-style YAML"},
		{`staticPods: [{name: a, content: "kind: Pod\n---\nkind: Pod"}]`, "staticPods[0].content", "only one YAML document"},
		{`staticPods: [{name: a, content: "---\nkind: Service\n---\n# end"}]`, "staticPods[0].content", "kind: Pod"},
		{`staticPods: [{name: a, content: "kind: Pod\n---\n[broken"}]`, "staticPods[0].content", "only one YAML document"},
		{`staticPods: [{name: a, content: "kind: Deployment"}]`, "staticPods[0].content", "kind: Pod"},
		{`staticPods: [{name: a, content: "` + pod + `{container: []}"}]`, "staticPods[0].content", `unknown field "spec.container"`},
		{`staticPods: [{name: a, content: "` + pod + `{serviceAccountName: a, containers: [{name: a, image: a}]}"}]`, "staticPods[0].content", "cannot use a ServiceAccount"},
		{static(`imagePullSecrets: [{name: a}], containers: [{name: a, image: a}]`), "staticPods[0].content", "imagePullSecrets refers to one"},
		{static(`containers: [{name: a, image: a, envFrom: [{configMapRef: {name: a}}]}]`), "staticPods[0].content", "envFrom of container a"},
		{static(`containers: [{name: a, image: a, env: [{name: B, valueFrom: {secretKeyRef: {name: a, key: b}}}]}]`), "staticPods[0].content", "the variable B"},
		{static(`volumes: [{name: b, projected: {sources: [{serviceAccountToken: {path: a}}]}}], containers: [{name: a, image: a}]`), "staticPods[0].content", "the volume b"},
		{static(`containers: [{name: a, image: a}, {name: a, image: a}]`), "staticPods[0].content", "unique DNS label"},
		{static(`containers: [{name: a, image: a, volumeMounts: [{name: b, mountPath: /b}]}]`), "staticPods[0].content", "is not defined"},
		{static(`containers: [{name: a, image: a, resources: {requests: {cpu: 2}, limits: {cpu: 1}}}]`), "staticPods[0].content", "exceeds its limit"},
		{`files: [{path: /a, content: a, reload: [kubelet]}]`, "files[0].reload[0]", "use the restart field"},
		{`files: [{path: /a, content: a, reload: [a], restart: [a]}]`, "files[0].reload[0]", "also listed in restart"},
		{`files: [{path: /a, content: a, reload: [a], restart: [kubelet]}]`, "files[0].reload[0]", "cannot be combined"},
		{`units: [{name: 'a\b.mount'}]`, "units[0].name", "must be the name of"},
		{`sysctls: {net.ipv4.conf.//.a: 1}`, "sysctls[net.ipv4.conf.//.a]", "must be a sysctl name"},
		{`containerdDropIns: [{name: a, content: "[a"}]`, "containerdDropIns[0].content", "invalid TOML"},
		{`containerdDropIns: [{name: a, content: "[debug]"}]`, "containerdDropIns[0].content", "version = 3"},
		{`containerdDropIns: [{name: a, content: "version = 3\nroot = '/a'"}]`, "containerdDropIns[0].content", "setting root"},
	} {
		_, err := parseHostConfig("", "", c.settings)
		invalid, ok := errors.AsType[*spec.Error](err)
		if !ok || !slices.ContainsFunc(invalid.Problems, func(p spec.Problem) bool {
			return p.Field == "spec.workers[0].host."+c.field && strings.Contains(p.String(), c.says)
		}) {
			t.Errorf("%s: want %q at %s, got %v", c.settings, c.says, c.field, err)
		}
	}
}

func TestHostSettingsAcceptEscapedNames(t *testing.T) {
	_, err := parseHostConfig(`units: [{name: 'mnt-local\x2dssd.mount'}, {name: 'fsck@dev-disk-by\x2dlabel-a'}], sysctls: {net.ipv4.conf.eth0/100.rp_filter: 2}`, "", "")
	if err != nil {
		t.Error(err)
	}
}

func TestHostSettingsOfAPoolOverrideThoseOfTheCluster(t *testing.T) {
	c, err := parseHostConfig(
		`files: [{path: /a, content: all}, {path: /b, content: ""}], sysctls: {vm.swappiness: 1, net.ipv4.tcp_rmem: "1  2   3"}, modules: [dm-crypt], packages: [chrony]`,
		`packages: [jq]`,
		`files: [{path: /a, content: pool, mode: 0640}], sysctls: {vm.swappiness: 2}, modules: [dm_crypt], packages: [open-iscsi]`)
	if err != nil {
		t.Fatal(err)
	}
	for pool, want := range map[string]string{
		"":        "/a=all:644 /b=:644 net.ipv4.tcp_rmem=1 2 3 vm.swappiness=1 dm_crypt chrony jq",
		"plain":   "/a=all:644 /b=:644 net.ipv4.tcp_rmem=1 2 3 vm.swappiness=1 dm_crypt chrony",
		"storage": "/a=pool:640 /b=:644 net.ipv4.tcp_rmem=1 2 3 vm.swappiness=2 dm_crypt chrony open-iscsi",
	} {
		var got []string
		layers := c.HostLayers(pool)
		for _, f := range layers.Files() {
			got = append(got, fmt.Sprintf("%s=%s:%o", f.Name, f.Value.Content, f.Value.Permissions()))
		}
		for _, s := range layers.Sysctls() {
			got = append(got, s.Name+"="+s.Value)
		}
		for _, s := range slices.Concat(layers.Modules(), layers.Packages()) {
			got = append(got, s.Name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("pool %q has %q, want %q", pool, got, want)
		}
	}
}

func TestHostSettingsSourcesAreReadAndChecked(t *testing.T) {
	c, err := parseHostConfig(`files: [{path: /a, source: a}]`, `staticPods: [{name: b, source: b}]`, "")
	if err != nil {
		t.Fatal(err)
	}
	fields := map[string]*field.Path{}
	for text, path := range c.Elsewhere() {
		fields[text.Path] = path
	}
	if fields["a"].String() != "spec.host.files[0].source" || fields["b"].String() != "spec.controlPlane.host.staticPods[0].source" {
		t.Fatalf("got the sources %v", fields)
	}
	if err := c.CheckHostSource(fields["a"], []byte("text")); err != nil {
		t.Error(err)
	}
	if c.CheckHostSource(fields["b"], []byte("kind: Job")) == nil {
		t.Error("a Job was accepted as a static pod")
	}
}
