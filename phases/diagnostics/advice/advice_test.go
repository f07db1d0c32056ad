package advice

import (
	"fmt"
	"slices"
	"testing"

	"clusterctl/phases/model/command"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

func problem(host, check string, r *remedy.Repair, more ...remedy.Steps) finding.Finding {
	return finding.Finding{Host: host, Check: check, Severity: finding.SeverityError, Message: check}.With(r, more...)
}

func symptom(host string, scope finding.Scope) finding.Finding {
	scope.Symptom = true
	return finding.Finding{Host: host, Check: finding.Status, Severity: finding.SeverityError, Message: fmt.Sprint("layer ", scope.Layer), Scope: scope}
}

func TestNextStepsAreOrderedAndMerged(t *testing.T) {
	drift, log := problem("a", "drift", remedy.Up(remedy.Do("apply"), "s")), problem("a", finding.Status, nil, remedy.Do("read").Run("clusterctl", "up", "s"))
	replace := problem("b", "refused", remedy.ReplaceHost(remedy.Do("replace"), "s", "b"))
	second := remedy.Up(remedy.Do("stop"), "s", "c")
	second.Kind, second.SpecEdit = remedy.EndSecondCluster, remedy.Do("remove c from the spec")
	lost := func(host string) finding.Finding {
		r := remedy.ReplaceHost(remedy.Do("if lost"), "s", host)
		r.TryFirst = remedy.Do("check")
		return problem(host, finding.Reachable, r)
	}
	firewall := finding.Finding{Host: "a", Check: "firewall", Severity: finding.SeverityWarning, Remedy: remedy.Do("accept the packets"), Scope: finding.Scope{Latent: true}}
	newest := remedy.Command{"restore"}
	const restore = "if etcd still has no quorum, restore the newest data|restore|discards"
	for name, c := range map[string]struct {
		in   Input
		want []string
	}{
		"repairs": {Input{Findings: []finding.Finding{drift, log, replace, problem("b", "", remedy.ReplaceHost(remedy.Do("force"), "s", "b", "--force")), problem("c", "disk", nil, remedy.Do("free space"))}},
			[]string{"free space|", "force|clusterctl replace s b --force|discards", "apply|clusterctl up s"}},
		"a command in prose is no repair": {Input{Findings: []finding.Finding{log}}, []string{log.Remedy.String() + "|"}},
		"one command for two problems": {Input{Findings: []finding.Finding{problem("b", "keys", remedy.Up(remedy.Do("restore the correct file"), "s")), drift}},
			[]string{"apply the spec|clusterctl up s"}},
		"second cluster": {Input{Findings: []finding.Finding{replace, drift, problem("c1", "", remedy.Up(remedy.Do("clean"), "s", "c1")), problem("", finding.SecondCluster, second)}},
			[]string{"remove c from the spec||edits", "stop|clusterctl up s --allow-remove c1 --allow-remove c", "replace|clusterctl replace s b|discards"}},
		"open adoption": {Input{Findings: []finding.Finding{replace}, Unfinished: []pending.Operation{{Kind: pending.OpenAdoption, Message: "open", Resume: remedy.Split("finalize")}}},
			[]string{"open, which blocks a later step|finalize", "replace|clusterctl replace s b|discards"}},
		"paused upgrade": {Input{Findings: []finding.Finding{drift}, Unfinished: []pending.Operation{{Kind: pending.PausedUpgrade}}},
			[]string{"apply, which also continues the paused upgrade|clusterctl up s"}},
		"CA rotation during a pause": {Input{Findings: []finding.Finding{problem("", "certificates", remedy.Run(remedy.RotateKeys, remedy.Do("rotate"), remedy.Command{"rotate"}))},
			Unfinished: []pending.Operation{{Kind: pending.PausedUpgrade, Message: "paused", Resume: remedy.Split("clusterctl upgrade s")}}},
			[]string{"paused, which blocks a later step|clusterctl upgrade s --skip-check certificates", "rotate|rotate"}},
		"one revocation in two spellings": {Input{Findings: []finding.Finding{problem("", "a", command.Revoke.Repair(remedy.Do("again"), remedy.Split("clusterctl certs revoke s --leaked=state"))),
			problem("", "b", command.Revoke.Repair(remedy.Do("finish"), remedy.Split("clusterctl certs revoke s --leaked state")))}}, []string{"again|clusterctl certs revoke s --leaked=state"}},
		"host that must stay": {Input{Findings: []finding.Finding{replace, problem("c", "refused", &remedy.Repair{SpecEdit: remedy.Do("keep this host in the spec")})}},
			[]string{"keep this host in the spec||edits", "replace|clusterctl replace s b|discards"}},
		"dead host":  {Input{Findings: []finding.Finding{lost("w1")}}, []string{"check|", "if lost|clusterctl replace s w1|discards"}},
		"dead hosts": {Input{Findings: []finding.Finding{lost("w1"), lost("w2"), lost("w3")}}, []string{"check|"}},
		"interrupted restore": {Input{Findings: []finding.Finding{drift}, Unfinished: []pending.Operation{{Kind: pending.InterruptedRestore, Command: command.Restore, Resume: remedy.Split("restore")}}},
			[]string{"finish the interrupted restore|restore|discards"}},
		"only a replacement": {Input{Findings: []finding.Finding{replace}},
			[]string{"confirm that the data is lost or damaged, and not on a disk that is only detached or unmounted|", "replace|clusterctl replace s b|discards"}},
		"unrelated drift": {Input{SpecApplied: true, Findings: []finding.Finding{drift, symptom("a", finding.Scope{Layer: finding.Node}).With(nil, remedy.Do("read the log"))}},
			[]string{"the cause is unknown; read the log|", "apply|clusterctl up s"}},
		"a dropping firewall explains unreachable pods": {Input{Findings: []finding.Finding{firewall, symptom("b", finding.Scope{Layer: finding.Addons, Peer: "a"}).With(nil, remedy.Do("read the log"))}},
			[]string{"accept the packets|"}},
		"it does not explain a crash": {Input{Findings: []finding.Finding{firewall, symptom("a", finding.Scope{Layer: finding.Node}).With(nil, remedy.Do("read the log")),
			{Host: "a", Check: finding.Changes, Severity: finding.SeverityWarning}}},
			[]string{"the cause is unknown; read the log|", "check whether one of the listed changes explains the failure|"}},
		"stopped majority": {Input{Findings: []finding.Finding{replace}, Outage: &Outage{Startable: true}}, []string{"start the stopped etcd members|clusterctl up s"}},
		"lost majority": {Input{Findings: []finding.Finding{drift, problem("b", "reachable", nil, remedy.Do("check"))}, Outage: &Outage{Down: []string{"b"}, Restore: newest}},
			[]string{"start these hosts, which may end the outage; if they are permanently lost, remove them from the spec or delete their machines||edits", restore}},
	} {
		c.in.Spec = "s"
		var got []string
		for _, s := range Steps(c.in, Diagnose(c.in)) {
			got = append(got, s.Action.String()+"|"+s.Command+map[bool]string{true: "|discards"}[s.DiscardsData]+map[bool]string{true: "|edits"}[s.EditsSpec])
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}
}

func TestEffectsFoldIntoTheirCause(t *testing.T) {
	notReady := func(host string) finding.Finding { return symptom(host, finding.Scope{Layer: finding.Node}) }
	cutOff := func(from, to string) finding.Finding {
		return symptom(from, finding.Scope{Layer: finding.Network, Peer: to})
	}
	inNamespace := func(check, namespace string) finding.Finding {
		f := problem("", check, remedy.Kubectl(remedy.Do("delete it"), "s", "delete"))
		f.Namespace = namespace
		return f
	}
	dead, drift := problem("w1", finding.Reachable, nil), problem("w1", "drift", nil)
	for name, c := range map[string]struct {
		findings []finding.Finding
		applied  bool
		want     []string // the check and the hosts of each cause, and the number of its effects
	}{
		"dead host":                      {[]finding.Finding{inNamespace("registered-apis", "kube-system"), cutOff("cp", "w1"), drift, dead}, false, []string{"reachable [w1] 3"}},
		"dead host and a broken webhook": {[]finding.Finding{inNamespace("webhooks", "shop"), dead}, false, []string{"reachable [w1] 0", "webhooks [] 0"}},
		"partition":                      {[]finding.Finding{cutOff("cp", "w1"), cutOff("w1", "cp"), notReady("w1")}, false, []string{"status [w1] 2"}},
		"full disk in an upgrade": {[]finding.Finding{drift, symptom("w1", finding.Scope{Layer: finding.Config}), notReady("w1"), problem("w1", "disk", nil)}, true,
			[]string{"disk [w1] 2", "drift [w1] 0"}},
		"stopped unit":                {[]finding.Finding{notReady("w1"), drift}, true, []string{"drift [w1] 1"}},
		"drift of another component":  {[]finding.Finding{symptom("w1", finding.Scope{Layer: finding.Etcd}), drift}, true, []string{"status [w1] 0", "drift [w1] 0"}},
		"an edit has broken nothing":  {[]finding.Finding{notReady("w1"), drift}, false, []string{"status [w1] 0", "drift [w1] 0"}},
		"two causes on one host":      {[]finding.Finding{notReady("cp"), problem("cp", "etcd-space", nil)}, false, []string{"etcd-space [cp] 0", "status [cp] 0"}},
		"one cause on several hosts":  {[]finding.Finding{notReady("w2"), dead, problem("w2", finding.Reachable, nil)}, false, []string{"reachable [w1 w2] 1"}},
		"a worker cannot end the API": {[]finding.Finding{problem("", "api", nil), dead}, false, []string{"reachable [w1] 0", "api [] 0"}},
		"a control plane can":         {[]finding.Finding{problem("", "api", nil), problem("cp", finding.Reachable, nil)}, false, []string{"reachable [cp] 1"}},
	} {
		d := Diagnose(Input{Findings: c.findings, SpecApplied: c.applied, ControlPlanes: map[string]bool{"cp": true}, Namespaces: map[string][]string{"w1": {"kube-system"}},
			Drifted: map[string][]finding.Scope{"w1": {{Layer: finding.Node}}}})
		var got []string
		for _, cause := range d.Causes {
			var hosts []string
			for _, i := range cause.Findings {
				hosts = append(hosts, d.Findings[i].Host)
			}
			got = append(got, fmt.Sprint(d.Findings[cause.Findings[0]].Check, " ", hosts, " ", len(cause.Effects)))
		}
		if !slices.Equal(got, c.want) || len(d.Findings) != len(c.findings) {
			t.Errorf("%s: causes %q, want %q", name, got, c.want)
		}
	}
}

func TestDriftDoesNotHideARepair(t *testing.T) {
	drift := problem("", "drift", remedy.Up(remedy.Do("apply"), "s"))
	webhook := problem("", "webhooks", remedy.Kubectl(remedy.Do("delete the webhook"), "s", "delete", "webhook"))
	in := Input{Spec: "s", SpecApplied: true, Findings: []finding.Finding{symptom("w-1", finding.Scope{Layer: finding.Node}), drift, webhook}}
	if steps := Steps(in, Diagnose(in)); len(steps) != 2 || steps[0].Action.String() != "delete the webhook" {
		t.Errorf("steps %v", steps)
	}
}
