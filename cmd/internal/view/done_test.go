package view

import (
	"bytes"
	"errors"
	"strings"
	"testing"
)

// TestAPartOfARunTellsOfTheRest: one phase of up, and an upgrade that was told to pause.
func TestAPartOfARunTellsOfTheRest(t *testing.T) {
	var b strings.Builder
	o := NewOutput(&b, Text)
	if err := errors.Join(o.PhaseDone(PhaseDone{Cluster: "dev", Phase: "etcd", Spec: "dev.yaml"}), o.Paused(Paused{Cluster: "dev", After: "cp-1", Spec: "dev.yaml"})); err != nil {
		t.Fatal(err)
	}
	const want = "Phase etcd of cluster dev is done; to run all phases: clusterctl up dev.yaml\n" +
		"Cluster dev: paused after cp-1; to continue: clusterctl upgrade dev.yaml\n"
	if b.String() != want {
		t.Errorf("%s\nwant\n%s", b.String(), want)
	}
}

// TestDoneNamesTheLoadBalancer: whoever has a name of their own for the API must know where it is to lead.
func TestDoneNamesTheLoadBalancer(t *testing.T) {
	for balancer, want := range map[string]bool{"prod-api-1.elb.example.com": true, "": false} {
		var b bytes.Buffer
		if err := (Output{W: &b}).Done(Done{Cluster: "prod", Hosts: 3, LoadBalancer: balancer}); err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(b.String(), "must resolve to the API load balancer: "+balancer+"\n"); got != want {
			t.Errorf("load balancer %q: %s", balancer, b.String())
		}
	}
}

// TestDoneNamesAKubeconfigThatWorks: behind a bastion only what goes over SSH does.
func TestDoneNamesAKubeconfigThatWorks(t *testing.T) {
	const next = "\nNext:\n  clusterctl kubectl prod.yaml -- get nodes\n  clusterctl status prod.yaml\n"
	for inside, want := range map[bool]string{false: next + "  export KUBECONFIG=/srv/admin.kubeconfig\n", true: next} {
		var b strings.Builder
		if err := NewOutput(&b, Text).Done(Done{Cluster: "prod", Hosts: 3, Spec: "prod.yaml", Kubeconfig: "/srv/admin.kubeconfig", Inside: inside}); err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(b.String(), want) {
			t.Errorf("inside %t:\n%s\nwant\n%s", inside, b.String(), want)
		}
	}
}

func TestAPausedUpgradeContinuesToTheSameVersion(t *testing.T) {
	var b strings.Builder
	err := NewOutput(&b, Text).Paused(Paused{Cluster: "dev", After: "cp-1", Spec: "dev.yaml", To: "v1.37.4"})
	if err != nil || !strings.HasSuffix(b.String(), "clusterctl upgrade dev.yaml --to v1.37.4\n") {
		t.Errorf("error %v, text %q", err, b.String())
	}
}
