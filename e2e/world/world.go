// Package world simulates hosts, etcd and Kubernetes behind host.Host, usually under testing/synctest. It reads only the files and
// the requests that hosts receive, and never a plan. See docs/design/histories.md.
package world

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"k8s.io/apimachinery/pkg/util/managedfields"

	"clusterctl/e2e/history"
)

const bootTime = 10 * time.Second

// World is a network of machines. One lock guards all of it, and is never held while time passes.
type World struct {
	// OperatorAhead is how far the hosts' probes find the operator's clock ahead of theirs.
	OperatorAhead time.Duration
	// Tick is the time between two rounds of the controllers. A process starts in 2 ticks, a pod in 4, and a Lease is renewed after 20.
	Tick time.Duration
	// Delays must not change while a command runs.
	Delays Delays

	mu        sync.Mutex
	scratch   string // a directory
	recorded  string // the probe of a real host
	machines  []*machine
	planes    []*machine // those that have run etcd or an API server
	byName    map[string]*machine
	byAddress map[netip.Addr]*machine

	web, rpc   listener
	snapshots  map[string]*database // by the checksum of their files
	verified   map[trustQuery]bool
	keyPairs   map[keyPair]bool
	managers   map[string]*managedfields.FieldManager
	serial     int
	ticked     time.Time
	conditions Conditions
	faulted    time.Time // the last fault

	changer     *Session // the run that has changed a host last
	held        map[vital]bool
	starting    []start
	signed      map[string]time.Time // when an API server last used each private key for tokens
	violations  []history.Violation
	disruptions []history.Disruption
	judged      time.Time // when they were last returned
	usage       Usage
	entered     time.Duration
}

// Usage counts what runs have asked of the world.
type Usage struct {
	Commands, Requests, Bytes int
	Busy                      time.Duration // CPU time that the model itself has taken
}

// New returns a world without machines. recorded is the output of the probe on a fresh host.
func New(scratch, recorded string) *World {
	w := &World{
		Tick: 500 * time.Millisecond, scratch: scratch, recorded: recorded, byName: map[string]*machine{}, byAddress: map[netip.Addr]*machine{}, web: make(listener), rpc: make(listener),
		snapshots: map[string]*database{}, verified: map[trustQuery]bool{}, managers: map[string]*managedfields.FieldManager{},
		held: map[vital]bool{}, signed: map[string]time.Time{}, keyPairs: map[keyPair]bool{},
	}
	web := &http.Server{Handler: http.HandlerFunc(w.serveHTTP), ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0), ReadHeaderTimeout: time.Minute}
	rpc := grpc.NewServer(grpc.ReadBufferSize(0), grpc.WriteBufferSize(1024))
	registerEtcd(rpc)
	go func() { _ = web.Serve(w.web) }() // Both serve until the process ends.
	go func() { _ = rpc.Serve(w.rpc) }()
	return w
}

// Add boots a new machine, and returns its address.
func (w *World) Add(name string) netip.Addr {
	defer w.enter()()
	n := len(w.machines)
	m := &machine{World: w, name: name, arch: "aarch64", address: netip.AddrFrom4([4]byte{198, 18, byte(n / 200), byte(n%200 + 1)}), podNet: netip.AddrFrom4([4]byte{10, byte(240 + n/256), byte(n), 0})}
	m.erase()
	w.machines, w.byName[name], w.byAddress[m.address], w.byAddress[m.podNet] = append(w.machines, m), m, m, m
	m.boot()
	return m.address
}

// Move reboots a machine with another address.
func (w *World) Move(name string, to netip.Addr) {
	defer w.enter()()
	m := w.byName[name]
	if m.halt(); w.byAddress[m.address] == m {
		delete(w.byAddress, m.address)
	}
	m.address, w.byAddress[to] = to, m
	m.boot()
}

// FailPods sets whether new pods fail to start on a machine. Its node stays Ready.
func (w *World) FailPods(name string, fail bool) {
	defer w.enter()()
	w.byName[name].podsFail = fail
}

// CoverEtcd mounts an empty disk over etcd's directory, or unmounts it, and reboots the machine.
func (w *World) CoverEtcd(name string, cover bool) {
	defer w.enter()()
	m := w.byName[name]
	if m.halt(); cover {
		m.rename(etcdDir, coveredDir)
	} else {
		m.removeTree(etcdDir)
		m.rename(coveredDir, etcdDir)
	}
	m.boot()
	w.settle()
}

// cpuTime is that of the whole process. On one CPU, nothing else runs while the lock is held.
func cpuTime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &now)
	return time.Duration(now.Nano())
}

// enter takes the lock, and lets everything happen that is due. The world has no timers, so months pass at no cost.
func (w *World) enter() (leave func()) {
	w.mu.Lock()
	if w.entered = cpuTime(); time.Since(w.ticked) >= w.Tick {
		w.ticked = time.Now()
		for _, m := range w.machines {
			m.supervise()
		}
		w.settle()
		w.judgeStarts()
		w.control()
	}
	return w.leave
}

func (w *World) leave() {
	w.usage.Busy += cpuTime() - w.entered
	w.mu.Unlock()
}

// outside releases the lock while something waits.
func (w *World) outside(wait func()) {
	w.leave()
	wait()
	w.enter()
}

func (w *World) next() int {
	w.serial++
	return w.serial
}

// Pass lets time pass.
func (w *World) Pass(d time.Duration) {
	const steps = 60
	for range steps {
		<-time.After(d / steps)
		w.enter()()
	}
	defer w.enter()()
	clear(w.held) // Certificates expire without a step.
}

// Inflict changes a machine from outside.
func (w *World) Inflict(fault history.Fault, name string) {
	defer w.enter()()
	w.faulted = time.Now()
	clear(w.held)
	switch m := w.byName[name]; fault {
	case history.PowerOff:
		m.halt()
	case history.Destroy:
		m.halt()
		m.erase()
	case history.PowerOn, history.Recreate:
		m.boot()
	case history.LoseDisk:
		m.halt()
		m.removeTree(etcdDir)
		m.boot()
	case history.LoseLogin, history.RegainLogin:
		m.lockedOut = fault == history.LoseLogin
	case history.Partition, history.Reconnect:
		m.isolated = fault == history.Partition
	}
	w.settle()
}

// Violations returns the invariants that runs have broken since the last call, and a present split of the pod network.
func (w *World) Violations() (out []history.Violation) {
	defer w.enter()()
	out, w.violations = append(w.violations, w.splitPodNetwork()...), nil
	return out
}

// Usage returns the counts since the last call.
func (w *World) Usage() (out Usage) {
	defer w.enter()()
	out, w.usage = w.usage, Usage{}
	return out
}

// unknown fails the history, because a guess would hide what a real host does.
func (w *World) unknown(what string) error {
	err := fmt.Errorf("the world does not model %.150q", what)
	w.violations = append(w.violations, history.Violation{Text: err.Error()})
	return err
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
