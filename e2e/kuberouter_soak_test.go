//go:build soak

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/image"
)

// kubeRouterVersion has known vulnerabilities. It runs only on test hosts.
const kubeRouterVersion = "v2.1.0"

func kubeRouterImage(t *testing.T) []byte {
	archive, err := image.Cached(filepath.Join(harness.Paths.Cache, "kube-router", kubeRouterVersion+".tar"), func() (map[string]v1.Image, error) {
		contents := []image.Content{
			image.DebianPackages(t.Context(), "iptables", "ipset", "iproute2"),
			image.GoBinary(t.Context(), "kube-router", "github.com/cloudnativelabs/kube-router/v2/cmd/kube-router", kubeRouterVersion),
		}
		for _, tool := range []string{"iptables", "iptables-save", "iptables-restore", "ip6tables", "ip6tables-save", "ip6tables-restore"} {
			contents = append(contents, image.Symlink("usr/sbin/"+tool, "xtables-nft-multi"))
		}
		built, err := image.Build(v1.Config{Env: []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}}, contents...)
		return map[string]v1.Image{"localhost/kube-router:test": built}, err
	})
	if err != nil {
		t.Fatal(err)
	}
	return archive
}

// newKubeRouterCluster returns three hosts that have kube-router's image. The next spec names its DaemonSet.
func newKubeRouterCluster(t *testing.T, name, network, version string) trialCluster {
	archive := kubeRouterImage(t)
	c := trialCluster{version: version, network: "cni: none"}.start(t, name, network, 2)
	for _, h := range c.hosts {
		if err := image.Import(t.Context(), c.Host(h.Name), archive); err != nil {
			t.Fatal(err)
		}
	}
	c.network += ", daemonSet: kube-system/kube-router, ports: [tcp/179]"
	return c
}

// TestKubeRouter changes, reboots and upgrades hosts whose CNI clusterctl does not know.
//
//suite:make former-bundle package-mmdebstrap
func TestKubeRouter(t *testing.T) {
	c := newKubeRouterCluster(t, "router", "10.89.13", harness.FormerVersion)
	c.keepPoweredOn(t)
	addon := "manifests: [{name: kube-router, namespace: kube-system, path: " + harness.Manifest(t, "kube-router.yaml") + "}]"
	succeeds := func(t *testing.T, command string, args ...string) {
		c.Write(t, c.spec(c.Name, "", "", addon))
		if out := c.CLI(t, append([]string{command, c.Spec, "--yes"}, args...)...).Exits(t, 0).Stderr; strings.Contains(out, "not tested") {
			t.Errorf("%s has skipped a test:\n%s", command, out)
		}
		c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	}
	succeeds(t, "up")
	for _, change := range []harmfulChange{
		firewallRestart,
		{name: "NoMasquerading", workers: true, says: "an address outside the cluster", settings: oneshot("iptables -t nat -F POSTROUTING")},
		{name: "BGPPort", workers: true, says: "cannot reach TCP port 179", settings: oneshot("iptables -I INPUT -p tcp --syn --dport 179 -j DROP")},
	} {
		t.Run(change.name, func(t *testing.T) { c.try(t, change, addon) })
	}
	t.Run("Reboot", func(t *testing.T) { succeeds(t, "reboot", c.hosts[1].Name) })
	c.version = harness.KubernetesVersion
	t.Run("Upgrade", func(t *testing.T) { succeeds(t, "upgrade") })
}
