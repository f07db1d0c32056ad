package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	"sigs.k8s.io/knftables"
)

const (
	// tunnelTable is created by clusterctl, with its rules and sets. This program only fills the sets.
	tunnelTable = "clusterctl-tunnel"
	// peersPath keeps the last list of peers through reboots.
	peersPath = "/var/lib/clusterctl/tunnel/peers.json"
	// renewEvery must be well below the timeout of the set "lease".
	renewEvery = 10 * time.Second
)

// peerLearner tells the tunnel filter the addresses of the cluster's nodes.
//
// The filter drops unknown senders only while the learner renews a lease in the kernel. A learner that has stopped, or
// that the API refuses, therefore cannot cut its node off from the nodes that join later.
type peerLearner struct {
	nodes   cache.SharedIndexInformer
	events  chan struct{}
	refused atomic.Bool // the API has rejected the last request that it answered

	path  string
	saved []netip.Addr // the content of path; nil if there is no list yet
	admit func(context.Context, []netip.Addr) error
}

func newPeerLearner(client kubernetes.Interface, path string) (*peerLearner, error) {
	l := &peerLearner{events: make(chan struct{}, 1), path: path, admit: new(tunnelFilter).admit}
	source := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			list, err := client.CoreV1().Nodes().List(ctx, options)
			l.recordResponse(err)
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			events, err := client.CoreV1().Nodes().Watch(ctx, options)
			l.recordResponse(err)
			return events, err
		},
	}
	l.nodes = cache.NewSharedIndexInformer(cache.ToListWatcherWithWatchListSemantics(source, client), &corev1.Node{}, 0, nil)
	_, err := l.nodes.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(any) { notify(l.events) },
		DeleteFunc: func(any) { notify(l.events) },
		UpdateFunc: func(before, after any) {
			if !slices.Equal(before.(*peer).addresses, after.(*peer).addresses) {
				notify(l.events)
			}
		},
	})
	return l, errors.Join(err, l.nodes.SetTransform(toPeer))
}

// recordResponse ignores the errors of an API that is down.
func (l *peerLearner) recordResponse(err error) {
	if err == nil || apierrors.IsUnauthorized(err) || apierrors.IsForbidden(err) {
		l.refused.Store(err != nil)
	}
}

// peer is the part of a Node that the learner caches.
type peer struct {
	metav1.ObjectMeta
	addresses []netip.Addr
}

// toPeer reduces a Node to the addresses that its tunnel packets can have: its internal addresses, and those that flannel
// has published, which differ behind NAT.
func toPeer(object any) (any, error) {
	node, ok := object.(*corev1.Node)
	if !ok {
		return object, nil
	}
	texts := []string{node.Annotations["flannel.alpha.coreos.com/public-ip"], node.Annotations["flannel.alpha.coreos.com/public-ipv6"]}
	for _, a := range node.Status.Addresses {
		if a.Type == corev1.NodeInternalIP {
			texts = append(texts, a.Address)
		}
	}
	out := &peer{ObjectMeta: metav1.ObjectMeta{Name: node.Name, ResourceVersion: node.ResourceVersion}}
	for _, text := range texts {
		if address, err := netip.ParseAddr(text); err == nil {
			out.addresses = append(out.addresses, address.WithZone("").Unmap())
		}
	}
	return out, nil
}

// run keeps the filter up to date until ctx ends.
func (l *peerLearner) run(ctx context.Context) {
	if err := l.load(); err != nil {
		klog.ErrorS(err, "Ignoring the saved tunnel peers")
	}
	var background wait.Group
	defer background.Wait()
	background.StartWithContext(ctx, l.nodes.RunWithContext)
	background.Start(func() {
		cache.WaitForCacheSync(ctx.Done(), l.nodes.HasSynced)
		notify(l.events)
	})
	problem := ""
	for ctx.Err() == nil {
		switch err := l.renew(ctx); {
		case err == nil:
			problem = ""
		case err.Error() != problem && ctx.Err() == nil:
			problem = err.Error()
			klog.ErrorS(err, "Cannot update the tunnel filter")
		}
		pause(ctx, gatherFor, nil)
		pause(ctx, renewEvery-gatherFor, l.events)
	}
}

// renew admits the nodes that the API lists. Until the API has responded, it admits the saved ones.
func (l *peerLearner) renew(ctx context.Context) error {
	switch {
	case l.refused.Load():
		return errors.New("the API server does not allow listing the nodes")
	case l.nodes.HasSynced():
		var addresses []netip.Addr
		for _, p := range items[*peer](l.nodes) {
			addresses = append(addresses, p.addresses...)
		}
		slices.SortFunc(addresses, netip.Addr.Compare)
		addresses = slices.Compact(addresses)
		return errors.Join(l.admit(ctx, addresses), l.save(addresses))
	case l.saved != nil:
		return l.admit(ctx, l.saved)
	}
	return nil
}

func (l *peerLearner) load() error {
	data, err := os.ReadFile(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var addresses []netip.Addr
	if err := json.Unmarshal(data, &addresses); err != nil {
		return fmt.Errorf("cannot parse %s: %w", l.path, err)
	}
	l.saved = addresses
	return nil
}

func (l *peerLearner) save(addresses []netip.Addr) error {
	if slices.Equal(addresses, l.saved) {
		return nil
	}
	data, err := json.Marshal(addresses)
	if err != nil {
		return err
	}
	if err := replaceFile(l.path, data); err != nil {
		return fmt.Errorf("cannot save the tunnel peers: %w", err)
	}
	l.saved = addresses
	return nil
}

// replaceFile leaves either the old or the new content after a power cut.
func replaceFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// tunnelFilter writes to tunnelTable.
type tunnelFilter struct{ nft knftables.Interface }

// admit replaces the addresses of the nodes and renews the lease, in one transaction.
func (f *tunnelFilter) admit(ctx context.Context, addresses []netip.Addr) error {
	if f.nft == nil {
		nft, err := knftables.New(knftables.InetFamily, tunnelTable)
		if err != nil {
			return err
		}
		f.nft = nft
	}
	tx := f.nft.NewTransaction()
	for _, name := range []string{"nodes4", "nodes6", "lease"} {
		tx.Flush(&knftables.Set{Name: name})
	}
	for _, address := range addresses {
		name := "nodes6"
		if address.Is4() {
			name = "nodes4"
		}
		tx.Add(&knftables.Element{Set: name, Key: []string{address.String()}})
	}
	tx.Add(&knftables.Element{Set: "lease", Key: []string{"udp"}})
	if err := f.nft.Run(ctx, tx); err != nil {
		return fmt.Errorf("cannot write to the nftables table %s: %w", tunnelTable, err)
	}
	return nil
}
