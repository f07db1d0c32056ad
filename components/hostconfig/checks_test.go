package hostconfig

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"clusterctl/components/resource"
)

func TestFileChecksAreSelectedByPath(t *testing.T) {
	for file, want := range map[string]string{
		"/etc/ssh/sshd_config.d/60-cis.conf":       "sshd login",
		"/etc/ssh/ssh_config":                      "",
		"/etc/sudoers.d/ops":                       "sudoers /etc/sudoers.d/ops",
		"/etc/sudoers.d/ignored.bak":               "",
		"/etc/fstab":                               "fstab /etc/fstab",
		"/etc/nftables.d/a.nft":                    "nftables",
		"/etc/netplan/50.yaml":                     "netplan /etc/netplan",
		"/etc/systemd/system/ssh.service.d/a.conf": "unit ssh.service",
		"/etc/systemd/system/getty@.service":       "",
	} {
		for _, r := range []resource.Resource{resource.File{Path: file, Setting: &resource.Setting{}}, resource.Original{Of: resource.KindFile, Name: file}} {
			var got []string
			for _, c := range ChecksOf(r) {
				got = append(got, strings.TrimSpace(c.Name+" "+c.Subject))
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%T %s: got %q, want %q", r, file, got, want)
			}
		}
	}
}

func TestBootChecksCoverEveryProgram(t *testing.T) {
	var got []string
	for _, c := range BootChecks() {
		got = append(got, strings.TrimSpace(c.Name+" "+c.Subject))
	}
	if want := "sshd, login, sudoers /etc/sudoers, fstab /etc/fstab, nftables, netplan /etc/netplan"; strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFstabCheckRejectsOnlyWhatStopsABoot(t *testing.T) {
	for line, boots := range map[string]bool{
		"tmpfs /new/directory tmpfs defaults 0 0":    true,
		"UUID=missing /data ext4 noatime,nofail 0 2": true,
		"UUID=missing /data ext4 defaults 0 2":       false,
		"/dev/missing /data ext4 defaults 0 2":       false,
		"tmpfs":                                      false,
	} {
		file := t.TempDir() + "/fstab"
		if err := os.WriteFile(file, []byte(line+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.CommandContext(t.Context(), "sh", "-c", CheckScript, "check", "fstab", file, "root").CombinedOutput(); (err == nil) != boots {
			t.Errorf("%s: %v: %s", line, err, out)
		}
	}
}
