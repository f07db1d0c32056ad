package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/history"
	"clusterctl/e2e/sim"
)

const (
	oldestVersion = "v1.34.5"
	olderVersion  = "v1.35.12"
	newestVersion = "v1.38.0"
)

func (s *site) bundleDir() string { return filepath.Join(filepath.Dir(s.dir), "bundles") }

func (s *site) addBundles(versions ...string) {
	for _, version := range versions {
		_, err := sim.WriteTinyBundle(s.bundleDir(), version, "arm64")
		must(s.t, err)
	}
}

// layOutPools writes a spec with the pool "canary" of w-1, and the pool "held" of w-2, whose version may be empty.
func (s *site) layOutPools(cluster, held string) {
	s.version = cluster
	s.layOut("cp-1 w-1 w-2")
	if held != "" {
		held = "kubernetesVersion: " + held + ", "
	}
	s.edit("{name: default, hosts", "{name: canary, hosts")
	s.edit("{name: w-2,", fmt.Sprintf("]}, {name: held, %shosts: [{name: w-2,", held))
}

func TestPoolStaysOnItsVersionThroughEveryCommand(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.layOutPools(versions[0], "")
		s.exits(0, "up --yes")
		s.layOutPools(versions[1], versions[0])
		restarts := s.record(`^w-2: .*(kubelet|kube-proxy)`)
		s.exits(0, "up --yes")
		if len(*restarts) > 0 {
			t.Errorf("the upgrade changes the held pool: %q", *restarts)
		}
		s.exits(0, "etcd backup")
		for _, command := range []string{
			"status", "doctor", "up --yes", "certs rotate --yes", "certs rotate --ca cluster --restart-pods --yes", "etcd backup", "reboot --yes",
			"replace SPEC w-2 --force --yes", "etcd restore --from latest --yes",
		} {
			s.exits(0, command)
			s.requireKubelets(versions[1], "cp-1", "w-1")
			s.requireKubelets(versions[0], "w-2")
		}
		s.exits(0, "plan --detailed-exitcode")

		s.layOutPools(versions[1], "")
		for _, command := range []string{"certs rotate --ca etcd --yes", "replace SPEC w-2 --force --yes"} { // Only up applies the new version.
			s.exits(0, command)
			s.requireKubelets(versions[0], "w-2")
		}
		if got := fmt.Sprint(s.drains("up")); got != "map[w-2:1]" {
			t.Errorf("drains %s", got)
		}
		s.requireKubelets(versions[1], "w-2")
		s.exits(0, "plan --detailed-exitcode")
	})
}

func TestPoolVersionNeedsItsBundleAndConsentToADowngrade(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.layOutPools(versions[1], olderVersion)
		if r := s.run("up --yes", nil); r.Code == 0 || !strings.Contains(r.Stderr, "bundle build --kubernetes "+olderVersion) {
			t.Fatalf("exit code %d without the pool's bundle:\n%s", r.Code, tail(r))
		}
		s.addBundles(olderVersion)
		s.exits(0, "up --yes")
		s.requireKubelets(olderVersion, "w-2")

		s.layOutPools(versions[1], versions[0])
		s.exits(0, "up --yes")
		s.requireKubelets(versions[0], "w-2")
		s.layOutPools(versions[1], olderVersion)
		s.requireUnchanged(3, "up --yes", "--allow-downgrade")
		s.exits(0, "upgrade --allow-downgrade --yes")
		s.requireKubelets(olderVersion, "w-2")

		must(t, os.RemoveAll(filepath.Join(s.bundleDir(), olderVersion+"-linux-arm64"))) // as in a colleague's clone
		s.exits(0, "status")
		s.exits(0, "plan --detailed-exitcode")
		s.exits(0, "certs revoke --leaked kubeconfig --yes")
		s.requireKubelets(olderVersion, "w-2")
	})
}

func TestHeldWorkerThatWasOffFollowsItsPoolLater(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.addBundles(olderVersion)
		s.layOutPools(versions[1], olderVersion)
		s.exits(0, "up --yes")
		s.Inflict(history.PowerOff, "w-2")
		s.layOutPools(versions[1], versions[0])
		s.exits(4, "up --yes")
		s.powerOn("w-2")
		s.exits(0, "up --yes")
		s.requireKubelets(versions[0], "w-2")
	})
}

func TestPoolStaysOnItsVersionDuringAnEmulation(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.addBundles(olderVersion)
		s.layOutPools(versions[0], olderVersion)
		s.exits(0, "up --yes")
		s.more = "upgradePolicy: {emulate: true},"
		s.layOutPools(versions[1], olderVersion)
		s.exits(0, "up --yes")
		s.exits(0, "status")
		s.requireKubelets(versions[0], "cp-1", "w-1")
		s.requireKubelets(olderVersion, "w-2")
	})
}

// drains runs a command, and counts the drains of each worker.
func (s *site) drains(command string) map[string]int {
	out, draining := map[string]int{}, map[string]bool{}
	for _, e := range rolloutEvents(s.t, s.exits(0, command+" --yes -o json").Stderr) {
		for _, name := range e.workers() {
			now := e.Current[name] == "draining"
			if now && !draining[name] {
				out[name]++
			}
			draining[name] = now
		}
	}
	return out
}

func TestChainDrainsEachWorkerOnce(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.addBundles(olderVersion, newestVersion)
		s.layOutPools(olderVersion, "")
		s.exits(0, "up --yes")
		s.layOutPools(newestVersion, versions[1])
		if got := fmt.Sprint(s.drains("upgrade --chain")); got != "map[w-1:1 w-2:1]" {
			t.Errorf("drains %s", got)
		}
		s.requireKubelets(newestVersion, "cp-1", "w-1")
		s.requireKubelets(versions[1], "w-2")
		s.exits(0, "status")
		s.exits(0, "plan --detailed-exitcode")
	})
}

func TestChainDrainsTwiceIfTheSkewRequiresItAndStopsAtAPause(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.addBundles(oldestVersion, olderVersion, newestVersion)
		s.layOutPools(oldestVersion, "")
		s.exits(0, "up --yes")
		s.layOutPools(newestVersion, "")
		if got := fmt.Sprint(s.drains("upgrade --chain --pause-after w-1")); got != "map[w-1:1]" {
			t.Errorf("drains before the pause: %s", got)
		}
		s.requireKubelets(versions[1], "cp-1", "w-1")
		s.requireKubelets(oldestVersion, "w-2")
		if got := fmt.Sprint(s.drains("upgrade --chain")); got != "map[w-1:1 w-2:2]" {
			t.Errorf("drains after the pause: %s", got)
		}
		s.requireKubelets(newestVersion, "cp-1", "w-1", "w-2")
	})
}
