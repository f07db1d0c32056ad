package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"clusterctl/e2e/kill"
	"clusterctl/phases/clients/health"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

const cutTable = "clusterctl-bench"

// breaks are the ways in which a link breaks, by what the kernel does with its packets: nothing is heard any more, or
// connections end at both sides.
var breaks = map[string]string{"silent": "drop", "ended": "reject with tcp reset"}

// planes are the numbers of control planes that the cluster has in turn.
var planes = []int{1, 3, 5, 3}

// measureLinks grows a cluster and shrinks it again while the operator's link to its hosts breaks at moments that
// chance picks. After each cut the cluster must have all that it had, and the next up that nobody disturbs must finish.
func measureLinks(ctx context.Context, b *bench) (_ []row, err error) {
	path, err := b.copySpec("local", "links")
	if err != nil {
		return nil, err
	}
	s, err := spec.Load(path)
	if err != nil {
		return nil, err
	}
	up := kill.Up{Program: b.program, Spec: path}
	for i := 2; i <= slices.Max(planes); i++ {
		up.Args = append(up.Args, "--allow-remove", fmt.Sprintf("bench-links-cp-%d", i))
	}
	l := &links{bench: b, up: up, path: path, subnet: s.Spec.Provider.Local.Subnet, rand: rand.New(rand.NewPCG(b.seed, 0)), longest: map[string]time.Duration{}}
	fmt.Fprintf(os.Stderr, "repeat this with -seed %d\n", b.seed)
	began := time.Now()
	defer b.down(ctx, path, &err)
	defer func() { err = errors.Join(err, mend()) }()
	err = l.run(ctx)
	verdict := "ok"
	if l.finished != b.cuts {
		verdict = "MISSED"
	}
	out := []row{
		{"link failures that the next up recovered from", fmt.Sprintf("%d of %d", l.finished, b.cuts), fmt.Sprintf("%d of %d", b.cuts, b.cuts), verdict},
		{"objects preserved after each failure", fmt.Sprint(len(l.objects)), "all", verdict},
	}
	for _, how := range slices.Sorted(maps.Keys(breaks)) {
		out = append(out, figure("longest time from link failure to exit, link "+how, l.longest[how].Seconds(), "s", 0))
	}
	return append(out, figure("total time", time.Since(began).Seconds(), "s", 0)), err
}

// links is one such measurement.
type links struct {
	*bench
	up           kill.Up
	path, subnet string
	rand         *rand.Rand

	cut, finished int
	added         int                      // objects
	objects       []string                 // what the cluster must have, with ids
	longest       map[string]time.Duration // from a cut to the run's end, by how the link broke
}

func (l *links) run(ctx context.Context) error {
	if err := l.finish(ctx); err != nil {
		return err
	}
	for size := 0; l.finished < l.cuts; size++ {
		if err := l.add(ctx); err != nil {
			return err
		}
		from, to := planes[size%len(planes)], planes[(size+1)%len(planes)]
		if err := resize(l.path, from, to); err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "from %d to %d control planes\n", from, to)
		for range 1 + l.rand.IntN(2) { // every other time what continues is cut off, too
			if err := l.disturb(ctx); err != nil {
				return fmt.Errorf("cut %d: %w", l.cut, err)
			}
		}
		if err := l.finish(ctx); err != nil {
			return fmt.Errorf("after cut %d: %w", l.cut, err)
		}
		if _, err := l.clusterctl(ctx, "status", l.path); err != nil {
			return fmt.Errorf("after cut %d and the next up: %w", l.cut, err)
		}
		l.finished = l.cut
	}
	return nil
}

// unreachable is the exit code of a run whose link broke.
const unreachable = 4

// finish runs up to its end. On a busy machine a link may break by itself.
func (l *links) finish(ctx context.Context) error {
	for range 3 {
		o, err := l.up.Undisturbed(ctx)
		if err != nil || o.Code == 0 {
			return err
		}
		if o.Code != unreachable {
			return fmt.Errorf("up exited with %d:\n%s", o.Code, o.Text)
		}
		fmt.Fprintf(os.Stderr, "unexpected link failure: %s", lastLine(o.Text))
	}
	return errors.New("links fail unexpectedly: is the machine too busy?")
}

// disturb runs up with a link that breaks at some time, and looks at the cluster then.
func (l *links) disturb(ctx context.Context) error {
	steps, err := l.steps(ctx)
	if err != nil || steps == 0 || l.cut == l.cuts {
		return err
	}
	m := kill.Moment{Steps: l.rand.IntN(steps), Pause: time.Duration(l.rand.IntN(300)) * time.Millisecond}
	if m.Steps == 0 {
		m.Pause *= 10 // what comes before the first step
	}
	how := slices.Sorted(maps.Keys(breaks))[l.rand.IntN(len(breaks))]
	o, err := l.up.Run(ctx, m, func(*os.Process) error { return l.breakLink(breaks[how]) })
	if err := errors.Join(err, mend()); err != nil {
		return err
	}
	if o.Code == 0 {
		fmt.Fprintf(os.Stderr, "up was done before its link broke\n")
		return nil
	}
	if !o.Disturbed && o.Code != unreachable {
		return fmt.Errorf("up exited with %d before its link broke:\n%s", o.Code, o.Text)
	}
	if !o.Disturbed {
		fmt.Fprintf(os.Stderr, "unexpected link failure: %s", lastLine(o.Text))
		return l.look(ctx)
	}
	l.cut++
	l.longest[how] = max(l.longest[how], o.Lasted)
	fmt.Fprintf(os.Stderr, "cut %d of %d: %s %s of %d, in phase %s; %v later up exited with %d: %s",
		l.cut, l.cuts, how, m, steps, o.Phase, o.Lasted.Round(time.Second/10), o.Code, lastLine(o.Text))
	return l.look(ctx)
}

func lastLine(text string) string { return text[strings.LastIndex(strings.TrimSpace(text), "\n")+1:] }

// steps is how much up has to do.
func (l *links) steps(ctx context.Context) (int, error) {
	out, err := exec.CommandContext(ctx, l.program, "plan", l.path, "-o", "json").Output()
	var plan struct{ Summary struct{ Total int } }
	if err == nil {
		err = json.Unmarshal(out, &plan)
	}
	if err != nil {
		return 0, fmt.Errorf("plan: %w\n%s", err, out)
	}
	return plan.Summary.Total, nil
}

// add makes a Secret, which can be read only with the cluster's keys.
func (l *links) add(ctx context.Context) error {
	l.added++ // a run may have been over before its link broke
	name := fmt.Sprintf("after-%d", l.added)
	if _, err := l.clusterctl(ctx, "kubectl", l.path, "--", "create", "secret", "generic", name, "--from-literal=key="+name); err != nil {
		return err
	}
	var err error
	l.objects, err = l.list(ctx)
	return err
}

// look finds all that there was, whatever became of the run. An API server may be starting still.
func (l *links) look(ctx context.Context) error {
	return health.Wait(ctx, []health.Condition{{Name: "the cluster's data is intact", Timeout: time.Minute, Every: time.Second, Check: func(ctx context.Context) error {
		now, err := l.list(ctx)
		if lost := slices.DeleteFunc(slices.Clone(l.objects), func(o string) bool { return slices.Contains(now, o) }); err == nil && len(lost) > 0 {
			err = fmt.Errorf("lost: %s", strings.Join(lost, ", "))
		}
		return err
	}}}, "", event.Discard)
}

// list gives the Secrets with their ids and content.
func (l *links) list(ctx context.Context) ([]string, error) {
	const columns = `{range .items[*]}{.metadata.name} {.metadata.uid} {.data.key}{"\n"}{end}`
	out, err := exec.CommandContext(ctx, l.program, "kubectl", l.path, "--", "get", "secrets", "-o", "jsonpath="+columns).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("list secrets: %w\n%s", err, out)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n"), nil
}

// resize replaces the number of control planes in a spec.
func resize(path string, from, to int) error {
	const field = "  controlPlane:\n    # 1, 3 or 5: etcd needs a majority of its members.\n    replicas: "
	return edit(path, fmt.Sprintf("%s%d\n", field, from), fmt.Sprintf("%s%d\n", field, to))
}

// breakLink has the kernel of this machine do something with the packets between it and sshd on the hosts.
func (l *links) breakLink(verdict string) error {
	return nft(fmt.Sprintf(`table inet %s {
	chain output { type filter hook output priority 0; ip daddr %[2]s tcp dport 22 %[3]s; }
	chain input { type filter hook input priority 0; ip saddr %[2]s tcp sport 22 %[3]s; }
}
`, cutTable, l.subnet, verdict))
}

// mend lets all packets pass again.
func mend() error {
	return nft(fmt.Sprintf("table inet %[1]s {}\ndelete table inet %[1]s\n", cutTable))
}

func nft(rules string) error {
	cmd := exec.Command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("nft: %w: %s", err, stderr.String())
	}
	return nil
}
