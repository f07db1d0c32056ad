//go:build soak

package realvm

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/apicheck"
)

const gib = 1 << 30

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

// image is a directory that testdata/image.sh has written.
type image string

// cachedImage builds an image, unless the cache has one from the same inputs. If reset is not empty, the image boots
// once and runs that script, which must end with poweroff.
func cachedImage(t *testing.T, system, reset string, args ...string) image {
	t.Helper()
	inputs := fmt.Sprint(reset, args)
	for _, name := range []string{"image.sh", "vmware-rpctool"} {
		text, err := os.ReadFile(filepath.Join("testdata", name))
		must(t, err)
		inputs += string(text)
	}
	dir := filepath.Join(apicheck.CacheDir(t), "real-vm-clouds", system)
	stamp, digest := filepath.Join(dir, "inputs"), fmt.Sprintf("%x", sha256.Sum256([]byte(inputs)))
	if have, _ := os.ReadFile(stamp); string(have) == digest {
		return image(dir)
	}
	cmd := exec.CommandContext(t.Context(), "testdata/image.sh", append([]string{dir, system}, args...)...)
	cmd.Env = append(os.Environ(), "RESET="+reset)
	run(t, cmd)
	if reset != "" {
		image(dir).reset(t)
	}
	must(t, os.WriteFile(stamp, []byte(digest), 0o600))
	return image(dir)
}

// reset runs /root/reset in a VM without a network.
func (i image) reset(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	console := filepath.Join(t.TempDir(), "console")
	const script = `systemd.run="/bin/sh -ex /root/reset" systemd.run_success_action=none systemd.run_failure_action=poweroff`
	run(t, i.qemu(ctx, console, script, scsiDisks(filepath.Join(string(i), "disk"))))
	out, err := os.ReadFile(console)
	if must(t, err); !strings.Contains(string(out), "+ poweroff") {
		t.Fatalf("the script failed in the template:\n%s", out)
	}
}

// qemu returns the command that boots the image's kernel under software emulation. The CPU does not identify QEMU, so
// the guest takes its platform from SMBIOS.
func (i image) qemu(ctx context.Context, console, kernelArgs string, hardware []string) *exec.Cmd {
	return exec.CommandContext(ctx, "qemu-system-x86_64", append([]string{
		"-machine", "pc,vmport=off", "-accel", "tcg", "-cpu", "qemu64,tcg-cpuid=off", "-m", "1024", "-nodefaults", "-display", "none", "-serial", "file:" + console,
		"-kernel", filepath.Join(string(i), "kernel"), "-initrd", filepath.Join(string(i), "initrd"), "-device", "virtio-rng-pci,addr=9",
		"-append", "root=LABEL=root ro console=ttyS0 loglevel=4 no_timer_check mitigations=off nowatchdog systemd.default_device_timeout_sec=600 " + kernelArgs,
	}, hardware...)...)
}

// vm is a running clone of an image. Its network has no route to this machine or to the outside.
type vm struct {
	address string // in its own network
	sshd    string // on this machine
}

// machine describes a VM as its cloud would create it.
type machine struct {
	address          string
	rootGiB, etcdGiB int64
	disks            func(paths ...string) []string
	network          string // options of QEMU's user network
	hardware         []string
}

// boot clones the image, and runs the clone until the test ends. After a failure, it prints the console output.
func (i image) boot(t *testing.T, m machine) vm {
	t.Helper()
	dir := t.TempDir()
	root, etcd, console := filepath.Join(dir, "root"), filepath.Join(dir, "etcd"), filepath.Join(dir, "console")
	run(t, exec.CommandContext(t.Context(), "cp", "--sparse=always", filepath.Join(string(i), "disk"), root))
	must(t, os.Truncate(root, m.rootGiB*gib))
	must(t, os.WriteFile(etcd, nil, 0o600))
	must(t, os.Truncate(etcd, m.etcdGiB*gib))

	free, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, free.Close())
	v := vm{address: m.address, sshd: free.Addr().String()}
	network := fmt.Sprintf("user,id=net,restrict=on,ipv6=off,hostfwd=tcp:%s-%s:22,%s", v.sshd, v.address, m.network)
	cmd := i.qemu(t.Context(), console, "", slices.Concat(m.disks(root, etcd), m.hardware, []string{"-netdev", network}))
	var messages strings.Builder
	cmd.Stderr = &messages
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // The end of the test kills it.
		if out, _ := os.ReadFile(console); t.Failed() {
			t.Logf("QEMU's messages:\n%s\nconsole output:\n%s", messages.String(), out)
		}
	})
	return v
}

func drive(n int, path string) string {
	return fmt.Sprintf("file=%s,id=disk%d,if=none,format=raw,cache=unsafe,discard=unmap", path, n)
}

// scsiDisks attaches disks to a VMware Paravirtual controller.
func scsiDisks(paths ...string) []string {
	args := []string{"-device", "pvscsi,addr=4"}
	for n, path := range paths {
		args = append(args, "-drive", drive(n, path), "-device", fmt.Sprintf("scsi-hd,drive=disk%d,scsi-id=%[1]d", n))
	}
	return args
}

// nvmeDisks gives each disk its own controller, like EBS.
func nvmeDisks(paths ...string) (args []string) {
	for n, path := range paths {
		args = append(args, "-drive", drive(n, path), "-device", fmt.Sprintf("nvme,drive=disk%d,serial=vol%[1]d,addr=%d", n, 4+n))
	}
	return args
}
