package apply

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/phases/model/plan"
)

const (
	volume      = "/var/lib/data/pv"
	volumeMount = "/var/lib/kubelet/pods/1/volumes/kubernetes.io~local-volume/pv"
)

// mountVolume bind-mounts a directory with canary files. Below /var/lib, source and target share a file system.
func (m machine) mountVolume(t *testing.T, target string) {
	t.Helper()
	m.sh(t, "mkdir -p "+volume+"/empty '"+target+"' && touch "+volume+"/canary "+volume+"/x.former && mount --bind "+volume+" '"+target+"'")
}

func (m machine) requireVolume(t *testing.T) {
	t.Helper()
	if got := m.sh(t, "ls "+volume); got != "canary\nempty\nx.former" {
		t.Errorf("the volume holds %q", got)
	}
}

func TestRemoveUnmountsVolumesByRealPath(t *testing.T) {
	claim := claimOf(t, "uid-1", "")
	for name, layout := range map[string]string{
		"directory":               "true",
		"symlink":                 "mkdir data/kubelet && ln -s /var/lib/data/kubelet kubelet",
		"special characters":      `mkdir 'data/a 1\b*' && ln -s 'data/a 1\b*' kubelet`,
		"symlink for pods":        "mkdir kubelet data/pods && ln -s ../data/pods kubelet/pods",
		"bind mount":              "mkdir kubelet data/kubelet && mount --bind data/kubelet kubelet",
		"symlinks to shared disk": "ln -s data kubelet && ln -s data containerd",
		"mount of shared disk":    "mkdir kubelet && mount --bind data kubelet",
		"binaries on shared disk": "ln -s /var/lib/data /opt/clusterctl",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t)
			m.sh(t, "cd /var/lib && mkdir data && "+layout)
			m.join(t, claim)
			m.sh(t, "touch /var/lib/kubelet/graceful_node_shutdown_state")
			m.mountVolume(t, volumeMount)
			m.mountVolume(t, volumeMount)
			m.mountVolume(t, "/var/lib/kubelet/pods/1/volume-subpaths/my data/0")
			v := vacant(claim)
			v.Owned = append(v.Owned, resource.Artifact{Host: "w-1", Path: "/opt/clusterctl/kubernetes/v1/kubelet"})
			if _, err := Remove(t.Context(), m, v); err != nil {
				t.Error(err)
			}
			m.requireVolume(t)
			m.sh(t, "! grep /pods/1/ /proc/self/mountinfo && test ! -e /var/lib/kubelet/pods && test ! -e /opt/clusterctl/kubernetes")
			m.sh(t, "test ! -e /var/lib/kubelet/graceful_node_shutdown_state")
		})
	}
}

func TestRemoveCleansACustomKubeletDirectory(t *testing.T) {
	claim, m := claimOf(t, "uid-1", ""), newMachine(t)
	m.join(t, claim)
	m.mountVolume(t, "/var/lib/data/pods/1/volumes/pv")
	v := vacant(claim)
	v.KubeletDir = "/var/lib/data"
	if _, err := Remove(t.Context(), m, v); err != nil {
		t.Error(err)
	}
	m.requireVolume(t)
	m.sh(t, "! grep /pods/1/ /proc/self/mountinfo && test ! -e /var/lib/data/pods && test ! -e /var/lib/kubelet")
}

func TestRemoveDeletesInterruptedKubeletCheckpoints(t *testing.T) {
	claim, m := claimOf(t, "uid-1", ""), newMachine(t)
	m.join(t, claim)
	m.sh(t, "mkdir -p /var/lib/data/.1 && cd /var/lib/data && install -m 644 /dev/null .2 && umask 077 && touch .2647989424 .3-notes ../kubelet/.42")
	v := vacant(claim)
	v.KubeletDir = "/var/lib/data"
	if _, err := Remove(t.Context(), m, v); err != nil {
		t.Error(err)
	}
	m.sh(t, "cd /var/lib/data && test ! -e .2647989424 && test ! -e ../kubelet && ls -d .1 .2 .3-notes")
}

func TestRemoveStopsIfUnmountFails(t *testing.T) {
	claim, m := claimOf(t, "uid-1", ""), newMachine(t)
	m.join(t, claim)
	m.mountVolume(t, volumeMount)
	m.sh(t, "ln -s /bin/false /usr/local/sbin/umount")
	_, err := Remove(t.Context(), m, vacant(claim))
	if err == nil || !strings.HasSuffix(err.Error(), "still mounted:\n  "+volumeMount+"; unmount them and run the same command again") {
		t.Errorf("error %v", err)
	}
	m.sh(t, "test -e /var/lib/etcd/member && test -e /etc/kubernetes/kubelet.conf && rm /usr/local/sbin/umount")
	if _, err := Remove(t.Context(), m, vacant(claim)); err != nil {
		t.Error(err)
	}
	m.requireVolume(t)
}

func TestRemoveKeepsAndReportsOtherMounts(t *testing.T) {
	claim, m := claimOf(t, "uid-1", ""), newMachine(t)
	m.join(t, claim)
	targets := []string{
		"/var/lib/etcd/backups", "/var/lib/etcd/member/x", "/var/lib/containerd/x/y", "/var/lib/cni/flannel/x", "/var/lib/clusterctl/former/x",
		"/var/log/pods/x", "/var/log/kubernetes", "/opt/containerd/x", "/opt/clusterctl/kubernetes/x",
	}
	for _, target := range append(targets, "/etc/kubernetes/shared") {
		m.mountVolume(t, target)
	}
	foreign, err := Remove(t.Context(), m, vacant(claim))
	if err == nil {
		t.Error("the host is reported clean, but etcd data remains")
	}
	for _, target := range targets {
		if !slices.Contains(foreign, target) {
			t.Errorf("%s is not among %q", target, foreign)
		}
	}
	m.requireVolume(t)
}

func TestDeletingTreeStopsAtBindMount(t *testing.T) {
	m := newMachine(t)
	m.mountVolume(t, "/var/lib/registry/.certs/shared")
	m.sh(t, "ln -s /var/lib/registry /etc/registry")
	tree := resource.NoTree{Host: "w-1", Path: "/etc/registry"}
	if err := Host(t.Context(), m, []plan.Step{{Verb: plan.Delete, Key: tree.Key(), Want: tree}}, func(plan.Step) {}); err == nil {
		t.Error("no error")
	}
	m.requireVolume(t)
}
