//go:build long || soak

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/components"
	"clusterctl/e2e/harness"
	"clusterctl/e2e/history"
	"clusterctl/provision/inventory"
)

// damageSite is a cluster of three control planes on SSH hosts.
type damageSite struct {
	*harness.Cluster
	rack            *harness.Rack
	planes, workers []string
	machines        inventory.Inventory
	startFiles      map[string]string // the member list with which each etcd member first started
}

// damage is one case of the catalogue.
type damage struct {
	name      string
	inflict   func(t *testing.T, s *damageSite, target string)
	diagnosis []string // what doctor must print
	loss      string   // the announcement that permits the loss of writes that no reachable source has; empty if none may be lost
	destroys  bool     // the repair must discard data
	first     string   // what the first error names; empty: the target
	forks     bool     // the target runs another etcd cluster, so it is no source
}

const (
	startFile  = "/etc/kubernetes/etcd-start.env"
	volumeFile = "/srv/volume/data"
)

// foundSite creates a cluster with the given number of control planes. The machines of the others are ready to join.
func foundSite(t *testing.T, name, version string, founders, workers int) *damageSite {
	t.Helper()
	s := &damageSite{rack: harness.NewRack(t, name+"-rack"), planes: []string{"cp-1", "cp-2", "cp-3"}, startFiles: map[string]string{}}
	s.rack.Layout.Spec.Workers[0].Replicas = workers
	s.machines = s.rack.Machines(t, s.planes...)
	s.workers = inventory.Inventory{Hosts: s.machines.Workers()}.Names()
	if err := os.RemoveAll(filepath.Join(harness.Paths.Work, name)); err != nil { // The machines are new.
		t.Fatal(err)
	}
	text := harness.Replace(t, s.rack.Spec(name, s.machines), " {version: "+harness.KubernetesVersion+"}", "\n    version: "+version)
	s.Cluster = harness.NewCluster(t, name, text+"  addons: {metrics: none}\n")
	s.listPlanes(t, s.planes[:founders]...)
	s.CLI(t, "up", s.Spec, "--yes").Exits(t, 0)
	return s
}

// listPlanes sets the control-plane hosts of the spec.
func (s *damageSite) listPlanes(t *testing.T, names ...string) {
	t.Helper()
	text, err := os.ReadFile(s.Spec)
	if err != nil {
		t.Fatal(err)
	}
	hosts := ""
	for _, name := range names {
		h, _ := s.machines.Get(name)
		hosts += fmt.Sprintf("{name: %s, address: %s}, ", h.Name, h.Address)
	}
	s.Write(t, regexp.MustCompile(`controlPlane: \{hosts: \[.*\]`).ReplaceAllString(string(text), "controlPlane: {hosts: ["+hosts+"]"))
}

// grow adds the missing control planes.
func (s *damageSite) grow(t *testing.T) {
	t.Helper()
	s.listPlanes(t, s.planes...)
	s.CLI(t, "up", s.Spec, "--yes").Exits(t, 0)
	for _, plane := range s.planes {
		s.startFiles[plane] = s.Shell(t, plane, "cat "+startFile)
	}
}

// scenario damages the cluster while clients write to it, and follows doctor.
func (s *damageSite) scenario(d damage, role, target string) harness.Scenario {
	return harness.Scenario{Name: d.name + role, Run: func(t *testing.T, _ *harness.Cluster) {
		for plane, content := range s.startFiles { // An earlier case may have replaced the member.
			s.ShellInput(t, plane, "cat >"+startFile, content+"\n")
		}
		ledger := s.StartLedger(t)
		d.inflict(t, s, target)
		var recoverable sets.Set[string]
		if d.loss != "" {
			recoverable = ledger.Recoverable(t, slices.DeleteFunc(slices.Clone(s.planes), func(name string) bool { return d.forks && name == target })...)
		}
		said := s.FollowDoctor(t, history.Diagnosis{Names: []string{cmp.Or(d.first, target)}, Destroy: d.destroys || d.loss != ""}.Judge, d.diagnosis...)
		acknowledged, lost := ledger.Close(t)
		t.Logf("%d of %d acknowledged writes were lost; sources had %d", len(lost), acknowledged, len(recoverable))
		if needless := lost.Intersection(recoverable); len(needless) > 0 {
			t.Errorf("a reachable source had the lost writes %s:\n%s", sets.List(needless), said)
		}
		if len(lost) > 0 && (d.loss == "" || !strings.Contains(said, d.loss)) {
			t.Errorf("the loss was not announced:\n%s", said)
		}
	}}
}

// reboot cuts a host's power and restores it.
func (s *damageSite) reboot(t *testing.T, name string) {
	t.Helper()
	s.Shell(t, name, "sync -f /var/lib")
	s.rack.PowerOff(t, name)
	s.powerOn(t, name)
}

func (s *damageSite) powerOn(t *testing.T, name string) {
	t.Helper()
	s.rack.PowerOn(t, name)
	_ = s.Host(name).Close() // The connection is from before the boot.
	harness.Eventually(t, time.Minute, name+" has booted", func(ctx context.Context) error {
		_, err := s.TryShell(ctx, name, "true")
		return err
	})
}

// shred returns a command that overwrites a bbolt database, except for its two meta pages.
func shred(database string) string {
	return "tr '\\0' x </dev/zero | dd of=" + database + " bs=4096 seek=2 count=$(($(stat -c %s " + database + ") / 4096 - 2)) conv=notrunc iflag=fullblock status=none"
}

var (
	// https://github.com/etcd-io/etcd/issues/17084
	divergedData = damage{name: "DivergedData", destroys: true, inflict: divergeMember, diagnosis: []string{"replace this etcd member: clusterctl replace "}}

	lostDataDisk = damage{name: "LostDataDisk", destroys: true, diagnosis: []string{"has lost its data and cannot safely restart", "the etcd data is missing from /var/lib/etcd/member"},
		inflict: func(t *testing.T, s *damageSite, target string) {
			s.Shell(t, target, "systemctl stop etcd && rm -r /var/lib/etcd/member")
			s.reboot(t, target)
		}}

	// https://github.com/containerd/containerd/issues/3347
	corruptRuntime = damage{name: "CorruptContainerdDatabase", destroys: true, diagnosis: []string{"containerd is in a crash loop", "its last error was: ", "if that error points to damaged data in /var/lib/containerd, replace the host: clusterctl replace "},
		inflict: func(t *testing.T, s *damageSite, target string) {
			// The volume is mounted where the kubelet mounts those of pods.
			const mount = "/var/lib/kubelet/plugins/test/volume"
			s.Shell(t, target, "systemctl stop containerd && "+shred("/var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db"))
			s.reboot(t, target)
			s.Shell(t, target, "mkdir -p /srv/volume "+mount+" && echo kept >"+volumeFile+" && mount --bind /srv/volume "+mount)
			t.Cleanup(func() {
				if got, err := s.TryShell(context.WithoutCancel(t.Context()), target, "cat "+volumeFile); got != "kept" {
					t.Errorf("the volume has %q: %v", got, err)
				}
			})
		}}
)

// divergeMember changes four bytes of a value in the database of a running member. No backup may then come from it.
func divergeMember(t *testing.T, s *damageSite, target string) {
	value := fmt.Sprintf("good-%d", time.Now().UnixNano())
	s.Shell(t, target, components.Etcdctl+" put /damage "+value)
	harness.Eventually(t, time.Minute, "the member returns a wrong value", func(ctx context.Context) error {
		_, err := s.TryShell(ctx, target, `db=/var/lib/etcd/member/snap/db; systemctl kill --signal STOP etcd
			for at in $(grep -abo `+value+` $db | cut -d: -f1); do printf evil | dd of=$db bs=1 seek=$at conv=notrunc status=none; done
			systemctl kill --signal CONT etcd; `+components.Etcdctl+" put /flush '' && ! grep -aq "+value+" $db && "+components.Etcdctl+" get /damage | grep evil")
		return err
	})
	s.CLI(t, "etcd", "backup", s.Spec).Exits(t, 0).Says(t, "the snapshot is not taken from "+target)
	for _, plane := range s.planes {
		if _, err := s.TryShell(t.Context(), plane, "systemctl start etcd-backup.service"); (err != nil) != (plane == target) {
			t.Errorf("automatic backup on %s: error %v", plane, err)
		}
	}
}
