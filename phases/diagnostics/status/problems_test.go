package status

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components/etcd"
	"clusterctl/components/network"
	"clusterctl/components/renewal"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func lines(faults []finding.Finding) []string {
	var out []string
	for _, f := range faults {
		out = append(out, f.Text())
	}
	return out
}

func TestUnitsThatDoNotRunAndAnAddressThatIsGoneAreNamed(t *testing.T) {
	h := inventory.Host{Name: "cp-2", Address: netip.MustParseAddr("192.0.2.12")}
	const units = "disk /opt/clusterctl/kubernetes/v1.37.4/\nrunning kubelet.service /opt/clusterctl/kubernetes/v1.37.4/kubernetes\n"
	for text, want := range map[string][]string{
		units + "2: eth0    inet 192.0.2.12/24 scope global eth0\n":                                 nil,
		units + "down flanneld.service inactive\n2: eth0    inet 192.0.2.12/24 scope global eth0\n": {"cp-2: flanneld.service is inactive"},
		units + "2: eth0    inet 192.0.2.77/24 scope global dynamic eth0\n": {
			"cp-2: the host no longer has its address 192.0.2.12 (current addresses: 192.0.2.77); restore the address, or update it in the spec and run: clusterctl up SPEC"},
		units: nil, // a host without the program ip says nothing
	} {
		if got := lines(slices.Concat(inactiveUnits(h.Name, observe.ParseVitals(text)), lostAddress(h, observe.ParseVitals(text)))); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestAPodNetworkThatCountsInsteadOfOursIsNamed(t *testing.T) {
	for _, c := range []struct {
		cni   string
		files []string
		want  []string
	}{
		{"flannel", []string{"05-old.conflist", "10-flannel.conflist", "87-podman-bridge.conflist"}, []string{"w-1: pods use the CNI configuration /etc/cni/net.d/05-old.conflist instead of the cluster's own"}},
		{"flannel", []string{"10-flannel.conflist", "87-podman-bridge.conflist", "00-readme.txt"}, nil},
		{"none", []string{"05-cilium.conflist", "10-flannel.conflist"}, nil}, // the user brings the network
	} {
		dir := t.TempDir()
		if err := os.MkdirAll(dir+"/etc/cni/net.d", 0o755); err != nil {
			t.Fatal(err)
		}
		for _, name := range c.files {
			if err := os.WriteFile(filepath.Join(dir, "/etc/cni/net.d", name), nil, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		out, err := exec.Command("sh", "-c", strings.ReplaceAll(observe.VitalsScript, "/etc/cni/", dir+"/etc/cni/")).Output()
		if err != nil {
			t.Fatal(err)
		}
		got := lines(foreignNetworks("w-1", network.Of(spec.Network{CNI: c.cni}), observe.ParseVitals(strings.ReplaceAll(string(out), dir, ""))))
		if !slices.Equal(got, c.want) {
			t.Errorf("%v: %q, want %q", c.files, got, c.want)
		}
	}
}

// TestTheLastProvenBackupIsKnown from the metrics that control planes write, and one that is long ago is a problem.
func TestTheLastProvenBackupIsKnown(t *testing.T) {
	answer := func(name string, at time.Time) Host {
		report := filepath.Join(t.TempDir(), "drill.prom")
		text := fmt.Sprintf("# TYPE clusterctl_proven_restore_keys gauge\nclusterctl_proven_restore_timestamp_seconds %d\nclusterctl_proven_restore_duration_seconds 41\nclusterctl_proven_restore_keys 12345\n", at.Unix())
		if err := os.WriteFile(report, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command("sh", "-c", strings.Replace(observe.VitalsScript, etcd.DrillReport, report, 1), "versions").Output()
		if err != nil {
			t.Fatal(err)
		}
		return Host{Name: name, vitals: observe.ParseVitals(string(out))}
	}
	now := time.Unix(1800000000, 0)
	for days, want := range map[int][]string{
		7: nil,
		9: {"cp-1: no etcd restore test has succeeded since 2027-01-06; run a restore test: clusterctl etcd restore dev.yaml --from cp-1:latest --verify-only",
			"cp-2: no etcd restore test has succeeded since 2027-01-06; run a restore test: clusterctl etcd restore dev.yaml --from cp-2:latest --verify-only"},
	} {
		at := now.AddDate(0, 0, -days)
		s := Status{At: now, Hosts: []Host{answer("cp-1", at.Add(-time.Hour)), answer("cp-2", at), {Name: "w-1"}}}
		var told []finding.Finding
		s.readProofs("dev.yaml", func(f finding.Finding) { told = append(told, f) })
		if want := (Proof{"cp-2", observe.RestoreTest{At: at, Took: 41 * time.Second, Keys: 12345}}); s.Proven != want {
			t.Errorf("%+v, want %+v", s.Proven, want)
		}
		if !slices.Equal(lines(told), want) {
			t.Errorf("%d days: %q, want %q", days, lines(told), want)
		}
	}
}

// TestAHostKnowsBestHowLongItsCertificatesLast, and says which could not be renewed and what of the nightly work has failed.
func TestAHostKnowsBestHowLongItsCertificatesLast(t *testing.T) {
	dir := t.TempDir()
	report := "clusterctl_unattended_until_timestamp_seconds 1800000000\nclusterctl_certificate_renewal_failed{name=\"etcd\"} 0\nclusterctl_certificate_renewal_failed{name=\"apiserver\"} 1\n"
	systemctl := "#!/bin/sh\ncase $* in *--state=failed*) echo 'clusterctl-renewal.service loaded failed failed Renewal of certificates' ;; esac\n"
	if err := errors.Join(os.WriteFile(dir+"/renewal.prom", []byte(report), 0o600), os.WriteFile(dir+"/systemctl", []byte(systemctl), 0o755)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", strings.Replace(observe.VitalsScript, renewal.ReportPath, dir+"/renewal.prom", 1), "versions")
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	for issued, want := range map[int64]Host{
		1900000000: {CertName: "apiserver", CertEnd: time.Unix(1800000000, 0)},
		1700000000: {CertName: "apiserver", CertEnd: time.Unix(1700000000, 0)}, // the state may know of less
	} {
		h := Host{CertName: "etcd", CertEnd: time.Unix(issued, 0), vitals: observe.ParseVitals(string(out))}
		if h.readRenewal(); h.CertName != want.CertName || !h.CertEnd.Equal(want.CertEnd) {
			t.Errorf("%s ends %v, want %+v", h.CertName, h.CertEnd, want)
		}
	}
	want := []string{"cp-1: clusterctl-renewal.service has failed; read the unit's log: clusterctl ssh dev.yaml cp-1 --root -- journalctl --unit clusterctl-renewal.service" +
		"; then run the unit again: clusterctl ssh dev.yaml cp-1 --root -- systemctl start clusterctl-renewal.service"}
	found := failed("dev.yaml", "cp-1", observe.ParseVitals(string(out)))
	if got := lines(found); !slices.Equal(got, want) {
		t.Fatalf("%q, want %q", got, want)
	}
	if step := found[0].Repair.Steps(); step.String() != "run the failed unit again: clusterctl ssh dev.yaml cp-1 --root -- systemctl start clusterctl-renewal.service" {
		t.Errorf("step %q", step)
	}
}
