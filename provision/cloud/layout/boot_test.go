package layout

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/hosttest"

	"golang.org/x/crypto/ssh"
)

// disk is one that a machine has: a line of lsblk, and what is on it.
type disk struct {
	name      string
	removable int
	gib       int
	model, on string
}

// TestEtcdGetsTheDiskThatIsMeantForIt runs the script on machines as the clouds make them: with another
// disk formatted, etcd's data would be lost at a stop, or the host would never come.
func TestEtcdGetsTheDiskThatIsMeantForIt(t *testing.T) {
	const ebs, store = "Amazon Elastic Block Store", "Amazon EC2 NVMe Instance Storage"
	root := func(name, model string) disk { return disk{name, 0, 50, model, "1 2 vfat"} }
	for name, c := range map[string]struct {
		disks []disk
		want  string // formatted; empty for none
		says  string
	}{
		"AWS with an instance store before it": {[]disk{root("nvme0n1", ebs), {"nvme1n1", 0, 118, store, ""}, {"nvme2n1", 0, 20, ebs, ""}}, "nvme2n1", ""},
		"AWS with the names of its mapping":    {[]disk{root("xvda", ""), {"xvdb", 0, 32, "", ""}, {"xvdf", 0, 20, "", ""}}, "xvdf", ""},
		"GCP with local SSDs":                  {[]disk{root("sda", "PersistentDisk"), {"nvme0n1", 0, 375, "nvme_card0", ""}, {"disk/by-id/google-etcd", 0, 20, "PersistentDisk", ""}}, "disk/by-id/google-etcd", ""},
		"GCP without its links":                {[]disk{root("nvme0n1", "nvme_card-pd"), {"nvme1n1", 0, 375, "nvme_card", ""}, {"nvme0n2", 0, 20, "nvme_card-pd", ""}}, "nvme0n2", ""},
		"vSphere with a floppy":                {[]disk{{"fd0", 1, 0, "", ""}, root("sda", "Virtual disk"), {"sdb", 0, 20, "Virtual disk", ""}}, "sdb", ""},
		"a disk with data is in the way":       {[]disk{root("sda", ""), {"sdf", 0, 20, "", "xfs"}, {"sdg", 0, 20, "", ""}}, "sdg", ""},
		"two that it could be":                 {[]disk{root("sda", ""), {"sdb", 0, 20, "", ""}, {"sdc", 0, 100, "", ""}}, "", "need one empty disk for etcd, found: /dev/sdb\n/dev/sdc"},
		"none":                                 {[]disk{root("sda", ""), {"sdb", 0, 4, "", ""}}, "", "need one empty disk for etcd, found: none"},
	} {
		t.Run(name, func(t *testing.T) {
			formatted, said := bootWith(t, c.disks)
			if formatted != c.want || !strings.Contains(said, c.says) {
				t.Errorf("formatted %q, want %q; said %q", formatted, c.want, said)
			}
		})
	}
}

// bootWith runs the script with these disks and gives the one that it formatted, and what it said. All of
// its paths are below a directory, and every program that would touch this machine is replaced.
func bootWith(t *testing.T, disks []disk) (formatted, said string) {
	t.Helper()
	root := t.TempDir()
	write := func(path, text string) {
		path = filepath.Join(root, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o700)); err != nil {
			t.Fatal(err)
		}
	}
	var table strings.Builder
	for _, d := range disks {
		write("dev/"+d.name, d.on)
		fmt.Fprintf(&table, "/dev/%s disk %d %d %s\n", d.name, d.removable, d.gib<<30, d.model)
	}
	write("disks", table.String())
	write("etc/fstab", "")
	write("bin/lsblk", "#!/bin/sh\ncase \"$*\" in *NAME,TYPE,RM,SIZE,MODEL) cat "+root+"/disks ;; *) shift 4; echo \"$1 $(cat "+root+"$1)\" ;; esac\n")
	write("bin/mkfs.ext4", "#!/bin/sh\necho \"$*\" >>"+root+"/formatted\n")
	write("bin/mountpoint", "#!/bin/sh\nexit 1\n")
	for _, name := range []string{"udevadm", "mount"} {
		write("bin/"+name, "#!/bin/sh\n")
	}
	script := strings.NewReplacer("[ -e \"$disk\" ]", "[ -e \""+root+"$disk\" ]", "-e /dev/", "-e "+root+"/dev/", "/etc/fstab", root+"/etc/fstab", "/var/lib/etcd", root+"/var/lib/etcd").Replace(EtcdDiskScript())
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	cmd.Env = []string{"PATH=" + root + "/bin:" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	done, _ := os.ReadFile(filepath.Join(root, "formatted")) // none: nothing was formatted
	if (err == nil) != (len(done) > 0) {
		t.Errorf("formatted %q and ended with %v: %s", done, err, out)
	}
	return strings.TrimSpace(strings.TrimPrefix(string(done), "-q -L etcd /dev/")), string(out)
}

// TestTheScriptProvesWhatIsThere: keys of the image as well as those that were made at the first boot.
func TestTheScriptProvesWhatIsThere(t *testing.T) {
	dir, want := t.TempDir(), ""
	for i, comment := range []string{"", " root@image with words"} {
		key, err := hosttest.NewKey()
		if err != nil {
			t.Fatal(err)
		}
		line := strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key.PublicKey()))) + comment + "\n"
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("ssh_host_%d_key.pub", i)), []byte(line), 0o644); err != nil {
			t.Fatal(err)
		}
		want += HostKeyProof("NONCE", key.PublicKey()) + "\n"
	}
	here := strings.NewReplacer("/etc/ssh/", dir+"/")
	for range 2 {
		script := exec.CommandContext(t.Context(), "sh", "-euc", here.Replace(HostKeyScript("NONCE")))
		if out, err := script.CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("%v: %s", err, out)
		}
	}
	path := here.Replace(ProofsPath)
	if got, err := os.ReadFile(path); err != nil || string(got) != want || strings.Contains(want, "NONCE") {
		t.Errorf("got %s%v, want\n%s", got, err, want)
	}
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o644 {
		t.Errorf("mode %v %v", info.Mode(), err)
	}
}
