package world

import (
	"cmp"
	"crypto/sha1"
	"encoding/binary"
	"errors"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"time"
)

// member is etcd's data directory on one host. The members of a quorum share one database.
type member struct {
	id uint64
	db *database
}

// peer is an entry of the member list.
type peer struct {
	id               uint64
	name, url        string
	learner, started bool
}

func (m *machine) memberIn(dir string) *member {
	if f := m.files[dir+databaseAt]; f != nil {
		return f.member
	}
	return nil
}

func (m *machine) createMember(dir string, data *member) {
	m.put(dir+databaseAt, file{member: data})
	m.write(dir+"/wal/0.wal", "")
}

func hashID(data []byte) uint64 {
	sum := sha1.Sum(data)
	return binary.BigEndian.Uint64(sum[:])
}

// found derives the IDs of a new cluster as etcd does (server/etcdserver/api/membership).
func found(db *database, list, token, name string) *member {
	out := &member{db: db}
	db.peers, db.removed, db.index, db.leader = nil, nil, 1, 0
	for entry := range strings.SplitSeq(list, ",") {
		who, url, _ := strings.Cut(entry, "=")
		if db.peers = append(db.peers, peer{id: hashID([]byte(url + token)), name: who, url: url}); who == name {
			out.id = hashID([]byte(url + token))
		}
	}
	slices.SortFunc(db.peers, func(a, b peer) int { return cmp.Compare(a.id, b.id) })
	var ids []byte
	for _, p := range db.peers {
		ids = binary.BigEndian.AppendUint64(ids, p.id)
	}
	db.id = hashID(ids)
	return out
}

func (db *database) peer(id uint64) *peer {
	if i := slices.IndexFunc(db.peers, func(p peer) bool { return p.id == id }); i >= 0 {
		return &db.peers[i]
	}
	return nil
}

func (db *database) votes(id uint64) bool { return db.peer(id) != nil && !db.peer(id).learner }

func (db *database) voters() (n int) {
	for _, p := range db.peers {
		if !p.learner {
			n++
		}
	}
	return n
}

func (p *process) startEtcd() error {
	if !p.isAt(p.flag("listen-peer-urls")) {
		return errors.New("bind: cannot assign requested address")
	}
	if p.member = p.memberIn(memberDir); p.member != nil {
		return nil
	}
	if err := p.runGuards(); err != nil {
		return err
	}
	env := map[string]string{}
	for _, name := range p.settings(etcd, "EnvironmentFile") {
		for line := range strings.FieldsSeq(p.read(strings.TrimPrefix(name, "-"))) {
			key, value, _ := strings.Cut(line, "=")
			env[strings.TrimPrefix(key, "ETCD_INITIAL_")] = value
		}
	}
	url := p.flag("initial-advertise-peer-urls")
	data, err := p.bootstrap(cmp.Or(env["CLUSTER"], p.flag("name")+"="+url), env["CLUSTER_TOKEN"], env["CLUSTER_STATE"] == "existing")
	if p.member = data; err == nil {
		p.createMember(memberDir, data)
	}
	return err
}

// bootstrap follows server/etcdserver/bootstrap.go for a member without data.
func (p *process) bootstrap(list, token string, joins bool) (*member, error) {
	data := found(newDatabase(), list, token, p.flag("name"))
	for _, m := range p.machinesIn(list) {
		other := m.running(etcd)
		if other == nil || other == p || !p.reaches(m) || !p.mayUse(other) {
			continue
		}
		db := other.member.db
		i := slices.IndexFunc(db.peers, func(e peer) bool { return e.url == p.flag("initial-advertise-peer-urls") })
		switch {
		case !joins && (db.peer(data.id) == nil || !db.peer(data.id).started):
		case i < 0 || joins && len(db.peers) != len(data.db.peers):
			return nil, errors.New("error validating peerURLs: member count is unequal")
		case db.peers[i].started:
			return nil, errors.New("member has already been bootstrapped")
		default:
			data.id, data.db.id, data.db.peers = db.peers[i].id, db.id, slices.Clone(db.peers)
			return data, nil
		}
	}
	if joins {
		return nil, errors.New("cannot fetch cluster info from peer urls")
	}
	return data, nil
}

// runGuards runs the unit's ExecStartPre scripts in a real shell, with their path arguments moved to a scratch directory.
func (p *process) runGuards() error {
	for _, line := range p.settings(etcd, "ExecStartPre") {
		args, root := commandLine(line), must(os.MkdirTemp(p.scratch, ""))
		for i := 3; i < len(args); i++ {
			f := p.files[args[i]]
			if args[i] = path.Join(root, path.Base(args[i])); f != nil && f.kind == "f" {
				check(os.WriteFile(args[i], f.bytes(), 0o600))
			}
		}
		if out, err := exec.Command("sh", args[1:]...).CombinedOutput(); err != nil {
			return errors.New(strings.ReplaceAll(string(out), root, memberDir))
		}
	}
	return nil
}

func (w *World) all(name string) (out []*process) {
	for _, m := range w.planes {
		if p := m.running(name); p != nil {
			out = append(out, p)
		}
	}
	return out
}

// peers returns the running members with which this one can exchange messages, and itself.
func (p *process) peers() []*process {
	return slices.DeleteFunc(p.all(etcd), func(o *process) bool {
		alone := o.member.db != p.member.db && len(o.member.db.peers) == 1 // It accepts no message from a member that it does not know.
		return o != p && (alone || o.member.db.id != p.member.db.id || !p.reaches(o.machine) || !p.mayUse(o) || p.misdials(o) && o.misdials(p))
	})
}

// misdials reports whether the member list has an outdated address of a peer. One direction suffices for a connection.
func (p *process) misdials(o *process) bool {
	entry := p.member.db.peer(o.member.id)
	return entry != nil && !o.isAt(entry.url)
}

func (m *machine) isAt(url string) bool { return strings.Contains(url, "/"+m.address.String()+":") }

// settle elects leaders, replicates their data, and connects the API servers.
func (w *World) settle() {
	members := w.all(etcd)
	if i := slices.IndexFunc(members, func(p *process) bool { return p.leader == p }); i > 0 {
		members[0], members[i] = members[i], members[0] // A member that cannot reach the leader does not depose it.
	}
	slices.SortStableFunc(members, func(a, b *process) int { return cmp.Compare(b.member.db.index, a.member.db.index) })
	led := map[*process]bool{}
	for _, p := range members {
		led[p], p.leader = p.leader != nil, nil
	}
	for _, p := range members {
		if slices.ContainsFunc(p.peers(), func(o *process) bool { return slices.Contains(o.member.db.removed, p.member.id) }) {
			p.crash(errors.New("the member has been permanently removed from the cluster"))
		} else if p.leader == nil {
			p.campaign()
		}
	}
	for _, p := range members {
		if led[p] && p.leader == nil {
			p.member.db = p.member.db.clone()
		}
	}
	for _, p := range w.all(apiServer) {
		p.chooseMember()
	}
}

func (p *process) campaign() {
	db, leader, votes := p.member.db, p, 0
	followers := slices.DeleteFunc(p.peers(), func(o *process) bool {
		return o.leader != nil || db.peer(o.member.id) == nil || o.member.db.index > db.index
	})
	for _, o := range followers {
		if db.votes(o.member.id) {
			votes++
		}
		if o.member.id == db.leader {
			leader = o
		}
	}
	if !db.votes(p.member.id) || 2*votes <= db.voters() {
		return
	}
	db.leader = leader.member.id
	for _, o := range followers {
		o.leader, o.member.db = leader, db
		if entry := db.peer(o.member.id); !o.notified {
			entry.name, entry.started, o.notified, o.readyAt = o.flag("name"), true, true, time.Now()
			db.index++
			oldest := slices.MinFunc(followers, func(a, b *process) int { return cmp.Compare(a.version(), b.version()) })
			db.storageVersion = minor(oldest.version())[1:] + ".0"
			for _, line := range o.settings(etcd, "ExecStartPost") {
				delete(o.files, strings.TrimPrefix(line, "+/bin/rm -f "))
			}
		}
	}
}

// chooseMember connects an API server. Its balancer prefers the cluster with the highest revision, which a restore raises.
func (p *process) chooseMember() {
	if p.storage = nil; p.viaBalancer && p.running(etcdBalancer) == nil {
		return
	}
	for _, m := range p.backends {
		e := m.running(etcd)
		if e != nil && e.leader != nil && e.member.db.votes(e.member.id) && p.reaches(m) && p.mayUse(e) {
			if db := e.member.db; p.storage == nil || db.id == p.storage.id && m == p.machine || db.id != p.storage.id && db.revision > p.storage.revision {
				p.storage = db
			}
		}
	}
	if own := p.running(etcd); own != nil && own.leader != nil && p.storage != nil && own.member.db.id != p.storage.id {
		p.storage = nil // The host belongs to a superseded cluster.
	}
	if p.storage != nil && !p.notified {
		p.notified, p.readyAt = true, time.Now()
		p.storage.createDefaults()
	}
}

func minor(version string) string { return version[:strings.LastIndex(version, ".")] }
