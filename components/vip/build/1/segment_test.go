package main

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/mdlayher/arp"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
)

const packetDelay = time.Millisecond

var virtualIP = netip.MustParseAddr("192.0.2.100")

// admission is how an API server treats writes.
type admission struct {
	delay   time.Duration
	refused bool
}

// segment simulates a Lease and the network of the hosts that compete for it. It needs a synctest bubble.
type segment struct {
	sync.Mutex
	lease   *coordinationv1.Lease
	version int
	writes  admission
	proxied bool // a switch responds to every ARP probe
	hosts   []*fakeHost
}

type fakeHost struct {
	coordinationclient.LeaseInterface // Only Get, Create and Update are implemented.
	*segment
	name    string
	mac     net.HardwareAddr
	observe func(sighting)
	stop    func()
	expires time.Time // of the address
	// A partitioned host reaches nothing. An isolated one reaches only its network segment. A frozen one runs only its kernel.
	partitioned, isolated, frozen, unready, cannotWrite bool
}

// join adds a host that runs the current election.
func (s *segment) join(t *testing.T) *fakeHost {
	h, ctx := s.add(t)
	e := &elector{leases: h, name: "vip", identity: h.name, addr: h}
	h.observe = e.observe
	go func() {
		if err := e.campaign(ctx, h.ready); err != nil {
			t.Error(err)
		}
	}()
	return h
}

func (s *segment) add(t *testing.T) (*fakeHost, context.Context) {
	ctx, stop := context.WithCancel(t.Context())
	n := len(s.hosts) + 1
	h := &fakeHost{segment: s, name: "cp-" + strconv.Itoa(n), mac: net.HardwareAddr{2, 0, 0, 0, 0, byte(n)}, stop: stop, observe: func(sighting) {}}
	s.hosts = append(s.hosts, h)
	return h, ctx
}

// holders returns the hosts that have the address.
func (s *segment) holders() (out []*fakeHost) {
	for _, h := range s.hosts {
		if h.expires.After(time.Now()) {
			out = append(out, h)
		}
	}
	return out
}

// history is what a segment did in some period.
type history struct {
	holder          *fakeHost // at the end
	vacant, doubled time.Duration
}

// run advances the simulated clock. The caller holds the mutex.
func (s *segment) run(d time.Duration) (h history) {
	const sample = 5 * time.Millisecond
	for range d / sample {
		s.Unlock()
		<-time.After(sample)
		s.Lock()
		switch holders := s.holders(); len(holders) {
		case 0:
			h.holder, h.vacant = nil, h.vacant+sample
		case 1:
			h.holder = holders[0]
		default:
			h.holder, h.doubled = nil, h.doubled+sample
		}
	}
	return h
}

// request waits like a request to the host's API server, and returns with the mutex held.
func (h *fakeHost) request(ctx context.Context, delay time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(delay + packetDelay):
	}
	h.Lock()
	if h.partitioned || h.isolated || h.frozen {
		h.Unlock()
		<-ctx.Done()
		h.Lock()
	}
	return ctx.Err()
}

func (h *fakeHost) Get(ctx context.Context, name string, _ metav1.GetOptions) (*coordinationv1.Lease, error) {
	defer h.Unlock()
	if err := h.request(ctx, 0); err != nil {
		return nil, err
	}
	if h.lease == nil {
		return nil, apierrors.NewNotFound(coordinationv1.Resource("leases"), name)
	}
	return h.lease.DeepCopy(), nil
}

func (h *fakeHost) Create(ctx context.Context, lease *coordinationv1.Lease, _ metav1.CreateOptions) (*coordinationv1.Lease, error) {
	return h.Update(ctx, lease, metav1.UpdateOptions{})
}

func (h *fakeHost) Update(ctx context.Context, lease *coordinationv1.Lease, _ metav1.UpdateOptions) (*coordinationv1.Lease, error) {
	h.Lock()
	writes := h.writes
	h.Unlock()
	defer h.Unlock()
	switch err := h.request(ctx, writes.delay); {
	case err != nil:
		return nil, err
	case writes.refused || h.cannotWrite:
		return nil, apierrors.NewInternalError(errors.New("refused"))
	case h.lease != nil && h.lease.ResourceVersion != lease.ResourceVersion:
		return nil, apierrors.NewConflict(coordinationv1.Resource("leases"), lease.Name, errors.New("modified"))
	}
	h.version++
	h.lease = lease.DeepCopy()
	h.lease.ResourceVersion = strconv.Itoa(h.version)
	return h.lease.DeepCopy(), nil
}

func (h *fakeHost) ready(context.Context) error {
	h.Lock()
	defer h.Unlock()
	if h.unready {
		return errors.New("shutting down")
	}
	return nil
}

// Hold assumes that the kernel removes the address as late as it can.
func (h *fakeHost) Hold(lifetime time.Duration) error {
	h.Lock()
	defer h.Unlock()
	h.expires = time.Now().Add(lifetime + expiryDelay)
	h.broadcast(virtualIP)
	return nil
}

func (h *fakeHost) Remove() error {
	h.Lock()
	defer h.Unlock()
	if !h.frozen {
		h.expires = time.Time{}
	}
	return nil
}

func (h *fakeHost) Probe() error {
	h.Lock()
	defer h.Unlock()
	h.broadcast(netip.IPv4Unspecified())
	for _, other := range h.holders() {
		if other != h && !other.partitioned {
			h.deliver(arp.Packet{Operation: arp.OperationReply, SenderHardwareAddr: other.mac, SenderIP: virtualIP})
		}
	}
	if h.proxied {
		h.deliver(arp.Packet{Operation: arp.OperationReply, SenderHardwareAddr: net.HardwareAddr{2, 0, 0, 0, 1, 0}, SenderIP: virtualIP})
	}
	return nil
}

// broadcast also delivers to the sender, as a switch port in hairpin mode does.
func (h *fakeHost) broadcast(sender netip.Addr) {
	for _, to := range h.hosts {
		if !h.partitioned {
			to.deliver(arp.Packet{Operation: arp.OperationRequest, SenderHardwareAddr: h.mac, SenderIP: sender, TargetIP: virtualIP})
		}
	}
}

func (h *fakeHost) deliver(p arp.Packet) {
	if observe := h.observe; !h.partitioned && !h.frozen {
		time.AfterFunc(packetDelay, func() { observe(classify(&p, virtualIP, h.mac)) })
	}
}
