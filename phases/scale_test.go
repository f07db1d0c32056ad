package phases_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/etcd"
	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/cluster"
	"clusterctl/phases/etcdapi"
	"clusterctl/phases/finding"
	"clusterctl/phases/phasetest"
	"clusterctl/phases/plan"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// world is a cluster as steps leave it: facts of hosts and API, and etcd's members.
type world struct {
	t       *testing.T
	secrets *pki.Secrets
	facts   resource.Facts
	members etcdapi.Members
	founded components.Identity
	known   []inventory.Host // of the last run
	ids     uint64
	up      bool // etcd had a quorum once: it must never lose it again
}

func newWorld(t *testing.T) *world {
	return &world{t: t, secrets: phasetest.NewSecrets(t), facts: resource.Facts{}}
}

// clone is the same world, to go another way from here.
func (w *world) clone() *world {
	next := *w
	next.facts, next.members, next.known = maps.Clone(w.facts), slices.Clone(w.members), slices.Clone(w.known)
	return &next
}

// apart is a spec whose etcd is on hosts of its own, by number: etcd-1 is at 192.0.2.101.
func apart(spec string, etcd ...int) string {
	b := strings.Builder{}
	b.WriteString(spec + "  etcd:\n    hosts:\n")
	for _, n := range etcd {
		fmt.Fprintf(&b, "      - {name: etcd-%d, address: 192.0.2.%d}\n", n, 100+n)
	}
	return b.String()
}

// look gives the cluster of a spec as a run sees it, and the run's steps.
func (w *world) look(text string, edit ...func(*cluster.Model)) (*cluster.Model, []plan.Step) {
	w.t.Helper()
	c := phasetest.ClusterOf(w.t, text, w.secrets)
	if w.founded.EtcdClusterID == "" {
		w.founded = c.Identity
	}
	c.Identity = w.founded
	c.Before.Hosts, c.Leaving = w.known, cluster.Leavers(c.Inventory, w.known)
	for _, e := range edit {
		e(c)
	}
	out := cluster.Snapshot{Facts: maps.Clone(w.facts), Away: map[string]error{}, Reports: phasetest.ReportsOf(c.Running)}
	if w.up {
		out.Members = w.members
	}
	for _, l := range c.Leaving {
		if by := w.successor(l.Host.Name); by != "" {
			out.Away[l.Host.Name] = &cluster.SucceededError{By: by}
		}
	}
	for _, h := range c.Inventory.ControlPlanes() {
		w.seeLeft(out.Facts, h.Name)
	}
	c = phasetest.Resolve(w.t, c, out)
	steps := phasetest.StepsOf(phasetest.PlanOf(w.t, c, phases.Up(), c.Facts))
	w.known = c.Known().Hosts
	return c, steps
}

// successor is the host that has the machine of one that leaves, as its identity file says.
func (w *world) successor(name string) string {
	i := slices.IndexFunc(w.known, func(h inventory.Host) bool { return h.Name == name })
	for _, h := range w.known {
		if h.Name != name && h.Address == w.known[i].Address && w.facts[resource.Key{Host: h.Name, Kind: resource.KindFile, Name: components.IdentityPath}].Exists {
			return h.Name
		}
	}
	return ""
}

// seeLeft finds what a member of etcd has left on a host, as a probe does.
func (w *world) seeLeft(facts resource.Facts, host string) {
	stopped, gone := etcd.Left(host)
	for _, r := range append(stopped, gone...) {
		if r.Key().Kind == resource.KindAside {
			continue // known
		}
		facts[r.Key()] = resource.Gone()
		for _, k := range r.(resource.Ending).Ends() {
			if w.facts[k].Exists {
				facts[r.Key()] = resource.Present("")
			}
		}
	}
}

// run does all steps of a spec, and holds that nothing is left then.
func (w *world) run(text string, edit ...func(*cluster.Model)) {
	w.t.Helper()
	_, steps := w.look(text, edit...)
	w.do(steps)
	w.over(text)
	if _, left := w.look(text); len(left) != 0 {
		w.t.Errorf("%d steps are left, the first: %v", len(left), describe(left)[:1])
	}
}

// over is the end of a run: hosts that left are forgotten.
func (w *world) over(text string) {
	_, inv := phasetest.Parse(w.t, text)
	w.known = inv.Hosts
}

func (w *world) do(steps []plan.Step) {
	w.t.Helper()
	for _, s := range steps {
		w.step(s)
		w.check(s)
	}
}

// check holds that etcd has a quorum at every moment since it had its first, and one learner at most.
func (w *world) check(after plan.Step) {
	w.t.Helper()
	if w.members.Alive() >= w.members.Quorum() && len(w.members) > 0 {
		w.up = true
	} else if w.up {
		w.t.Errorf("after %s %s: %s", after.Verb, after.Key, w.members.Arithmetic())
	}
	if n := len(w.members) - len(w.members.Voters()); n > 1 {
		w.t.Errorf("after %s %s there are %d learners", after.Verb, after.Key, n)
	}
}

func (w *world) step(s plan.Step) {
	w.t.Helper()
	if had := w.facts[s.Key]; s.Verb == plan.Create && s.Key.Kind == resource.KindFile && had.Exists && had.Digest == s.Want.Digest() {
		w.t.Errorf("%s is there, and is taken for absent", s.Key)
	}
	plan.Model(w.facts, s)
	switch r := s.Want.(type) {
	case resource.Member:
		w.join(r)
	case resource.Voter:
		w.edit(r.Name, r.PeerURL, func(m *etcdapi.Entry) { m.Voter = true })
	case resource.NoMember:
		if m, ok := w.members.Find(r.Name, r.PeerURL); ok {
			if err := w.members.MayRemove(m.ID); err != nil {
				w.t.Errorf("a member is removed: %v", err)
			}
			w.members = w.members.Without(m.ID)
		}
	case resource.Unit:
		if r.Name == "etcd.service" {
			w.start(r.Host)
		}
	case resource.Aside:
		w.edit(r.Host, "", func(m *etcdapi.Entry) { m.Alive = false })
	case resource.Vacant:
		if by := w.successor(r.Host); by != "" {
			w.t.Errorf("%s is emptied, which is %s by now", r.Host, by)
		}
		w.edit(r.Host, "", func(m *etcdapi.Entry) { m.Alive = false })
		maps.DeleteFunc(w.facts, func(k resource.Key, _ resource.Fact) bool { return k.Host == r.Host })
		w.facts[r.Key()] = resource.Gone()
	}
}

func (w *world) join(r resource.Member) {
	if w.members.Alive() < w.members.Quorum() {
		w.t.Errorf("%s is added without a quorum", r.Name)
	}
	m, ok := w.members.Find(r.Name, r.PeerURL)
	if i := slices.IndexFunc(w.members, func(o etcdapi.Entry) bool { return o.PeerURL == r.PeerURL }); i >= 0 && w.members[i].ID != m.ID {
		w.t.Errorf("%s gets the address of %s", r.Name, w.members[i].Title())
	}
	if ok {
		w.edit(m.Name, m.PeerURL, func(m *etcdapi.Entry) { m.PeerURL = r.PeerURL })
		return
	}
	w.ids++
	w.members = append(w.members, etcdapi.Entry{ID: 100 + w.ids, PeerURL: r.PeerURL})
}

// start starts the member of a host: the first one founds the cluster with all founders.
func (w *world) start(host string) {
	if len(w.members) == 0 {
		for i, m := range w.founded.EtcdMembers {
			w.members = append(w.members, etcdapi.Entry{ID: uint64(i + 1), Name: m.Name, PeerURL: m.PeerURL, Voter: true})
		}
	}
	w.facts[resource.Aside{Host: host}.Key()] = resource.Present("data of an earlier life")
	consumeSeeds(w.facts, host)
	for _, h := range w.known {
		if h.Name == host {
			w.edit(host, "https://"+h.Address.String()+":2380", func(m *etcdapi.Entry) { m.Name, m.Started, m.Alive, m.Index = host, true, true, 1 })
		}
	}
}

func (w *world) edit(name, url string, change func(*etcdapi.Entry)) {
	found, ok := w.members.Find(name, url)
	for i := range w.members {
		if ok && w.members[i].ID == found.ID {
			w.members = slices.Clone(w.members)
			change(&w.members[i])
		}
	}
}

// shape is what two worlds must have in common when they came to the same place.
func (w *world) shape() string {
	var out []string
	for _, m := range w.members {
		out = append(out, fmt.Sprintf("member %s %s voter %v alive %v", m.Name, m.PeerURL, m.Voter, m.Alive))
	}
	for k, f := range w.facts {
		if _, there := f, f.Exists; there && f != resource.Gone() && k.Kind != resource.KindAside && k.Kind != resource.KindSeed &&
			k.Kind != resource.KindMember && k.Kind != resource.KindVoter {
			out = append(out, fmt.Sprint(k, f))
		}
	}
	slices.Sort(out)
	return strings.Join(out, "\n")
}

var (
	one   = phasetest.Hosts([]int{1}, []int{1})
	three = phasetest.Hosts([]int{1, 2, 3}, []int{1, 2})
)

// TestAScalingThatIsKilledAnywhereEndsInTheSamePlace kills the run after every step that changes
// who is in the cluster or what runs.
func TestAScalingThatIsKilledAnywhereEndsInTheSamePlace(t *testing.T) {
	before := newWorld(t)
	before.run(one)
	renamed := strings.Replace(three, "name: cp-1,", "name: cp-9,", 1)
	for _, text := range []string{three, renamed, phasetest.Hosts([]int{2, 3, 4}, []int{2}), apart(phasetest.Hosts([]int{2, 3, 4}, []int{2}), 1), phasetest.Hosts([]int{2}, []int{2})} {
		_, steps := before.clone().look(text)
		final := before.clone()
		final.run(text)
		for i, s := range steps {
			if !slices.Contains([]resource.Kind{resource.KindMember, resource.KindVoter, resource.KindNoMember, resource.KindAside, resource.KindSeed,
				resource.KindVacant, resource.KindNoNode, resource.KindNoPods}, s.Key.Kind) && s.Key.Name != "etcd.service" {
				continue
			}
			w := before.clone()
			w.look(text)
			w.do(steps[:i+1])
			w.run(text)
			if w.shape() != final.shape() {
				t.Errorf("a run that was killed after %s %s ends elsewhere", s.Verb, s.Key)
			}
		}
		before = final
	}
}

// TestWhatHappensToDataIsSaidWhereThereIsAny: etcd's, and not that of workers.
func TestWhatHappensToDataIsSaidWhereThereIsAny(t *testing.T) {
	w := newWorld(t)
	w.run(three)
	for _, purge := range []bool{false, true} {
		said := map[string]string{}
		_, steps := w.clone().look(phasetest.Hosts([]int{2, 3, 4}, []int{2}), func(c *cluster.Model) { c.Purge = purge })
		for _, s := range steps {
			if s.Key.Kind == resource.KindVacant {
				said[s.Key.Host] = s.Want.Title()
			}
		}
		plane := map[bool]string{false: "Kubernetes components and pods on cp-1, keeping its etcd data", true: "Kubernetes components, pods and etcd data on cp-1"}[purge]
		want := map[string]string{"cp-1": plane, "worker-1": "Kubernetes components and pods on worker-1"}
		if !maps.Equal(said, want) {
			t.Errorf("purge %v: said %q, want %q", purge, said, want)
		}
	}
}

func TestAHostThatJoinsAndOneThatLeavesAtItsAddress(t *testing.T) {
	w := newWorld(t)
	w.run(three)
	text := strings.Replace(three, "name: cp-1,", "name: cp-9,", 1)
	_, steps := w.look(text)
	order := describe(steps)
	vacated := slices.Index(order, "delete cp-1:vacant:host")
	added := slices.Index(order, "create :member:cp-9")
	first := slices.IndexFunc(steps, func(s plan.Step) bool { return s.Key.Host == "cp-9" })
	if vacated < 0 || added < vacated || first < vacated {
		t.Errorf("vacated at step %d, the new host begins at %d and joins at %d", vacated, first, added)
	}
	w.do(steps)
	w.over(text)
	if len(w.members) != 3 {
		t.Errorf("members %+v", w.members)
	}
}

// TestJoiningMembersRestartNobodysEtcd: API servers learn of the new members one after the other,
// and the members that are there stay up.
func TestJoiningMembersRestartNobodysEtcd(t *testing.T) {
	w := newWorld(t)
	w.run(one)
	_, steps := w.look(three)
	var restarts []string
	for _, s := range steps {
		if s.Interrupts() {
			restarts = append(restarts, s.Key.Host+" "+s.Key.Name)
		}
	}
	if want := []string{"cp-1 kube-apiserver.service"}; !slices.Equal(restarts, want) {
		t.Errorf("restarts %v, want %v", restarts, want)
	}
}

func TestBalancersKnowNewAPIServersBeforeAnOldOneStops(t *testing.T) {
	w := newWorld(t)
	w.run(one)
	_, steps := w.look(three, func(c *cluster.Model) { c.Running = cluster.Versions{"cp-1": {"kube-apiserver": "v1.37.3"}} })
	at := func(host string, verb plan.Verb, name string) int {
		return slices.IndexFunc(steps, func(s plan.Step) bool {
			return s.Key.Host == host && s.Verb == verb && s.Key.Name == name
		})
	}
	stops := at("cp-1", plan.Restart, "kube-apiserver.service")
	if stops < 0 {
		t.Fatal("the API server that runs is not restarted")
	}
	for _, name := range []string{"cp-1", "worker-1"} {
		if known := at(name, plan.Update, "/etc/kubernetes/balancer.json"); known < 0 || known > stops {
			t.Errorf("the balancer of %s hears of new API servers in step %d, the old one stops in step %d", name, known, stops)
		}
	}
}

func TestAReplacedMemberIsRemovedByItsEntryAndJoinsWithTheListThatIsLeft(t *testing.T) {
	w := newWorld(t)
	w.run(three)
	w.edit("cp-2", "", func(m *etcdapi.Entry) { m.Alive = false })
	maps.DeleteFunc(w.facts, func(k resource.Key, _ resource.Fact) bool { return k.Host == "cp-2" }) // its disk is new
	w.facts[resource.Aside{Host: "cp-2"}.Key()] = resource.Gone()

	if c, _ := w.clone().look(three); len(cluster.Refusals(c)) != 1 || !strings.Contains(string(cluster.Refusals(c)[0].Remedy), "replace the host: clusterctl replace spec.yaml cp-2") {
		t.Errorf("a voter without data is started: %+v", cluster.Refusals(c))
	}
	replace := func(c *cluster.Model) { c.Replace.Host = "cp-2" }
	c, steps := w.look(three, replace)
	if bad := cluster.Refusals(c); len(bad) != 0 {
		t.Errorf("refused: %+v", bad)
	}
	at := func(step string) int { return slices.Index(describe(steps), step) }
	gone, added, vote := at("delete :no-member:cp-2"), at("create :member:cp-2"), at("create :voter:cp-2")
	if gone < 0 || added < gone || vote < added {
		t.Errorf("removed at %d, added at %d, votes at %d", gone, added, vote)
	}
	for _, s := range steps {
		if seed, ok := s.Want.(resource.Seed); ok && seed.File.Path != etcd.PermitPath {
			text := string(seed.File.Content)
			if s.Key.Host != "cp-2" || !strings.Contains(text, "STATE=existing") ||
				!strings.Contains(text, "ETCD_INITIAL_CLUSTER=cp-1=https://192.0.2.11:2380,cp-3=https://192.0.2.13:2380,cp-2=https://192.0.2.12:2380\n") {
				t.Errorf("%s starts with\n%s", s.Key.Host, text)
			}
		}
	}
	for i := range steps { // killed at any step, the run without "replace" completes it
		if i < gone {
			continue
		}
		again := w.clone()
		again.do(steps[:i+1])
		again.run(three)
		if m, ok := again.members.Find("cp-2", ""); !ok || !m.Voter || !m.Alive || len(again.members) != 3 {
			t.Errorf("killed after step %d: %+v", i+1, again.members)
		}
		if i > vote+3 {
			break
		}
	}
}

func TestADeadMemberGoesBeforeItsSuccessorComes(t *testing.T) {
	w := newWorld(t)
	w.run(three)
	w.edit("cp-2", "", func(m *etcdapi.Entry) { m.Alive = false })
	_, steps := w.look(phasetest.Hosts([]int{1, 3, 4}, []int{1, 2}))
	order := describe(steps)
	gone, added := slices.Index(order, "delete :no-member:cp-2"), slices.Index(order, "create :member:cp-4")
	if gone < 0 || added < gone {
		t.Errorf("the dead member goes at step %d, the next comes at %d", gone, added)
	}
	w.run(phasetest.Hosts([]int{1, 3, 4}, []int{1, 2}))
	if w.members.Alive() != 3 || len(w.members) != 3 {
		t.Errorf("members %+v", w.members)
	}
}

func TestAMovedMemberIsUpdatedByItsEntryBeforeItIsRestarted(t *testing.T) {
	w := newWorld(t)
	w.run(three)
	text := strings.Replace(three, "address: 192.0.2.12}", "address: 192.0.2.77}", 1)
	_, steps := w.look(text)
	order := describe(steps)
	moved, restarted := slices.Index(order, "update :member:cp-2"), slices.Index(order, "restart cp-2:unit:etcd.service")
	if moved < 0 || restarted < moved {
		t.Errorf("the entry is updated at step %d, the member restarted at %d", moved, restarted)
	}
	w.run(text)
	if m, _ := w.members.Find("cp-2", ""); m.PeerURL != "https://192.0.2.77:2380" {
		t.Errorf("the entry says %s", m.PeerURL)
	}
}

// TestAddressesThatMembersHandOnAreFreeFirst: etcd refuses one that another entry has.
func TestAddressesThatMembersHandOnAreFreeFirst(t *testing.T) {
	w := newWorld(t)
	w.run(three)
	at := func(cp1, cp2 string) string {
		return strings.NewReplacer("192.0.2.11}", "192.0.2."+cp1+"}", "192.0.2.12}", "192.0.2."+cp2+"}").Replace(three)
	}
	shifted := w.clone()
	shifted.run(at("12", "77"))
	swapped, _ := w.clone().look(at("12", "11"))
	err := finding.Verdict(cluster.Refusals(swapped))
	if want := "; first, move cp-1 to an unused address, update the spec and run: clusterctl up spec.yaml; then move the members to their final addresses, one run of \"up\" each, with cp-1 last"; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
	for _, text := range []string{at("99", "11"), at("12", "11")} { // as it says
		if c, _ := w.clone().look(text); len(cluster.Refusals(c)) > 0 {
			t.Errorf("refused %+v", cluster.Refusals(c))
		}
		w.run(text)
	}
}

// TestMembersThatHaveMovedRunBeforeTheirEntriesAreUpdatedWhereTheQuorumNeedsThem: nobody could change the list before.
func TestMembersThatHaveMovedRunBeforeTheirEntriesAreUpdatedWhereTheQuorumNeedsThem(t *testing.T) {
	w := newWorld(t)
	w.run(three)
	for _, name := range []string{"cp-1", "cp-2", "cp-3"} {
		w.edit(name, "", func(m *etcdapi.Entry) { m.Alive = false })
	}
	_, steps := w.look(strings.NewReplacer("address: 192.0.2.11}", "address: 192.0.2.76}", "address: 192.0.2.12}", "address: 192.0.2.77}").Replace(three))
	order := describe(steps)
	for _, name := range []string{"cp-1", "cp-2"} {
		started, updated := slices.Index(order, "restart "+name+":unit:etcd.service"), slices.Index(order, "update :member:"+name)
		if started < 0 || updated < started {
			t.Errorf("%s runs at step %d, its entry is updated at %d", name, started, updated)
		}
	}
}

// TestNoKubeletIsNewerThanAnAPIServer: hosts that join in the middle of an upgrade get their
// kubelets when all API servers have the version.
func TestNoKubeletIsNewerThanAnAPIServer(t *testing.T) {
	w := newWorld(t)
	w.run(strings.Replace(one, "v1.37.3", "v1.36.8", 1))
	_, steps := w.look(three)
	kubelet, server := -1, -1
	for i, s := range steps {
		switch {
		case s.Key.Name == "kubelet.service" && kubelet < 0:
			kubelet = i
		case s.Key.Name == "kube-apiserver.service":
			server = i
		}
	}
	if kubelet < server {
		t.Errorf("a kubelet starts at step %d, the last API server at %d", kubelet, server)
	}
}

func TestRemovalsThatWouldLoseTheQuorumAreRefusedBeforeAnythingIsChanged(t *testing.T) {
	w := newWorld(t)
	w.run(three)
	w.edit("cp-3", "", func(m *etcdapi.Entry) { m.Alive = false })
	for text, refused := range map[string]int{
		phasetest.Hosts([]int{1, 2, 4}, []int{1, 2}): 0, // the dead one goes, then cp-4 comes
		phasetest.Hosts([]int{2, 3, 4}, []int{1, 2}): 0, // cp-4 joins before cp-1 goes
		phasetest.Hosts([]int{3}, []int{1, 2}):       2,
		phasetest.Hosts([]int{1}, []int{1, 2}):       0, // the dead one goes first
		one:                                          0,
	} {
		c, _ := w.clone().look(text)
		got := cluster.Refusals(c)
		if len(got) != refused {
			t.Errorf("%s\n%d refusals, want %d: %+v", text, len(got), refused, got)
		}
		if bad := finding.Verdict(got); bad != nil && !strings.Contains(bad.Error(), "; keep this host in the spec until enough other etcd members are healthy") {
			t.Errorf("refused without what helps: %v", bad)
		}
	}
}

func TestTheOnlyMemberIsNotReplaced(t *testing.T) {
	w := newWorld(t)
	w.run(one)
	c, _ := w.clone().look(one, func(c *cluster.Model) { c.Replace.Host, c.Replace.Force = "cp-1", true })
	got := cluster.Refusals(c)
	if len(got) != 1 || got[0].Remedy != "first add more hosts that run etcd to the spec, then run: clusterctl up spec.yaml" {
		t.Errorf("refused %+v", got)
	}
}

// TestALostQuorumComesBackFromABackup: two of three machines are gone for good (case 15), whether they are to be replaced or to
// leave.
func TestALostQuorumComesBackFromABackup(t *testing.T) {
	w := newWorld(t)
	w.run(three)
	for _, name := range []string{"cp-1", "cp-2", "cp-3"} {
		w.edit(name, "", func(m *etcdapi.Entry) { m.Alive = false })
	}
	replaced, _ := w.clone().look(three, func(c *cluster.Model) { c.Replace.Host, c.Replace.Force = "cp-2", true })
	leave, _ := w.clone().look(one)
	for c, from := range map[*cluster.Model]string{replaced: "members", leave: "cp-3:latest"} {
		got := cluster.Refusals(c.WithNewestData(from))
		for _, r := range got {
			if !strings.HasSuffix(string(r.Remedy), "start etcd.service on every other host where it is stopped, then retry; if etcd still has no quorum, remove any lost hosts from the spec and restore the newest data: clusterctl etcd restore spec.yaml --from "+from+"; for other options, see docs/guides/disaster-recovery.md") {
				t.Errorf("refused %+v", r)
			}
		}
		if len(got) == 0 {
			t.Error("nothing is refused")
		}
	}
}

// TestWhatConnectsPodsIsTakenOffNoHostThatRunsIt: the change is refused with what ends it there. Hosts answer what they are asked.
func TestWhatConnectsPodsIsTakenOffNoHostThatRunsIt(t *testing.T) {
	const flannel = "systemctl disable --now flanneld clusterctl-policies"
	for lines, end := range map[string]string{
		"":                               "",
		"  network: {kubeProxy: ipvs}\n": "",
		"  network: {kubeProxy: none}\n": "systemctl disable --now kube-proxy && reboot",
		"  network: {cni: none}\n":       flannel + " && rm -f /etc/cni/net.d/10-flannel.conflist && reboot",
		"  network: {cni: none, kubeProxy: none}\n": flannel + " kube-proxy && rm -f /etc/cni/net.d/10-flannel.conflist && reboot",
	} {
		c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.3", 1, 1, lines), phasetest.NewSecrets(t))
		if refused := cluster.Refusals(c); len(refused) != 0 {
			t.Errorf("%q is refused where nothing runs: %+v", lines, refused)
		}
		c.Running = cluster.Versions{"worker-1": {}}
		for _, r := range cluster.Dropped(c) {
			if k := r.Key(); k.Host == "worker-1" {
				c.Running[k.Host][strings.TrimSuffix(k.Name, ".service")] = "v1.0.0"
			}
		}
		err := finding.Verdict(cluster.Refusals(c))
		if want := "to keep the pods running, revert spec.network; to apply the change anyway, which terminates all pods, run on each node: " + end + "; then run: clusterctl up spec.yaml"; (err == nil) != (end == "") ||
			err != nil && !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", lines, err, want)
		}
	}
}

// TestWhatPodsHaveOfTheNetworkStays while they run: addresses of the former range, and the domain in their tokens and resolv.conf.
func TestWhatPodsHaveOfTheNetworkStays(t *testing.T) {
	for want, edit := range map[string]func(*cluster.Model){
		"revert to spec.network.podCIDR: 10.99.0.0/16":       func(c *cluster.Model) { c.Live.PodCIDR = "10.99.0.0/16" },
		"revert to spec.network.clusterDomain: k8s.internal": func(c *cluster.Model) { c.Live.ClusterDomain = "k8s.internal" },
		"revert to spec.network.nodeMask: 25":                func(c *cluster.Model) { c.Live.NodeMask = 25 },
	} {
		c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.3", 1, 1, ""), phasetest.NewSecrets(t))
		network := c.Spec.Spec.Network
		c.Live.ServiceCIDR, c.Live.PodCIDR, c.Live.ClusterDomain, c.Live.NodeMask = network.ServiceCIDR, network.PodCIDR, network.ClusterDomain, network.NodeMask-1
		edit(c)
		if refused := cluster.Refusals(c); len(refused) != 1 || string(refused[0].Remedy) != want {
			t.Errorf("refused %+v, want %q alone", refused, want)
		}
	}
}

func TestReplaceRecommendsNoRestoreWhileEtcdHasAQuorum(t *testing.T) {
	w := newWorld(t)
	w.run(three)
	w.edit("cp-1", "", func(m *etcdapi.Entry) { m.Alive = false })
	c, _ := w.look(three, func(c *cluster.Model) { c.Replace.Host, c.Replace.Force = "cp-2", true })
	if got := cluster.Refusals(c); len(got) != 1 || got[0].Remedy != "repair or replace the etcd members that do not respond first" {
		t.Errorf("refusals %v", got)
	}
}
