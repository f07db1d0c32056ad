package up

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/e2e/sim"
	"clusterctl/e2e/workflowtest"
	"clusterctl/e2e/world"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestPlanWithoutAWorkerIsIncomplete(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.Stop(workflowtest.Worker)
	v, err := Preview(t.Context(), o, run.Intent{})
	if err != nil {
		t.Fatal(err)
	}
	if away, ok := errors.AsType[*host.UnreachableError](v.Unsure()); !ok || away.Host != workflowtest.Worker || v.Verdict() != nil || v.Changes() {
		t.Errorf("error %v, verdict %v, changes %v", v.Unsure(), v.Verdict(), v.Changes())
	}
	if said := v.Plan().Errors; len(said) != 1 || !strings.HasPrefix(said[0], workflowtest.Worker+" was skipped: ") {
		t.Errorf("the plan says %q", said)
	}
}

func TestHostsGetBinariesOfTheirArchitecture(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.SetProcessor(workflowtest.Worker, "x86_64")
	v, err := Preview(t.Context(), o, run.Intent{})
	if err != nil {
		t.Fatal(err)
	}
	if i := slices.IndexFunc(v.Findings, func(f finding.Finding) bool { return f.Host == workflowtest.Worker && f.Check == "architecture" }); i < 0 || !strings.Contains(v.Findings[i].Remedy.String(), "--arch amd64") {
		t.Errorf("findings without a bundle for it: %v", v.Findings)
	}
	built, err := sim.WriteBundle(workflowtest.BundleDir(o.Spec.Path), o.Spec.Spec.Kubernetes.Version, "amd64")
	if err != nil {
		t.Fatal(err)
	}
	o, _ = workflowtest.Open(t, o.Spec.Path)
	if v, err = Preview(t.Context(), o, run.Intent{}); err != nil {
		t.Fatal(err)
	}
	want := map[string]bool{}
	for _, a := range built.Artifacts() {
		want[a.SHA256] = true
	}
	sent := 0
	for s := range engine.Each(v.Planned) {
		if a, ok := s.Want.(resource.Artifact); ok {
			sent++
			if a.Host != workflowtest.Worker || !want[a.SHA256] {
				t.Errorf("%s gets %s of another bundle", a.Host, a.Path)
			}
		}
	}
	if sent == 0 || slices.ContainsFunc(v.Findings, func(f finding.Finding) bool { return f.Check == "architecture" }) {
		t.Errorf("%d programs are sent, findings %v", sent, v.Findings)
	}
}

func TestPlanNamesAnUnreachableIssuer(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	for _, issuer := range []string{"", "https://login.example"} {
		want := issuer != ""
		if want {
			o.Spec.Spec.Authentication.JWT = []spec.JWT{{Issuer: spec.Issuer{URL: issuer, Audiences: []string{"a"}}}}
		}
		v, err := Preview(t.Context(), o, run.Intent{})
		if err != nil {
			t.Fatal(err)
		}
		if named := slices.ContainsFunc(v.Findings, func(f finding.Finding) bool { return f.Check == "logins" && strings.Contains(f.Message, issuer) }); named != want {
			t.Errorf("issuer %q: findings %v", issuer, v.Findings)
		}
	}
}

func TestQuotaBelowTheDatabaseSizeIsRefused(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.SetConditions(world.Conditions{EtcdBytes: 300 << 20})
	for quota, want := range map[string]int{"256Mi": 1, "512Mi": 0} {
		o.Spec.Spec.Etcd.Quota = quota
		v, err := Preview(t.Context(), o, run.Intent{})
		if err != nil {
			t.Fatal(err)
		}
		found := slices.DeleteFunc(v.Findings, func(f finding.Finding) bool {
			return f.Check != "etcd-space" || f.Severity != finding.SeverityError ||
				!strings.Contains(f.Remedy.String(), "set a larger quota, or free unused space first: clusterctl etcd defrag ")
		})
		if len(found) != want || !v.Changes() {
			t.Errorf("quota %s: findings %v, want %d", quota, found, want)
		}
	}
}

// leaves has worker-9 be in the cluster and not in the spec. It is reached as the other worker, but for what edit changes.
func leaves(t *testing.T, o session.Session, edit func(*inventory.SSH)) {
	t.Helper()
	inv, _, err := o.State.Inventory()
	if err != nil {
		t.Fatal(err)
	}
	gone, _ := inv.Get(workflowtest.Worker)
	gone.Name, gone.Address = "worker-9", netip.MustParseAddr("198.18.0.9")
	edit(&gone.SSH)
	inv.Hosts = append(inv.Hosts, gone)
	if err := o.State.SaveInventory(inv); err != nil {
		t.Fatal(err)
	}
}

func TestRemovedHostWithoutALoginDoesNotCountAsDown(t *testing.T) {
	answers, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = answers.Close() }()
	for port, want := range map[int]string{
		1:                                  "", // nobody listens there
		answers.Addr().(*net.TCPAddr).Port: "check keyPath; alternatively, power off the host and run \"up\" again to remove it without cleanup",
	} {
		o, _, _ := workflowtest.Living(t)
		leaves(t, o, func(s *inventory.SSH) { s.Port, s.KeyPath = port, "/no/id" })
		v, err := Preview(t.Context(), o, run.Intent{})
		if err != nil {
			t.Fatal(err)
		}
		err = v.Verdict()
		if away := v.Model().Leaving[0].Away; away != (want == "") || (err == nil) != away || err != nil && !strings.HasSuffix(err.Error(), want) {
			t.Errorf("port %d: it is taken for dead %v, error %v, want %q", port, away, err, want)
		}
	}
}

func TestHostAtTheAddressOfARemovedOneIsNotCleanedUp(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	leaves(t, o, func(*inventory.SSH) {})
	v, err := Preview(t.Context(), o, run.Intent{})
	if err != nil {
		t.Fatal(err)
	}
	for s := range engine.Each(v.Planned) {
		t.Errorf("%s %s", s.Verb, s.Key)
	}
	if want := "its address was reassigned to " + workflowtest.Worker + "; if the removed machine is still running, shut it down"; !slices.ContainsFunc(v.Notes.Strings(), func(n string) bool { return strings.HasSuffix(n, want) }) {
		t.Errorf("notes %q, want one that ends in %q", v.Notes, want)
	}
}

func TestHostsRestoreALostFormatRecord(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	workflowtest.StoreFormat(t, o, release.Format{})
	v, err := Preview(t.Context(), o, run.Intent{})
	if err != nil {
		t.Fatal(err)
	}
	if got := v.Model().Format; got != release.NewFormat() {
		t.Errorf("format %+v", got)
	}
}

func TestExpressionsThatDoNotCompileAreRefused(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	o.Spec.Spec.Authentication.JWT = []spec.JWT{{
		Issuer:        spec.Issuer{URL: "https://login.corp.example", Audiences: []string{"k8s"}},
		ClaimMappings: spec.ClaimMappings{Username: spec.Mapping{Expression: "claims.email +"}, Groups: spec.Mapping{Claim: "groups"}},
	}}
	o.Spec.Spec.Authorization.Webhooks = []spec.AccessWebhook{{Name: "corp", MatchConditions: []string{"request.user == 'jo'", "request.nobody"}}}
	v, err := Preview(t.Context(), o, run.Intent{})
	workflowtest.NoError(t, err)
	refused, err := check.Expressions(v.Model())
	if err != nil || len(refused) != 2 {
		t.Fatalf("%v, error %v", refused, err)
	}
	for i, want := range []string{
		"spec.authentication.jwt[0].claimMappings.username.expression: compilation failed: ERROR: <input>:1:15: Syntax error",
		"spec.authorization.webhooks[0].matchConditions[1].expression: compilation failed: ERROR: <input>:1:8: undefined field 'nobody'",
	} {
		if r := refused[i]; !strings.Contains(r.Message, want) || r.Remedy.String() != "see the CEL reference: https://kubernetes.io/docs/reference/using-api/cel" {
			t.Errorf("%+v, want %q", r, want)
		}
	}
}

func TestPlanWithARemoteBundleReportsUncheckedArguments(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.SetProcessor(workflowtest.CP, "x86_64") // Arguments are checked only with binaries that run here.
	hosts.SetProcessor(workflowtest.Worker, "x86_64")
	_, err := sim.WriteBundle(workflowtest.BundleDir(o.Spec.Path), o.Spec.Spec.Kubernetes.Version, "amd64")
	workflowtest.NoError(t, err)
	local := o.Bundles.Source
	o.Bundles.Source = func(kubernetes, arch string) (*bundle.Bundle, error) {
		b, err := local(kubernetes, arch)
		if err != nil {
			return nil, err
		}
		return bundle.DescribeRemote(t.TempDir(), b.Manifest), nil
	}
	o.Spec.Spec.Kubernetes.APIServerArgs = map[string]string{"max-requests-inflight": "800"}
	v, err := Preview(t.Context(), o, run.Intent{})
	if err != nil || v.Verdict() != nil || !v.Changes() {
		t.Fatalf("error %v, findings %v", err, v.Findings)
	}
	if !slices.ContainsFunc(v.Findings, func(f finding.Finding) bool {
		return strings.Contains(f.Text(), "; to download the bundle and check them now: clusterctl upgrade plan ")
	}) {
		t.Errorf("findings %v", v.Findings)
	}
}
