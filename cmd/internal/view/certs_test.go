package view

import (
	"bytes"
	"testing"
	"time"

	"clusterctl/e2e/golden"
	"clusterctl/phases/diagnostics/certs"
	"clusterctl/provision/remedy"
)

func TestCertificates(t *testing.T) {
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	seen := func(serial string, days int) *certs.Seen {
		return &certs.Seen{Serial: serial, End: at.AddDate(0, 0, days)}
	}
	renewed := seen("a1", 364)
	c := Certificates{
		At: at, Cluster: "dev",
		Certificates: []certs.Certificate{
			{Host: "cp-1", Name: "apiserver", Path: "/etc/kubernetes/pki/apiserver.pem", File: renewed, UsedAt: "127.0.0.1:6443", Used: renewed},
			{Host: "cp-1", Name: "etcd", Path: "/etc/kubernetes/pki/etcd/server.pem", File: seen("a2", 364), UsedAt: "127.0.0.1:2379", Used: seen("07", 12)},
			{Host: "cp-1", Name: "scheduler", Path: "/etc/kubernetes/scheduler.conf", File: seen("a3", -3)},
			{Host: "cp-1", Name: "scheduler-serving", Path: "/etc/kubernetes/pki/scheduler.pem", UsedAt: "127.0.0.1:10259"},
			{Name: "admin", Path: ".clusterctl/dev/admin.kubeconfig", File: seen("a4", 20)},
		},
		Common: []certs.Common{{Path: "/etc/kubernetes/pki/sa.pub", SHA256: "c0ffee", Hosts: []string{"cp-1"}}},
		Findings: []Finding{
			{Host: "cp-1", Check: "in-use", Severity: "error", Message: "etcd is served at 127.0.0.1:2379 with a certificate that differs from the file /etc/kubernetes/pki/etcd/server.pem", Remedy: remedy.Do("clusterctl up dev.yaml")},
			{Check: "end", Severity: "warning", Message: "the certificate of .clusterctl/dev/admin.kubeconfig expires on 2026-03-21", Remedy: remedy.Do("clusterctl up dev.yaml")},
		},
	}
	goldens(t, "certificates", func(o Output) error { return o.Certificates(c) }, "txt", "80.txt", "color.txt", "json")
	var b bytes.Buffer
	if err := (Output{W: &b, Format: Prometheus}).Certificates(c); err != nil {
		t.Fatal(err)
	}
	golden.Check(t, "testdata/certificates.prom", b.String())
}
