//go:build soak

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/e2e/harness"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// standInCilium has Cilium's name and does nothing. The test configures the hosts in its place.
var standInCilium = `apiVersion: apps/v1
kind: DaemonSet
metadata: {name: cilium, annotations: {api: "{{ .Values.k8sServiceHost }}:{{ .Values.k8sServicePort }} {{ .Values.own }}"}}
spec:
  selector: {matchLabels: {app: cilium}}
  template:
    metadata: {labels: {app: cilium}}
    spec:
      hostNetwork: true
      tolerations: [{operator: Exists}]
      containers:
      - name: agent
        image: "` + release.NewFormat().ImageName(release.PauseImage) + `{{ .Values.suffix }}"
        env: [{name: EDITION, value: "{{ .Values.edition }}"}]
        imagePullPolicy: Never
`

// serveStandInCilium returns the URL of a chart repository with the stand-in chart.
func serveStandInCilium(t *testing.T) string {
	t.Helper()
	dir, metadata := t.TempDir(), "apiVersion: v2, name: cilium, version: "+spec.CiliumVersion
	if err := os.CopyFS(dir, fstest.MapFS{
		"index.yaml":                  {Data: []byte("apiVersion: v1\nentries: {cilium: [{" + metadata + ", urls: [cilium-" + spec.CiliumVersion + ".tgz]}]}\n")},
		"cilium/Chart.yaml":           {Data: []byte("{" + metadata + "}\n")},
		"cilium/templates/agent.yaml": {Data: []byte(standInCilium)},
	}); err != nil {
		t.Fatal(err)
	}
	chart, err := loader.Load(filepath.Join(dir, "cilium"))
	if err == nil {
		_, err = chartutil.Save(chart, dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(server.Close)
	return server.URL
}

// connectPods gives each of two hosts a pod bridge and a route to the other's pods.
func connectPods(t *testing.T, root *harness.Cluster, hosts []inventory.Host) {
	t.Helper()
	for i, h := range hosts {
		root.ShellInput(t, h.Name, fmt.Sprintf(`set -e; ip route replace 10.244.%d.0/24 via %s
mkdir -p %[3]s; cat >%[3]s/05-cilium.conflist`, 1-i, hosts[1-i].Address, components.CNIConfDir),
			fmt.Sprintf(`{"cniVersion": "1.0.0", "name": "cilium", "plugins": [{"type": "bridge", "isDefaultGateway": true, "ipam": {"type": "host-local", "subnet": "10.244.%d.0/24"}}]}`, i))
	}
}

// TestCNIWithAStandInAgent runs the cilium preset on two SSH hosts, with a stand-in for the chart and the agent.
func TestCNIWithAStandInAgent(t *testing.T) {
	rack := harness.NewRack(t, "cni-hosts")
	rack.Layout.Spec.Provider.Local.Subnet = "10.89.32.0/24"
	inv := rack.Machines(t, "cni-cp")
	plane, worker := inv.Hosts[0], inv.Hosts[1]
	root := &harness.Cluster{Hosts: host.NewPool(inv, sshhost.NewFleet(sshhost.Options{}).Open)}
	t.Cleanup(func() { _ = root.Hosts.Close() })
	preset := "cni: cilium, chart: {repo: '" + serveStandInCilium(t) + "', values: {own: mine}}"
	c := harness.NewCluster(t, "cni-agent", harness.Replace(t, rack.Spec("cni-agent", inv), "controlPlane: {", "controlPlane: {schedulable: true, ")+`  host: {swap: allow}
  network: {`+preset+`}
  addons: {metrics: none, manifests: [{name: pools, path: pools.yaml}]}
`)
	pool := exampleObject("Pool") + "spec: {ranges: [{cidr: 10.244.0.0/16, nat: true}]}\n"
	writeBesideSpec(t, c, "pools.yaml", pool)
	planIsEmpty := func(t *testing.T) { c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0) }

	// One up installs the CNI, waits for a kind that its operator creates, and uses that kind.
	up := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	up.Prints(t, 5*time.Minute, "kind Pool for add-on pools")
	connectPods(t, root, inv.Hosts)
	crd := harness.Replace(t, exampleCRD("Pool", "Cluster"), "{type: object}", "{type: object, x-kubernetes-preserve-unknown-fields: true}")
	harness.Command{Args: []string{"kubectl", c.Spec, "--", "apply", "--filename=-"}, Stdin: crd}.Run(t).Exits(t, 0)
	up.Wait(t).Exits(t, 0)
	if got := c.Kubectl(t, "--namespace=kube-system", "get", "daemonset/cilium", "--output=jsonpath={.metadata.annotations.api}"); got != "127.0.0.1:7443 mine" {
		t.Errorf("the chart got the values %q", got)
	}
	planIsEmpty(t)

	t.Run("InstallersCauseNoDrift", func(t *testing.T) {
		root.Shell(t, worker.Name, "set -e; cd "+components.CNIBinDir+"; cp portmap new; echo >>new; mv new portmap")
		c.Kubectl(t, "patch", "pools.example.com/one", "--field-manager=operator", "--type=json", `--patch=[{"op": "add", "path": "/spec/ranges/0/blockSize", "value": 26}]`)
		planIsEmpty(t)
		c.CLI(t, "doctor", c.Spec).Exits(t, 0)
		writeBesideSpec(t, c, "pools.yaml", harness.Replace(t, pool, ", nat: true", ""))
		c.CLI(t, "plan", c.Spec).Says(t, "spec.ranges[0].nat differs")
		writeBesideSpec(t, c, "pools.yaml", pool)
	})
	t.Run("HarmfulValueRestoresThePreviousRelease", func(t *testing.T) {
		revisions := func() string {
			return c.Kubectl(t, "--namespace=kube-system", "get", "secrets", "--selector=owner=helm", "--output=jsonpath={.items[*].metadata.labels.status}")
		}
		c.Edit(t, "own: mine", "own: other, suffix: missing")
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "imagePullPolicy is Never", "was rolled back; it had reached 1 of 2 nodes")
		c.Edit(t, "own: other, suffix: missing", "own: mine")
		if planIsEmpty(t); revisions() != "deployed" {
			t.Errorf("the release has the revisions %q", revisions())
		}
		for _, edit := range [][2]string{{"own: mine", "own: mine, edition: second"}, {"own: mine, edition: second", "own: mine"}} {
			c.Edit(t, edit[0], edit[1])
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "replace the pods of DaemonSet kube-system/cilium")
			planIsEmpty(t)
		}
	})
	t.Run("BadSpecsAreRefused", func(t *testing.T) {
		for network, want := range map[string]string{
			"cni: none": "pods depend on the CNI in DaemonSet kube-system/cilium",
			strings.Replace(preset, "own: mine", "kubeProxyReplacement: true", 1): "spec.network.chart.values.kubeProxyReplacement: contradicts spec.network.kubeProxy",
		} {
			c.Edit(t, preset, network)
			r := c.CLI(t, "up", c.Spec, "--yes")
			c.Edit(t, network, preset)
			if r.Says(t, want); r.Code == 0 {
				t.Errorf("up accepted %s", network)
			}
		}
	})
	t.Run("BlockedTrafficIsReported", func(t *testing.T) {
		root.Shell(t, plane.Name, "ip route replace unreachable 10.244.1.0/24")
		root.Shell(t, worker.Name, "ip route replace unreachable 10.244.0.0/24")
		defer connectPods(t, root, inv.Hosts)
		c.CLI(t, "status", c.Spec).Says(t, "cannot reach pod coredns-")
		c.CLI(t, "doctor", c.Spec).Exits(t, 1).Says(t, "cannot reach pod coredns-")
	})
	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 0).Says(t, "reboot the host before you reuse it")
}
