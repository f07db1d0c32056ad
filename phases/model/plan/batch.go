package plan

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
)

// Batch is the steps that are done at the same time on several hosts. Within a host they are
// done in order; the gates of the batch's hosts must hold before the next batch.
type Batch struct {
	Hosts []string          // in inventory order; "" is the cluster as a whole
	Steps map[string][]Step // by host
	// Rolling marks the restarts and uncordons that the engine applies in a sliding window. A host of such a batch may
	// start before the previous batch is complete, within the same Limits.
	Rolling bool
}

// Len is the number of steps.
func (b Batch) Len() int {
	n := 0
	for _, steps := range b.Steps {
		n += len(steps)
	}
	return n
}

// Interrupts reports whether something that runs is restarted or stopped.
func (b Batch) Interrupts() bool { return slices.ContainsFunc(b.Hosts, b.InterruptsOn) }

// InterruptsOn reports whether something that runs on a host is restarted or stopped.
func (b Batch) InterruptsOn(host string) bool { return interrupts(b.Steps[host]) }

// Order says how hosts follow each other on which something is restarted.
type Order struct {
	Limits   Limits
	Last     []string          // control planes and hosts of etcd that come after the others
	Zones    map[string]int    // the position of each worker's zone
	Canaries bool              // the first worker of each pool has a batch of its own
	Together bool              // these are started and restarted at the same time, since none works without the others
	Apart    func(string) bool // hosts that get programs and certificates one by one; nil: none
	Drain    func(string) bool // nodes that are drained first; nil: none
}

// Batches orders steps so that the cluster keeps serving: hosts where nothing that runs is
// restarted come first and all together (of those that the order sets apart one; the others follow
// one by one), then control planes and hosts of etcd one by one, then workers in groups. What is down is started before
// anything that is up is stopped. A node that is drained is opened again in a batch of its own, so
// that the gates of its restart stand between.
func Batches(steps []Step, inv inventory.Inventory, order Order) []Batch {
	byHost := map[string][]Step{}
	for _, s := range steps {
		byHost[s.Key.Host] = append(byHost[s.Key.Host], s)
	}
	together := Batch{Steps: map[string][]Step{}}
	var planes, workers []string
	var apart []Batch
	taken := false // by one that is set apart: it shares the first batch with those that are not
	for _, name := range append([]string{""}, hostNames(inv)...) {
		steps := byHost[name]
		h, _ := inv.Get(name)
		alone := order.Apart != nil && slices.ContainsFunc(steps, setsApart) && order.Apart(name)
		switch {
		case len(steps) == 0:
		case order.Together && serves(h):
			planes = append(planes, name)
		case !interrupts(steps) && taken && alone:
			apart = append(apart, Batch{Hosts: []string{name}, Steps: map[string][]Step{name: inBulk(steps)}})
		case !interrupts(steps):
			taken = taken || alone
			together.Hosts = append(together.Hosts, name)
			together.Steps[name] = inBulk(steps)
		case serves(h):
			planes = append(planes, name)
		default:
			workers = append(workers, name)
		}
	}
	var out []Batch
	if len(together.Hosts) > 0 {
		out = append(out, together)
	}
	out = append(out, apart...)
	// Nodes that an earlier run left without pods come first: they are half done.
	undrained := func(name string) bool { _, open := parted(byHost[name]); return open == nil }
	planes = behind(behind(planes, undrained), func(name string) bool { return slices.Contains(order.Last, name) })
	size := 1
	if order.Together {
		size = max(len(planes), 1)
	}
	for group := range slices.Chunk(planes, size) {
		out = append(out, order.restart(group, byHost, false)...)
	}
	slices.SortStableFunc(workers, func(a, b string) int { return cmp.Compare(order.Zones[a], order.Zones[b]) })
	workers = behind(workers, undrained)
	hosts := make(map[string]inventory.Host, len(inv.Hosts))
	for _, h := range inv.Hosts {
		hosts[h.Name] = h
	}
	if order.Canaries {
		tried := map[string]bool{}
		workers = slices.DeleteFunc(workers, func(name string) bool {
			pool := hosts[name].Pool
			if tried[pool] {
				return false
			}
			tried[pool], out = true, append(out, order.restart([]string{name}, byHost, true)...)
			return true
		})
	}
	for len(workers) > 0 {
		var group []inventory.Host
		var names []string
		workers = slices.DeleteFunc(workers, func(name string) bool {
			h := hosts[name]
			admitted := order.Limits.Admits(group, h)
			if admitted {
				group, names = append(group, h), append(names, name)
			}
			return admitted
		})
		out = append(out, order.restart(names, byHost, true)...)
	}
	return out
}

// ChangesSettings reports whether any step is of the spec's host settings.
func ChangesSettings(steps []Step) bool {
	return slices.ContainsFunc(steps, func(s Step) bool { return resource.SettingOf(s.Want) != nil })
}

// serves reports whether a host is one of few that all others need.
func serves(h inventory.Host) bool {
	return h.Role == inventory.ControlPlane || h.Role == inventory.Etcd
}

// stages is in which order like goes with like on a host: directories, files, what needs them, units,
// and images, which need the runtime's unit.
var stages = map[resource.Kind]int{
	resource.KindRecord: 0, resource.KindNoUnit: 0, resource.KindNoFile: 0, resource.KindNoTree: 0, resource.KindAside: 0, resource.KindDir: 0,
	resource.KindFile: 1, resource.KindArtifact: 1, resource.KindSeed: 1, resource.KindUpload: 1,
	resource.KindLink: 2, resource.KindModule: 2, resource.KindSysctl: 2, resource.KindSwap: 2, resource.KindRestored: 2,
	resource.KindData: 3, resource.KindReload: 3, resource.KindUnit: 4, resource.KindImage: 5,
}

// inBulk puts like steps of a host together: where files and commands alternate, each change costs a
// round trip. Steps that restart something keep their order, which tells whose files they are.
func inBulk(steps []Step) []Step {
	for _, s := range steps {
		if _, known := stages[s.Key.Kind]; !known {
			return steps
		}
	}
	return slices.SortedStableFunc(slices.Values(steps), func(a, b Step) int { return cmp.Compare(stages[a.Key.Kind], stages[b.Key.Kind]) })
}

// behind moves the names for which is holds behind the others.
func behind(names []string, is func(string) bool) []string {
	var first, last []string
	for _, name := range names {
		if is(name) {
			last = append(last, name)
			continue
		}
		first = append(first, name)
	}
	return append(first, last...)
}

// restart is the batches in which hosts are restarted: their pods go, the work is done, and in a
// batch behind that pods may come again.
func (o Order) restart(names []string, byHost map[string][]Step, workers bool) []Batch {
	work, open := Batch{Hosts: names, Steps: map[string][]Step{}}, Batch{Steps: map[string][]Step{}}
	work.Rolling = workers || !o.Together
	open.Rolling = work.Rolling
	for _, name := range names {
		steps, uncordon := parted(byHost[name])
		if work.Rolling && o.Drain != nil && o.Drain(name) {
			node := resource.Scheduling{Host: name}
			away := resource.Scheduling{Host: name, Drained: true}
			steps = append([]Step{{Key: away.Key(), Verb: Drain, Why: "the next steps would disrupt the node's pods", Want: away}}, steps...)
			uncordon = &Step{Key: node.Key(), Verb: Uncordon, Why: "reverses the earlier drain", Want: node}
		}
		work.Steps[name] = steps
		if uncordon != nil {
			open.Hosts = append(open.Hosts, name)
			open.Steps[name] = []Step{*uncordon}
		}
	}
	if len(open.Hosts) == 0 {
		return []Batch{work}
	}
	return []Batch{work, open}
}

// parted takes the step out that opens a node again.
func parted(steps []Step) (rest []Step, uncordon *Step) {
	for _, s := range steps {
		if s.Key.Kind == resource.KindSchedule && s.Verb != Drain {
			uncordon = &s
			continue
		}
		rest = append(rest, s)
	}
	return rest, uncordon
}

// Unavailable is how many of total hosts may be unavailable at the same time for a number or a
// percentage such as 10%: never none, and never all of several.
func Unavailable(total int, most intstr.IntOrString) (int, error) {
	n, err := intstr.GetScaledValueFromIntOrPercent(&most, total, false)
	return max(1, min(n, total-1)), err
}

// setsApart reports whether a step is for one member after the other: a program travels, or one that runs takes another
// certificate.
func setsApart(s Step) bool {
	f, ok := s.Want.(resource.File)
	return s.Key.Kind == resource.KindArtifact || ok && f.Needs != "" && s.Verb == Update
}

func interrupts(steps []Step) bool {
	return slices.ContainsFunc(steps, func(s Step) bool { return s.Interrupts() || s.Guarded })
}

func hostNames(inv inventory.Inventory) []string {
	var out []string
	for _, h := range inv.Hosts {
		out = append(out, h.Name)
	}
	return out
}
