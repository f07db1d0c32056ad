package world

import (
	"cmp"
	"io/fs"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/kubernetes/scheme"
)

// Conditions are faults of the whole world that last until a test ends them.
type Conditions struct {
	EtcdFull       bool           // every member reports the alarm NOSPACE
	EtcdError      string         // every member reports this text as an alarm, and as the error of a snapshot
	EtcdBytes      int64          // the size of every member's database; 0 means 1 MiB
	NoSnapshots    bool           // every member fails to send a snapshot
	SlowDisk       bool           // every member reports a p99 fsync duration of 64 ms
	NoUpstreamDNS  bool           // cluster DNS resolves no external name
	WildcardDomain string         // a search domain of all pods, below which every name resolves
	Failures       map[string]int // the number of API requests that will fail, by path
	Failure        error          // of these requests; nil means a timeout of etcd
}

const slowSyncs = `# TYPE etcd_disk_wal_fsync_duration_seconds histogram
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.064"} 100
etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} 100
etcd_disk_wal_fsync_duration_seconds_sum 6
etcd_disk_wal_fsync_duration_seconds_count 100
`

// SetConditions replaces the conditions.
func (w *World) SetConditions(c Conditions) {
	defer w.enter()()
	w.conditions = c
}

// SetProcessor sets what uname -m prints on a machine.
func (w *World) SetProcessor(name, arch string) {
	defer w.enter()()
	w.byName[name].arch = arch
}

// KeepBusy makes the removal of the cluster from a machine leave something behind.
func (w *World) KeepBusy(name, what string) {
	defer w.enter()()
	w.byName[name].busy = what
}

// Store writes an object, including its status, through the API server of a machine.
func (w *World) Store(name string, o object) {
	defer w.enter()()
	kinds, _, err := scheme.Scheme.ObjectKinds(o)
	check(err)
	plural, _ := meta.UnsafeGuessKindToResource(kinds[0])
	server, key := w.byName[name].running(apiServer), encryptionKey{}
	if plural.Resource == "secrets" {
		key = server.keys[0]
	}
	server.storage.store(plural.Resource, o, key)
}

// Read returns the content of a machine's file.
func (w *World) Read(name, path string) string {
	defer w.enter()()
	return w.byName[name].read(path)
}

// Write replaces the content of a machine's file. A mode of 0 keeps that of the file.
func (w *World) Write(name, path, text string, mode fs.FileMode) {
	defer w.enter()()
	m := w.byName[name]
	old := cmp.Or(m.files[path], &file{mode: 0o644})
	m.put(path, file{mode: cmp.Or(mode, old.mode), owner: old.owner, text: text})
}

// RevertEtcdData reboots a machine with the etcd data that its only restore has renamed, like a return to a disk snapshot.
func (w *World) RevertEtcdData(name string) {
	defer w.enter()()
	m := w.byName[name]
	m.halt()
	for path := range m.files {
		if dir, found := strings.CutSuffix(path, databaseAt); found && strings.HasPrefix(dir, memberDir+".") {
			m.removeTree(memberDir)
			m.rename(dir, memberDir)
			break
		}
	}
	m.boot()
	w.settle()
}
