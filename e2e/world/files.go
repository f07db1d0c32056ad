package world

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"
	"unique"
)

const (
	stateDir   = "/var/lib/clusterctl/"
	unitDir    = "/etc/systemd/system/"
	etcdDir    = "/var/lib/etcd"
	memberDir  = etcdDir + "/member"
	backupDir  = etcdDir + "/backups"
	coveredDir = "/covered" // has the content of etcdDir while a mount covers it
	databaseAt = "/snap/db" // in a member's directory
)

// file is replaced as a whole, so its address identifies its content.
type file struct {
	kind        string // f, d or l
	mode        fs.FileMode
	owner, text string
	written     time.Time
	member      *member   // of etcd's database file
	snapshot    *database // of a backup that nothing has read yet
}

type machine struct {
	*World
	id              int
	name, arch      string
	address, podNet netip.Addr
	files           map[string]*file
	units           map[string]*unit
	images          map[string]string

	power               context.Context // ends when the machine goes off
	cutPower            func()
	bootID              string
	bootAt              time.Time // set during a reboot
	lockedOut, isolated bool
	podsFail            bool             // no new pod starts
	busy                string           // what the removal of the cluster leaves behind
	locks               map[string]*lock // by file
	healthy             profile
}

// erase gives a machine empty disks and a new ID.
func (m *machine) erase() {
	m.files, m.units, m.images, m.id = map[string]*file{}, map[string]*unit{}, map[string]string{}, m.next()
	m.healthy = profile{}
}

func (m *machine) on() bool { return m.power.Err() == nil }

func (m *machine) reaches(other *machine) bool {
	return other != nil && other.on() && (m == other || !m.isolated && !other.isolated)
}

func checksum(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

func (m *machine) put(name string, f file) {
	f.kind, f.owner, f.written, f.text = cmp.Or(f.kind, "f"), cmp.Or(f.owner, "root:root"), time.Now(), unique.Make(f.text).Value()
	if m.files[name] = &f; m.files[path.Dir(name)] == nil {
		m.put(path.Dir(name), file{kind: "d", mode: 0o755})
	}
}

func (m *machine) write(name, text string) { m.put(name, file{mode: 0o600, text: text}) }

func (m *machine) read(name string) string {
	switch f := m.files[name]; {
	case f == nil:
		return ""
	case f.member != nil:
		return m.dump(f.member.db)
	case f.snapshot != nil:
		f.text, f.snapshot = withChecksum(m.dump(f.snapshot)), nil
	}
	return m.files[name].text
}

// below returns the paths in a directory tree, sorted.
func (m *machine) below(dir string) (out []string) {
	dir = strings.TrimSuffix(dir, "/") + "/"
	for name := range m.files {
		if strings.HasPrefix(name, dir) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

func (m *machine) removeTree(dir string) {
	for _, name := range append(m.below(dir), dir) {
		delete(m.files, name)
	}
}

func (m *machine) rename(from, to string) {
	for _, name := range append(m.below(from), from) {
		if f := m.files[name]; f != nil {
			m.files[to+name[len(from):]] = f
			delete(m.files, name)
		}
	}
}

func timestamp() string { return time.Now().UTC().Format("20060102T150405Z") }
