//go:build e2e

package phases_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/backup"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/defrag"
	"clusterctl/phases/workflows/restore"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// TestABackupTakesThePlaceOfEtcdsData wherever the run is cut off: the next one finishes. What was written after the
// backup is gone, revisions continue far above all that anybody has seen, and the former data is still there.
func TestABackupTakesThePlaceOfEtcdsData(t *testing.T) {
	t.Parallel()
	m := newEtcdHosts(t, 115)
	if err := m.up(3); err != nil {
		t.Fatal(err)
	}
	m.put(t, "text", "before")
	dir, backup := m.backUp(t)
	for cut := 1; cut <= 16; cut += 3 {
		m.put(t, "text", fmt.Sprint("after ", cut))
		former := m.founded.EtcdClusterID
		_, handedOut := m.get(t, "text")
		err := m.restore(dir, backup, 1, cut)
		if err == nil && cut < 13 {
			t.Errorf("cut off after %d steps the run ends well", cut)
		}
		if err != nil {
			if err := m.restore(dir, backup, 1, 0); err != nil {
				t.Fatalf("cut off after %d steps, the next run: %v", cut, err)
			}
		}
		text, revision := m.get(t, "text")
		if text != "before" || revision < handedOut+1000 {
			t.Errorf("cut off after %d steps: %q at revision %d, before %d", cut, text, revision, handedOut)
		}
		if list := m.whole(t); list.Alive() != 3 || m.founded.EtcdClusterID == former {
			t.Errorf("cut off after %d steps: members %+v of cluster %s, before %s", cut, list, m.founded.EtcdClusterID, former)
		}
	}
	kept, _ := filepath.Glob(m.hosts["cp-1"].data() + ".*")
	if len(kept) != 6 {
		t.Errorf("the former data is in %q", kept)
	}
}

// TestABackupComesBackOnOtherHosts when all that wrote it are gone.
func TestABackupComesBackOnOtherHosts(t *testing.T) {
	t.Parallel()
	m := newEtcdHosts(t, 116)
	if err := m.up(3); err != nil {
		t.Fatal(err)
	}
	m.put(t, "text", "before")
	dir, backup := m.backUp(t)
	for _, x := range m.hosts {
		x.signal(syscall.SIGKILL)
		if err := os.RemoveAll(filepath.Join(x.root, "var")); err != nil {
			t.Fatal(err)
		}
	}
	if err := m.restore(dir, backup, 4, 0); err != nil {
		t.Fatal(err)
	}
	list := m.whole(t)
	if text, _ := m.get(t, "text"); text != "before" || len(list) != 3 || !slices.ContainsFunc(list, func(e etcdapi.Entry) bool { return e.Name == "cp-6" }) {
		t.Errorf("%q, members %+v", text, list)
	}
}

// TestADamagedBackupStopsNothing.
func TestADamagedBackupStopsNothing(t *testing.T) {
	t.Parallel()
	m := newEtcdHosts(t, 117)
	if err := m.up(1); err != nil {
		t.Fatal(err)
	}
	dir, backup := m.backUp(t)
	open := backup.Open
	backup.Open = func() (io.ReadCloser, error) { // damaged on its way
		f, err := open()
		if err != nil {
			return nil, err
		}
		return struct {
			io.Reader
			io.Closer
		}{io.MultiReader(strings.NewReader("x"), f), f}, nil
	}
	if err := m.restore(dir, backup, 1, 0); err == nil || m.whole(t).Alive() != 1 {
		t.Errorf("error %v", err)
	}
}

// TestAFullEtcdIsMadeSmallerAndTakesWritesAgain, member after member, while the others serve.
func TestAFullEtcdIsMadeSmallerAndTakesWritesAgain(t *testing.T) {
	t.Parallel()
	m := newEtcdHosts(t, 118)
	if err := m.up(3); err != nil {
		t.Fatal(err)
	}
	for i := range 40 {
		m.put(t, "large", strings.Repeat(fmt.Sprint(i%10), 1<<20))
	}
	only := m.whole(t)[0]
	m.alarm(t, etcdserverpb.AlarmRequest_ACTIVATE, etcdserverpb.AlarmType_NOSPACE, only.ID)
	env, _ := m.look(3)
	saved, err := defrag.Defragment(t.Context(), env, m.health(t), event.Discard)
	if err != nil || len(saved) != 3 {
		t.Fatalf("%+v: %v", saved, err)
	}
	for _, s := range saved {
		if s.Before < 30<<20 || s.After > 10<<20 {
			t.Errorf("%s had %d bytes and has %d", s.Member, s.Before, s.After)
		}
	}
	m.put(t, "text", "taken")
	for _, h := range m.health(t) {
		if len(h.Alarms) > 0 || h.Role == etcdapi.Unreachable || h.SyncSeconds == 0 || h.CommitSeconds == 0 || len(h.UnreachedPeers) > 0 || h.Quota == 0 {
			t.Errorf("%+v", h)
		}
	}
	saved, err = defrag.Defragment(t.Context(), env, m.health(t), event.Discard)
	if err != nil || slices.ContainsFunc(saved, func(s defrag.Saved) bool { return s.Before != s.After }) {
		t.Errorf("where nothing is to be won: %+v, %v", saved, err)
	}
	m.hosts["cp-2"].signal(syscall.SIGKILL)
	if _, err := defrag.Defragment(t.Context(), env, m.health(t), event.Discard); err == nil || !strings.Contains(err.Error(), "recover the unreachable member first: clusterctl up ") {
		t.Errorf("with a dead member: %v", err)
	}
}

// health asks every member as the command does.
func (m *etcdHosts) health(t *testing.T) []etcdapi.Health {
	t.Helper()
	all, err := m.members()
	if err != nil {
		t.Fatal(err)
	}
	var out []etcdapi.Health
	for _, e := range all {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second) // a dead member never refuses
		h, err := etcdapi.ReadHealth(ctx, e.Name, m.hosts[e.Name].Dial, m.credentials(), metrics, all)
		cancel()
		if err != nil && h.Role != etcdapi.Unreachable {
			t.Fatal(err)
		}
		out = append(out, h)
	}
	return out
}

// backUp takes a backup of what etcd holds.
func (m *etcdHosts) backUp(t *testing.T) (*state.Dir, cluster.Backup) {
	t.Helper()
	m.put(t, "/registry/namespaces/default", "an object") // A snapshot without Kubernetes data is not a usable backup.
	dir := state.Open(filepath.Join(m.dir, "spec.yaml"), "dev")
	env, _ := m.look(len(m.founded.EtcdMembers))
	path, err := backup.Take(t.Context(), env.Clients, dir, event.Discard)
	if err != nil {
		t.Fatal(err)
	}
	open := func() (io.ReadCloser, error) { return os.Open(path) }
	f, err := open()
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	size, sum, err := etcdapi.Verify(f)
	if err != nil {
		t.Fatal(err)
	}
	id := state.Identity{ClusterUID: m.secrets.ClusterUID(), Name: "dev", EtcdToken: m.founded.EtcdToken, EtcdClusterID: m.founded.EtcdClusterID}
	for _, e := range m.founded.EtcdMembers {
		id.EtcdMembers = append(id.EtcdMembers, state.Member(e))
	}
	if err := dir.SaveSecrets(m.secrets); err != nil {
		t.Fatal(err)
	}
	if err := dir.SaveIdentity(id); err != nil {
		t.Fatal(err)
	}
	return dir, cluster.Backup{SHA256: sum, Size: size, Open: open}
}

// restore does the phases that concern etcd, on as many control planes as founded it, numbered from first. It is cut off
// after so many steps; 0: not at all.
func (m *etcdHosts) restore(dir *state.Dir, b cluster.Backup, first, cut int) error {
	m.t.Helper()
	s, inv := phasetest.Parse(m.t, phasetest.SSHSpec("v1.37.4", len(m.founded.EtcdMembers), 0, ""))
	for i := range inv.Hosts {
		inv.Hosts[i].Name = fmt.Sprintf("cp-%d", first+i)
		inv.Hosts[i].Address = netip.AddrFrom4([4]byte{127, 0, m.network, byte(10 + first + i)})
	}
	b.Begun = time.Now()
	p, err := inputs.Prepare(m.t.Context(), inputs.Sources{Spec: s, Inventory: inv, State: dir, Now: phasetest.Noon, Rand: rand.Reader, Backup: &b})
	if err != nil {
		m.t.Fatal(err)
	}
	if err := p.Save(dir); err != nil {
		m.t.Fatal(err)
	}
	c := p.Cluster
	m.secrets = c.Secrets
	reports := map[string]observe.Report{}
	for _, h := range inv.Hosts {
		m.open(h)
		reports[h.Name] = observe.Report{}
	}
	env, err := engine.NewEnv(c, host.NewPool(c.Known(), func(h inventory.Host) host.Host { return m.open(h) }), restore.Runbook())
	if err != nil {
		m.t.Fatal(err)
	}
	facts := m.facts(c)
	c = phasetest.Resolve(m.t, c, cluster.Snapshot{Facts: facts, Reports: reports})
	env.Use(c)
	ctx, cancel := context.WithCancel(m.t.Context())
	defer cancel()
	done := 0
	err = engine.Apply(ctx, env, phasetest.PlanOf(m.t, c, onlyEtcd(restore.Runbook()), c.Facts), 1, event.Discard, func(_, _, _, _ string) {
		if done++; done == cut {
			cancel()
		}
	})
	m.founded = c.Identity
	if err != nil {
		return err
	}
	return p.Restored(dir)
}

// onlyEtcd is a runbook without programs, and without what is not etcd's.
func onlyEtcd(runbook []engine.Phase) []engine.Phase {
	var out []engine.Phase
	for _, phase := range runbook {
		if phase.Name != "backup" && phase.Name != "etcd" {
			continue
		}
		waves := phase.Waves
		phase.Waves = func(c *cluster.Model) ([]engine.Wave, error) {
			all, err := waves(c)
			for i := range all {
				all[i].Resources = slices.DeleteFunc(slices.Clone(all[i].Resources), func(r resource.Resource) bool {
					return r.Key().Kind == resource.KindArtifact
				})
			}
			return all, err
		}
		out = append(out, phase)
	}
	return out
}

// facts is what there is of a restore.
func (m *etcdHosts) facts(c *cluster.Model) resource.Facts {
	out := resource.Facts{}
	for _, h := range c.Inventory.Hosts {
		x := m.open(h)
		there := func(path string) bool { _, err := os.Stat(x.root + path); return err == nil }
		file, made, data := c.RestoredOn(h)
		if slices.ContainsFunc(file.Until, there) {
			out[file.Key()] = resource.Fact{Exists: true, Digest: resource.SeedOver}
		}
		if there(made.Path) || there(made.Until) {
			out[made.Key()] = resource.Fact{Exists: true, Digest: made.Digest()}
		}
		stopped := resource.NoUnit{Host: h.Name, Name: data.Unit}.Key()
		out[stopped] = resource.Fact{Exists: true, Active: true}
		if there(data.Former) || !there("/etc/systemd/system/etcd.service") {
			out[stopped] = resource.Gone()
		}
		if there(data.Former) {
			out[data.Key()] = resource.Fact{Exists: true, Digest: data.Digest()}
		}
	}
	return out
}

// client asks the member on the first control plane that is known.
func (m *etcdHosts) client(t *testing.T) *clientv3.Client {
	t.Helper()
	var ends []string
	for _, e := range m.founded.EtcdMembers {
		ends = append(ends, "https://"+m.hosts[e.Name].address+":2379")
	}
	c, err := clientv3.New(clientv3.Config{Context: t.Context(), Endpoints: ends, TLS: tlsOf(t, m.credentials()), Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (m *etcdHosts) put(t *testing.T, key, value string) {
	t.Helper()
	if _, err := m.client(t).Put(t.Context(), key, value); err != nil {
		t.Fatal(err)
	}
}

func (m *etcdHosts) get(t *testing.T, key string) (value string, revision int64) {
	t.Helper()
	res, err := m.client(t).Get(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	if len(res.Kvs) != 1 {
		return "", res.Header.Revision
	}
	return string(res.Kvs[0].Value), res.Header.Revision
}
