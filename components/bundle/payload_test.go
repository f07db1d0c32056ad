package bundle

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"clusterctl/components/release"
	"clusterctl/e2e/testenv"
)

func TestBundledNetfilterToolsUseOnlyTheirOwnLibraries(t *testing.T) {
	if !canPackage(release.Netfilter()) {
		t.Skip("requires a distribution of the Debian family")
	}
	testenv.Commands(t, release.Netfilter().Artifacts[0].Payload.Binaries...)
	r := release.Release{Kubernetes: "v1.0.0", Components: []release.Component{release.Netfilter()}}
	b, err := build(t.Context(), r, Options{Root: "../..", Dir: t.TempDir(), OS: "linux", Arch: runtime.GOARCH})
	if err != nil {
		t.Fatal(err)
	}
	_, sbom, err := b.Files()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"nftables", "iptables", "ipset", "libc6", "libnftnl11"} {
		if !strings.Contains(string(sbom), `"name": "`+name+`"`) {
			t.Errorf("the SBOM does not list %s", name)
		}
	}
	dir := t.TempDir()
	var calls errgroup.Group // the first calls unpack concurrently
	for command, want := range map[string]string{
		"nft --version": "nftables v1.", "iptables -m comment --help": "--comment", "ip6tables-save --version": "nf_tables", "ipset help": "hash:ip",
	} {
		args := strings.Fields(command)
		calls.Go(func() error {
			if err := os.Link(b.Path(b.Artifacts()[0]), filepath.Join(dir, args[0])); err != nil {
				return err
			}
			cmd := exec.CommandContext(t.Context(), filepath.Join(dir, args[0]), args[1:]...)
			cmd.Env = []string{"LD_DEBUG=libs"}
			out, err := cmd.CombinedOutput()
			if !strings.Contains(string(out), want) || strings.Count(string(out), "calling init: ") != strings.Count(string(out), "calling init: "+dir) {
				t.Errorf("%s: want %q and no library of this machine:\n%s", command, want, out)
			}
			return err
		})
	}
	if err := calls.Wait(); err != nil {
		t.Error(err)
	}
}

func TestMissingPayloadNamesItsPackages(t *testing.T) {
	_, err := readPayload(t.Context(), release.Payload{Binaries: []string{"/usr/sbin/absent"}, Packages: []string{"absent"}})
	if err == nil || !strings.Contains(err.Error(), "install their packages: apt-get install absent") {
		t.Errorf("error = %v", err)
	}
}

func TestPayloadOfADisabledArchitectureNamesTheRemedy(t *testing.T) {
	if !canPackage(release.Netfilter()) {
		t.Skip("requires a distribution of the Debian family")
	}
	_, err := toolchain{goarch: "m68k"}.payload(t.Context(), *release.Netfilter().Artifacts[0].Payload)
	if err == nil || !strings.Contains(err.Error(), "enable the architecture: sh -c \"dpkg --add-architecture m68k && apt-get update") {
		t.Errorf("error = %v", err)
	}
}
