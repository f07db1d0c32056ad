package simulation

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/history"
)

const mountAdvice = "mount the disk at /var/lib/etcd; if the disk is dead, remove its entry from /etc/fstab or disable its mount unit instead"

// bootWithoutEtcdDisk starts a host whose fstab has an entry for etcd's data that is not mounted.
func (s *site) bootWithoutEtcdDisk(name string) {
	s.Write(name, "/etc/fstab", "LABEL=etcd /var/lib/etcd ext4 nofail 0 2\n", 0o644)
	s.Inflict(history.LoseDisk, name)
	s.Pass(2 * time.Minute)
}

// requireFirstStep requires doctor's first step, and that no step discards data.
func (s *site) requireFirstStep(action string) {
	s.t.Helper()
	var report struct {
		NextSteps []struct {
			Action       string
			DiscardsData bool
		}
	}
	must(s.t, json.Unmarshal([]byte(s.exits(1, "doctor -o json").Stdout), &report))
	if len(report.NextSteps) == 0 || report.NextSteps[0].Action != action {
		s.t.Errorf("steps %+v", report.NextSteps)
	}
	for _, step := range report.NextSteps {
		if step.DiscardsData {
			s.t.Errorf("a step discards data: %s", step.Action)
		}
	}
}

func TestUnmountedDiskOfTheOnlyMemberIsNotRestoredOver(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.more = "host: {ignorePreflight: [mounts]},"
		s.reach("cp-1 w-1")
		s.exits(0, "etcd backup")
		s.bootWithoutEtcdDisk("cp-1")
		s.requireFirstStep(mountAdvice)
		changes := s.record("etcd")
		requireUnsaid(t, s.exits(1, "up --yes", mountAdvice), "restore a backup")
		s.exits(1, "etcd restore --from latest --yes", mountAdvice)
		if len(*changes) > 0 {
			t.Errorf("changes: %s", strings.Join(*changes, "\n"))
		}
		s.Write("cp-1", "/etc/fstab", "# LABEL=etcd /var/lib/etcd ext4 nofail 0 2\n", 0o644)
		s.exits(0, "etcd restore --from latest --yes")
	})
}

func TestUnmountedDiskOfAMemberIsNotReplaced(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 cp-2 cp-3")
		s.bootWithoutEtcdDisk("cp-2")
		s.requireFirstStep(mountAdvice)
		s.exits(1, "replace SPEC cp-2 --yes", mountAdvice)
		s.Write("cp-2", "/etc/fstab", "", 0o644)
		s.exits(0, "replace SPEC cp-2 --yes")
	})
}

func TestMissingMountStopsOnlyWhatItEndangers(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		const entry = "LABEL=data /var/lib ext4 nofail 0 2\n"
		s.Write("cp-1", "/etc/fstab", entry, 0o644)
		s.layOut("cp-1 w-1")
		s.exits(1, "up --yes", "the file system for /var/lib is not mounted, so etcd's data on it is not visible")
		s.Write("cp-1", "/etc/fstab", "", 0o644)
		s.reach("cp-1 w-1")
		s.exits(0, "etcd backup")

		s.Write("w-1", "/etc/fstab", entry, 0o644)
		s.exits(1, "doctor", "containerd's data on it is not visible", "mount the disk at /var/lib; then reboot the host")
		s.Write("cp-1", "/etc/fstab", entry, 0o644)
		s.exits(0, "up --yes", "mounting it would hide the current data", "stop etcd.service, move its data to the disk, and mount the disk at /var/lib")
		s.exits(1, "etcd restore --from latest --yes", `the "mounts" check failed on cp-1`)
	})
}

const unmountAdvice = "unmount /var/lib/etcd, and disable any /etc/fstab entry or mount unit for it; to use that disk, stop etcd.service and copy the data there before you mount it again; if the covered data is obsolete, move it away instead"

func TestCoveredDataOfTheOnlyMemberIsNotRestoredOver(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.more = "host: {ignorePreflight: [mounts]},"
		s.reach("cp-1 w-1")
		s.exits(0, "etcd backup")
		s.backUpNewerDataOnHost()
		s.CoverEtcd("cp-1", true)
		s.Pass(2 * time.Minute)
		s.requireFirstStep(unmountAdvice)
		changes := s.record("etcd")
		requireUnsaid(t, s.exits(1, "up --yes", unmountAdvice), "restore a backup")
		s.exits(1, "etcd restore --from latest --yes", "the mount at /var/lib/etcd covers etcd's data", unmountAdvice)
		s.layOut("cp-2 w-1")
		s.exits(1, "etcd restore --from latest --yes", unmountAdvice)
		s.layOut("cp-1 w-1")
		if len(*changes) > 0 {
			t.Errorf("changes: %s", strings.Join(*changes, "\n"))
		}
		s.CoverEtcd("cp-1", false)
		s.exits(0, "up --yes")
		s.requireNewerData(true)
	})
}

func TestCoveredDataOfAMemberIsNotReplaced(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 cp-2 cp-3")
		s.CoverEtcd("cp-2", true)
		s.Pass(2 * time.Minute)
		s.requireFirstStep(unmountAdvice)
		s.exits(1, "replace SPEC cp-2 --yes", unmountAdvice)
		s.exits(1, "replace SPEC cp-2 --yes --force", unmountAdvice)
		s.CoverEtcd("cp-2", false)
		s.exits(0, "up --yes")
		s.requireMembers("cp-1 cp-2 cp-3")
	})
}
