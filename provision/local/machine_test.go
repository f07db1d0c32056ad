package local

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/moby/sys/mountinfo"

	"clusterctl/provision/inventory"
)

func wantEnd(t *testing.T, err error, end string) {
	t.Helper()
	if err == nil || !strings.HasSuffix(err.Error(), end) {
		t.Errorf("error %v does not end in %q", err, end)
	}
}

func TestAClusterDeletedMeanwhileSaysWhatUpWouldDo(t *testing.T) {
	wantEnd(t, deletedMeanwhile("dev"), "; if you want a new, empty cluster with this name: clusterctl up SPEC")
}

func TestAMachineThatCannotRunHostsSaysWhatItLacks(t *testing.T) {
	_, err := New(Options{Runc: filepath.Join(t.TempDir(), "runc")}).inspect()
	if os.Geteuid() == 0 {
		wantEnd(t, err, "; build the bundle for the spec's Kubernetes version: clusterctl bundle build --kubernetes VERSION")
	} else {
		wantEnd(t, err, "; run the same command as root")
	}
	memory := &mountinfo.Info{FSType: "cgroup", Mountpoint: "/sys/fs/cgroup/memory", VFSOptions: "rw,memory"}
	wantEnd(t, checkCgroups([]*mountinfo.Info{memory}),
		`; run: sh -c "mkdir -p /sys/fs/cgroup/systemd && mount -t cgroup -o none,name=systemd cgroup /sys/fs/cgroup/systemd"`)
	systemd := &mountinfo.Info{FSType: "cgroup", Mountpoint: "/sys/fs/cgroup/systemd", VFSOptions: "rw,xattr,name=systemd"}
	if err := checkCgroups([]*mountinfo.Info{memory, systemd}); err != nil {
		t.Error(err)
	}
}

// TestADiskKeepsItsAddressAndWhatItStandsOn: certificates hold the one, and the kernel needs the other.
func TestADiskKeepsItsAddressAndWhatItStandsOn(t *testing.T) {
	d, tree := disk{t.TempDir()}, filepath.Join(t.TempDir(), "tree")
	if err := os.Mkdir(tree, 0o755); err != nil {
		t.Fatal(err)
	}
	address := netip.MustParseAddr("10.89.7.21")
	if _, err := d.prepare([]string{tree}, address); err != nil {
		t.Fatal(err)
	}
	if err := d.checkAddress(inventory.Host{Address: address}); err != nil {
		t.Error(err)
	}
	wantEnd(t, d.checkAddress(inventory.Host{Address: address.Next()}), "; restore the previous order, and add new pools at the end")
	if err := os.Remove(tree); err != nil {
		t.Fatal(err)
	}
	_, err := d.prepare([]string{t.TempDir()}, address)
	wantEnd(t, err, "; restore that directory, or remove the cluster: clusterctl down SPEC")
}

// TestAClusterBelongsToAStateDirectoryThatIsThere: a project that was moved takes its cluster along, and the cluster of one
// that was deleted can still be removed.
func TestAClusterBelongsToAStateDirectoryThatIsThere(t *testing.T) {
	l, err := newLayout(example())
	if err != nil {
		t.Fatal(err)
	}
	if l.cluster, err = filepath.Rel(dataDir, t.TempDir()); err != nil {
		t.Fatal(err)
	}
	first, moved := New(Options{StateDir: t.TempDir()}), New(Options{StateDir: t.TempDir()})
	if err := first.recordOwner(l); err != nil {
		t.Fatal(err)
	}
	wantEnd(t, moved.checkOwner(l), "; use the spec that created the existing cluster, or change metadata.name")
	if err := os.Remove(first.opts.StateDir); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(moved.checkOwner(l), moved.recordOwner(l), os.Mkdir(first.opts.StateDir, 0o700)); err != nil {
		t.Fatal(err)
	}
	wantEnd(t, first.checkOwner(l), "; use the spec that created the existing cluster, or change metadata.name")
}

func TestOtherRoutesToTheSubnet(t *testing.T) {
	subnet := netip.MustParsePrefix("10.89.7.0/24")
	for _, c := range []struct {
		route  string
		exists bool
		want   string // end of the error; empty: it does no harm
	}{
		{"10.0.0.0/8", true, ""}, // a VPN's
		{"10.0.0.0/8", false, "; set spec.provider.local.subnet to a free range"},
		{"10.89.7.0/24", true, "; remove that route while you use the cluster, for example by disconnecting a VPN"},
		{"10.89.7.11/32", true, "; remove that route while you use the cluster, for example by disconnecting a VPN"},
	} {
		err := checkRoute(subnet, netip.MustParsePrefix(c.route), "tun0", c.exists)
		if c.want != "" {
			wantEnd(t, err, c.want)
		} else if err != nil {
			t.Errorf("%s: %v", c.route, err)
		}
	}
}

func TestHostsThatAnotherRunWorksOnAreWaitedForAWhile(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		held, err := lockDir(t.Context(), dir)
		if err != nil {
			t.Fatal(err)
		}
		defer held.release()
		_, err = lockDir(t.Context(), dir)
		wantEnd(t, err, "locked by another process; wait for that process to finish")
	})
}
