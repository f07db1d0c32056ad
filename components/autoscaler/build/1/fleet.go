package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"clusterctl/components/autoscaler/build/1/power"
	"clusterctl/components/autoscaler/build/1/scaling"
)

const (
	repeatStart  = 20 * time.Second // between requests to a machine that stays off
	repeatStop   = 2 * time.Minute  // between requests to a machine that stays on
	powerTimeout = 3 * time.Minute  // for one request
	retryAfter   = 10 * time.Minute // until a host that failed is offered again
	maxPoll      = 30 * time.Second // between queries of a machine's power state
	stuckAfter   = 30 * time.Second // until a drain that a budget blocks is reported
	// deregisterTime is how long load balancers get to remove a node before its host is stopped.
	deregisterTime = 30 * time.Second
	// resumeAfter bridges the gaps between the runs of one command, such as the stages of a rotation.
	resumeAfter = 10 * time.Second
	// abandonAfter is how long a host stays in maintenance without a run.
	abandonAfter = 10 * time.Minute
)

// errChanged says that clusterctl or Karpenter has changed a host since it was read.
var errChanged = errors.New("the host's phase has changed")

// fleet is the autoscaled hosts of a cluster.
type fleet struct {
	config       scaling.Config
	power        power.Switch
	cached, live client.Client
	locked       func() bool // reports whether a clusterctl run holds the cluster lock
	lastRun      atomic.Pointer[time.Time]

	access sync.Mutex // orders the reads and writes of the record
	latest atomic.Pointer[scaling.Record]
}

// load reads the record. The caller holds access.
func (f *fleet) load(ctx context.Context) (*corev1.ConfigMap, scaling.Record, error) {
	stored := &corev1.ConfigMap{}
	if err := f.live.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: scaling.Name}, stored); client.IgnoreNotFound(err) != nil {
		return nil, scaling.Record{}, err
	}
	record, err := scaling.Decode(stored.Data)
	return stored, record, err
}

// read returns the current record, which the caller must not change.
func (f *fleet) read(ctx context.Context) (scaling.Record, error) {
	f.access.Lock()
	defer f.access.Unlock()
	_, record, err := f.load(ctx)
	if err == nil {
		f.latest.Store(&record)
	}
	return record, err
}

// edit changes a host's entry, unless change returns an error.
func (f *fleet) edit(ctx context.Context, name string, change func(*scaling.Host) error) error {
	f.access.Lock()
	defer f.access.Unlock()
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		stored, record, err := f.load(ctx)
		if err != nil {
			return err
		}
		h, known := record.Hosts[name]
		if !known {
			return errChanged
		}
		before := h.Phase
		if err := change(&h); err != nil {
			return err
		}
		record.Hosts[name] = h
		if stored.Data, err = record.Encode(); err != nil {
			return err
		}
		if err := f.live.Update(ctx, stored); err != nil {
			return err
		}
		if f.latest.Store(&record); h.Phase != before {
			klog.InfoS("Host changed its phase", "host", name, "phase", h.Phase, "failure", h.Failure)
		}
		return nil
	})
}

// failStart makes sure that a host is stopped, and keeps it from being offered for a while.
func failStart(h *scaling.Host, cause error) {
	h.Phase, h.Failure, h.RetryAt = scaling.Stopping, "cannot start: "+cause.Error(), time.Now().Add(retryAfter)
}

// unlocked returns how long this process has seen no run hold the cluster lock.
func (f *fleet) unlocked() time.Duration {
	if f.lastRun.Load() == nil || f.locked() {
		f.lastRun.Store(new(time.Now()))
	}
	return time.Since(*f.lastRun.Load())
}

// lockHeld reports whether the holder of the cluster lock in a file still runs. It does not take the lock. The holder's
// arguments name the file, and unlike its open files, they can be read without CAP_SYS_PTRACE.
func lockHeld(path string) bool {
	text, _ := os.ReadFile(path)
	_, pid, found := strings.Cut(strings.TrimSpace(string(text)), "\n")
	args, err := os.ReadFile(fmt.Sprintf("/proc/%s/cmdline", pid))
	return found && err == nil && strings.Contains(string(args), "\x00"+path+"\x00")
}

// observation is the state of the cluster in one round.
type observation struct {
	nodes    corev1.NodeList
	claims   karpv1.NodeClaimList
	volumes  corev1.PersistentVolumeList
	record   scaling.Record
	unlocked time.Duration // how long no run has held the cluster lock
}

// observe reads the record last. A NodeClaim is therefore never newer than the entry that gave it a host.
func (f *fleet) observe(ctx context.Context) (o observation, err error) {
	o.unlocked = f.unlocked()
	if err := errors.Join(f.cached.List(ctx, &o.nodes), f.cached.List(ctx, &o.claims, client.HasLabels{classLabel}), f.cached.List(ctx, &o.volumes)); err != nil {
		return o, err
	}
	o.record, err = f.read(ctx)
	return o, err
}

// supervise moves each host through its phases. A slow machine does not delay the others.
func (f *fleet) supervise(ctx context.Context) error {
	var rounds []chan observation
	for _, m := range f.config.Machines {
		round, s := make(chan observation), &supervisor{fleet: f, machine: m}
		rounds = append(rounds, round)
		defer close(round)
		go func() {
			for o := range round {
				if err := s.step(ctx, o); err != nil && !errors.Is(err, errChanged) {
					klog.ErrorS(err, "Cannot reconcile the host", "host", m.Name)
				}
			}
		}()
	}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		o, err := f.observe(ctx)
		if err != nil {
			klog.ErrorS(err, "Cannot read the hosts")
			return
		}
		if err := f.syncPools(ctx, o); err != nil {
			klog.ErrorS(err, "Cannot update the NodePools")
		}
		for _, round := range rounds {
			select {
			case round <- o:
			default:
			}
		}
	}, time.Second)
	return nil
}
