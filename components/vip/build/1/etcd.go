package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/cert"
	"k8s.io/klog/v2"
)

const (
	memberProbePeriod = 500 * time.Millisecond
	// memberTimeout ends before the Lease of a failed holder does.
	memberTimeout = 3 * time.Second
)

// etcdConfig is written by package components/vip.
type etcdConfig struct {
	Members          []netip.AddrPort
	CAFile, CertFile string // CertFile includes the key
}

func readEtcdConfig(path string) (c etcdConfig, err error) {
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	return c, err
}

// watchEtcd resets this host's connections to etcd members that stop responding, until ctx ends.
//
// An API server spreads its requests over all members, and its fixed keepalive needs up to 40 seconds to drop a silent one
// (k8s.io/apiserver, pkg/storage/storagebackend/factory/etcd3.go). After a reset, gRPC skips the member until a new
// connection has completed its handshake.
func watchEtcd(ctx context.Context, path string) {
	client := &http.Client{Transport: &http.Transport{
		IdleConnTimeout: time.Minute,
		DialTLSContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return dialMember(ctx, path, address)
		},
	}}
	w := memberWatch{reset: resetConnections, silent: sets.New[netip.AddrPort](),
		probe: func(ctx context.Context, member netip.AddrPort) error { return probeMember(ctx, client, member) }}
	readable := true
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		config, err := readEtcdConfig(path) // Membership changes do not restart this service.
		if err == nil {
			w.round(ctx, config.Members)
		} else if readable {
			klog.ErrorS(err, "Cannot watch the etcd members")
		}
		readable = err == nil
	}, memberProbePeriod)
}

// memberWatch decides when the connections to a member are reset.
type memberWatch struct {
	probe  func(context.Context, netip.AddrPort) error
	reset  func(netip.AddrPort) error
	silent sets.Set[netip.AddrPort] // reset since their last response
}

// round probes all members. It resets a member once per outage, and only if another member can take its requests.
func (w memberWatch) round(ctx context.Context, members []netip.AddrPort) {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	results := make([]error, len(members))
	var probes sync.WaitGroup
	for i, member := range members {
		probes.Go(func() { results[i] = w.probe(ctx, member) })
	}
	probes.Wait()
	for i, member := range members {
		switch {
		case results[i] == nil:
			w.silent.Delete(member)
		case errors.Is(results[i], context.DeadlineExceeded) && slices.Contains(results, nil) && !w.silent.Has(member):
			w.silent.Insert(member)
			klog.InfoS("Resetting the connections to an unresponsive etcd member", "member", member)
			if err := w.reset(member); err != nil {
				klog.ErrorS(err, "Cannot reset the connections to an unresponsive etcd member, so API requests may hang until those connections time out", "member", member)
			}
		}
	}
}

// probeMember accepts any HTTP status. The path needs neither quorum nor the database, so a slow disk does not delay it.
func probeMember(ctx context.Context, client *http.Client, member netip.AddrPort) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, "https://"+member.String()+"/", nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// dialMember reads the certificates for each connection, because they are rotated.
func dialMember(ctx context.Context, path, address string) (net.Conn, error) {
	config, err := readEtcdConfig(path)
	if err != nil {
		return nil, err
	}
	roots, err := cert.NewPool(config.CAFile)
	if err != nil {
		return nil, err
	}
	pair, err := tls.LoadX509KeyPair(config.CertFile, config.CertFile)
	if err != nil {
		return nil, err
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: memberTimeout}, Config: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}}
	return dialer.DialContext(ctx, "tcp", address)
}

// resetConnections aborts the established connections to a member, as "ss --kill" does. It needs CONFIG_INET_DIAG_DESTROY.
func resetConnections(member netip.AddrPort) error {
	sockets, err := netlink.SocketDiagTCP(syscall.AF_INET) // An interrupted dump still returns sockets.
	for _, s := range sockets {
		if s.State != netlink.TCP_ESTABLISHED || s.ID.DestinationPort != member.Port() || !s.ID.Destination.Equal(member.Addr().AsSlice()) {
			continue
		}
		local := &net.TCPAddr{IP: s.ID.Source, Port: int(s.ID.SourcePort)}
		if err := netlink.SocketDestroy(local, net.TCPAddrFromAddrPort(member)); err != nil && !errors.Is(err, syscall.ENOENT) {
			return fmt.Errorf("cannot close the socket at %s: %w", local, err)
		}
	}
	return err
}
