package check_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
)

// TestCertificatesThatEndDuringAnUpgradeAreNamed with host, files and what renews them; those that live on are not.
func TestCertificatesThatEndDuringAnUpgradeAreNamed(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 1, ""), secrets)
	if got, err := check.Ending(c, secrets, phasetest.Noon); err != nil || len(got) > 0 {
		t.Fatalf("at the beginning %v, %v", got, err)
	}
	got, err := check.Ending(c.Excluding("worker-1"), secrets, phasetest.Noon.Add(2*pki.LeafLife))
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, f := range upgrade.Check(phasetest.NewVersion, upgrade.Seen{Spec: "dev.yaml", Ending: got}) {
		lines = append(lines, string(f.Severity)+" "+f.String())
	}
	end := func(host, name string) string { // of the one in store
		l, _ := secrets.Leaf(host, name)
		return " expires " + l.Next()[0].NotAfter().Format("2006-01-02 15:04 MST")
	}
	for _, want := range []string{
		"warning cp-1: certificates: this run will renew certificate apiserver (/etc/kubernetes/pki/apiserver.pem), which" + end("cp-1", pki.APIServer),
		"warning cp-1: certificates: this run will renew certificate scheduler (/etc/kubernetes/pki/scheduler-client.pem), which" + end("cp-1", pki.Scheduler),
		"warning worker-1: certificates: certificate kubelet-serving (/etc/kubernetes/pki/kubelet-serving.pem)" + end("worker-1", pki.KubeletServing) + "; it will not be renewed, because the host is unreachable or excluded from this upgrade; to renew the certificate, make sure that the host is reachable, then upgrade without --control-plane-only or --workers",
		"warning cp-1: certificates: this run will renew certificate kube-proxy (/etc/kubernetes/pki/kube-proxy-client.pem), which" + end("cp-1", pki.KubeProxy),
	} {
		if !slices.Contains(lines, want) {
			t.Errorf("not said: %s; said is\n%s", want, strings.Join(lines, "\n"))
		}
	}
	if slices.ContainsFunc(lines, func(l string) bool { return strings.Contains(l, "admin") || strings.Contains(l, "authority") }) {
		t.Errorf("named are certificates that are on no host, or that live on:\n%s", strings.Join(lines, "\n"))
	}
}

// TestAnAuthorityThatEndsDuringAnUpgradeStopsIt: nothing renews it.
func TestAnAuthorityThatEndsDuringAnUpgradeStopsIt(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 0, ""), secrets)
	now := secrets.Signer(pki.EtcdCA).NotAfter().Add(-time.Hour)
	got, err := check.Ending(c, secrets, now)
	if err != nil {
		t.Fatal(err)
	}
	findings := upgrade.Check(phasetest.NewVersion, upgrade.Seen{Spec: "dev.yaml", Ending: got})
	i := slices.IndexFunc(findings, func(f finding.Finding) bool {
		return f.Severity == "error" && strings.Contains(f.Message, "/etc/kubernetes/pki/etcd/ca.crt")
	})
	if i < 0 || !strings.HasPrefix(findings[i].Message, "CA ") || findings[i].Remedy.String() != "rotate the CA before it expires: clusterctl certs rotate dev.yaml --ca etcd" {
		t.Errorf("findings %v", findings)
	}
}
