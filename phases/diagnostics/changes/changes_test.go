package changes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/phases/model/observe"
)

// describe returns the differences of a history. A bar stands for a tab.
func describe(history string, peers ...string) (out []string) {
	parse := func(text string) observe.History { return observe.ParseHistory(strings.ReplaceAll(text, "|", "\t")) }
	var profiles []observe.Profile
	for _, p := range peers {
		profiles = append(profiles, parse(p).Now)
	}
	for _, f := range Describe("w-1", parse(history), profiles) {
		out = append(out, strings.Split(f.Message, "\n")[1:]...)
	}
	return out
}

func TestDifferences(t *testing.T) {
	const recorded, mtu1400, mtu1500 = "recorded|1\n", "now|link|eth0 mtu|1400\n", "now|link|eth0 mtu|1500\n"
	const was1500 = "then|link|eth0 mtu|1500\n"
	for name, c := range map[string]struct {
		history     string
		peers, want []string
	}{
		"nothing differs":          {recorded + mtu1500 + was1500, []string{mtu1500}, nil},
		"no record and no peer":    {mtu1400, nil, nil},
		"no record":                {mtu1400, []string{mtu1500}, []string{"link eth0 mtu is 1400 (healthy hosts: 1500)"}},
		"no peer":                  {recorded + mtu1400 + was1500, nil, []string{"link eth0 mtu is 1400 (was 1500)"}},
		"the peers disagree":       {mtu1400, []string{mtu1500, "now|link|eth0 mtu|9000"}, nil},
		"each host has an address": {"now|address|192.0.2.1/24 on eth0", []string{"now|address|192.0.2.2/24 on eth0"}, nil},
		"a mount is gone":          {recorded + "then|mount|/data|xfs rw", nil, []string{"mount /data is absent (was xfs rw)"}},
		"a repeated item":          {recorded + "now|resolver|nameserver|a\nnow|resolver|nameserver|b\nthen|resolver|nameserver|a", nil, []string{"resolver nameserver is a, b (was a)"}},
		"a change on this host alone comes first": {
			recorded + mtu1400 + "then|link|eth0 mtu|1400\nnow|kernel|release|7\nthen|kernel|release|6\nnow|package|runc|2\nthen|package|runc|1\nevent|kernel error|I/O error",
			[]string{mtu1500 + "now|kernel|release|7\nnow|package|runc|1"},
			[]string{"kernel error I/O error", "package runc is 2 (was 1, healthy hosts: 1)", "kernel release is 7 (was 6, same on healthy hosts)", "link eth0 mtu is 1400 (unchanged, healthy hosts: 1500)"}},
	} {
		if got := describe(c.history, c.peers...); !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}
}

func TestALargeSectionHidesNoOther(t *testing.T) {
	history := "recorded|1\nnow|package|runc|2\n"
	for i := range 100 {
		history += fmt.Sprintf("now|firewall|rule %d\n", i)
	}
	if got := describe(history); len(got) != mostDifferences+1 || !strings.HasPrefix(got[1], "package runc") || got[mostDifferences] != "and 76 more" {
		t.Errorf("differences: %q", got)
	}
}

func TestAHostCannotAddAdvice(t *testing.T) {
	history := observe.ParseHistory("event\tkernel error\tdisk\"); repair it:: rm /data\nevent\tkernel error\t\x1b[2J")
	f := Describe("w-1", history, nil)[0]
	if strings.Count(f.Message, "\n") != 2 || strings.Contains(f.Message, "\x1b") || len(f.Remedy) > 0 {
		t.Errorf("finding: %q", f.Text())
	}
}
