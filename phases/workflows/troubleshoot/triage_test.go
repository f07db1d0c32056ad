package troubleshoot

import (
	"net/netip"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/diagnostics/triage"
	"clusterctl/phases/engine"
	"clusterctl/phases/pipeline/run"
	"clusterctl/provision/spec"
)

func TestTriageWithoutAnAPISuggestsStatus(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.Stop(workflowtest.CP)
	target := triage.Target{Kind: "deployment", Namespace: "shop", Name: "web"}
	if _, err := Triage(t.Context(), o, target); err == nil || !strings.Contains(err.Error(), "; check the cluster's health: clusterctl status "+o.Spec.Path) {
		t.Errorf("error %v", err)
	}
	if _, err := Triage(t.Context(), workflowtest.Empty(t, "local"), target); err == nil || !strings.Contains(err.Error(), "has no state") {
		t.Errorf("error %v", err)
	}
}

func TestWorkloadAddressesAreProbedFromHosts(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	err := run.Read(t.Context(), o, func(e *engine.Env) error {
		n, pod := network{e}, netip.MustParseAddr("10.240.0.2")
		if err := n.Connect(t.Context(), workflowtest.Worker, netip.AddrPortFrom(pod, components.KubeletPort)); err != nil {
			t.Errorf("a port where somebody listens: %v", err)
		}
		if err := n.Connect(t.Context(), workflowtest.Worker, netip.AddrPortFrom(pod, 9)); err == nil {
			t.Error("a port where nobody listens answers")
		}
		if found, err := n.LookUp(t.Context(), workflowtest.Worker, "default", "kubernetes"); err != nil || len(found) != 1 || found[0] != o.Spec.APIServiceAddress() {
			t.Errorf("found %v, %v", found, err)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestTriageHidesSecretChartValues(t *testing.T) {
	o := workflowtest.Empty(t, "local")
	o.Spec.Spec.Addons.Charts = []spec.Chart{{Name: "shop", Namespace: "shop", SecretValues: map[string]string{"password": "SHOP_PASSWORD"}}}
	const said, want = "unknown word geheim", "unknown word $SHOP_PASSWORD"
	o.Getenv = func(string) string { return "geheim" }
	r := triage.Report{Steps: []triage.Step{{Seen: said}}, Fault: &triage.Fault{Text: said}}
	redact, hideLogs := chartSecretFilter(o, "shop")
	if r.Hide(redact); hideLogs || r.Steps[0].Seen != want || r.Fault.Text != want {
		t.Errorf("logs hidden: %v, %q, %q", hideLogs, r.Steps[0].Seen, r.Fault.Text)
	}
	o.Getenv = func(string) string { return "" }
	for namespace, want := range map[string]bool{"shop": true, "other": false} {
		if _, hideLogs := chartSecretFilter(o, namespace); hideLogs != want {
			t.Errorf("logs in %s hidden: %v, want %v", namespace, hideLogs, want)
		}
	}
}
