package advice

import (
	"slices"
	"testing"

	"clusterctl/phases/finding"
	"clusterctl/phases/pending"
	"clusterctl/provision/remedy"
)

func TestNextStepsAreOrderedAndMerged(t *testing.T) {
	on := func(host, check string, do remedy.Text) finding.Finding {
		return finding.Finding{Host: host, Check: check, Remedy: do}
	}
	drift, log := on("a", "drift", "review: clusterctl plan s; apply: clusterctl up s"), on("a", finding.Status, "read: clusterctl ssh s a -- journalctl")
	replace := on("b", "refused", "replace: clusterctl replace s b")
	const restore = "if etcd still has no quorum, restore the newest data|restore|discards"
	for name, c := range map[string]struct {
		in   Input
		want []remedy.Text
	}{
		"repairs": {Input{Findings: []finding.Finding{drift, log, replace, on("b", "", "force: clusterctl replace s b --force"), on("c", "disk", "free space")}},
			[]remedy.Text{"free space|", "force|clusterctl replace s b --force|discards", "apply|clusterctl up s"}},
		"inspection": {Input{Findings: []finding.Finding{log}}, []remedy.Text{log.Remedy + "|"}},
		"second cluster": {Input{Findings: []finding.Finding{replace, drift, on("c1", "", "clean: clusterctl up s --allow-remove c1"),
			on("", finding.SecondCluster, "remove c from the spec; stop: clusterctl up s --allow-remove c")}},
			[]remedy.Text{"remove c from the spec||edits", "stop|clusterctl up s --allow-remove c1 --allow-remove c", "replace|clusterctl replace s b|discards"}},
		"open adoption": {Input{Findings: []finding.Finding{replace}, Unfinished: []pending.Operation{{Kind: pending.OpenAdoption, Message: "open", Resume: "finalize"}}},
			[]remedy.Text{"open, which blocks a later step|finalize", "replace|clusterctl replace s b|discards"}},
		"paused upgrade": {Input{Findings: []finding.Finding{drift}, Unfinished: []pending.Operation{{Kind: pending.PausedUpgrade}}},
			[]remedy.Text{"apply, which also continues the paused upgrade|clusterctl up s"}},
		"host that must stay": {Input{Findings: []finding.Finding{replace, on("c", "refused", "keep this host in the spec")}},
			[]remedy.Text{"keep this host in the spec||edits", "replace|clusterctl replace s b|discards"}},
		"interrupted restore": {Input{Findings: []finding.Finding{drift}, Unfinished: []pending.Operation{{Kind: pending.InterruptedRestore, Resume: "restore"}}},
			[]remedy.Text{"finish the interrupted restore|restore|discards"}},
		"stopped majority": {Input{Findings: []finding.Finding{replace}, Outage: &Outage{Startable: true, Restore: "restore"}},
			[]remedy.Text{"start the stopped etcd members|clusterctl up s", restore}},
		"lost majority": {Input{Findings: []finding.Finding{drift, on("b", "reachable", "check")}, Outage: &Outage{Unreachable: []string{"b"}, Restore: "restore"}},
			[]remedy.Text{"start these hosts, which may end the outage; if they are permanently lost, remove them from the spec or delete their machines||edits", restore}},
	} {
		c.in.Spec = "s"
		var got []remedy.Text
		for _, s := range Steps(c.in) {
			got = append(got, s.Action+"|"+s.Command+map[bool]remedy.Text{true: "|discards"}[s.DiscardsData]+map[bool]remedy.Text{true: "|edits"}[s.EditsSpec])
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}
}
