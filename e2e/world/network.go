package world

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"syscall"

	"golang.org/x/net/dns/dnsmessage"
	"google.golang.org/grpc/test/bufconn"
)

// The addresses of two Services in the default range.
var apiService, dnsService = netip.MustParseAddr("10.96.0.1"), netip.MustParseAddr("10.96.0.10")

var servers = map[uint16]string{
	2379: etcd, 2380: etcd, 2381: etcd, 6443: apiServer, 7444: balancer, 10257: manager, 10259: "kube-scheduler.service",
	10248: kubelet, 10250: kubelet, 10256: "kube-proxy.service", 10241: "flanneld.service", 10242: "clusterctl-policies.service",
}

const balancer = "clusterctl-balancer.service"

type listener chan net.Conn

func (l listener) Accept() (net.Conn, error) { return <-l, nil }
func (l listener) Close() error              { return nil }
func (l listener) Addr() net.Addr            { return endpoint{} }

// endpoint is the local address of a server's connection. It tells a handler where a request has arrived.
type endpoint struct {
	*process
	session *Session
}

func (endpoint) Network() string { return "tcp" }
func (endpoint) String() string  { return "world" }

type accepted struct {
	net.Conn
	at     endpoint
	forget func()
}

func (a *accepted) LocalAddr() net.Addr { return a.at }

func (a *accepted) Close() error {
	a.forget()
	return a.Conn.Close()
}

// pipe returns a buffered connection, which ends with any of the contexts.
func pipe(at endpoint, lifetimes ...context.Context) (net.Conn, *accepted) {
	l, dialed := bufconn.Listen(8<<10), make(chan net.Conn)
	go func() { dialed <- must(l.Dial()) }()
	far := must(l.Accept())
	var stops []func() bool
	for _, ctx := range lifetimes {
		stops = append(stops, context.AfterFunc(ctx, func() { _ = far.Close() }))
	}
	return <-dialed, &accepted{far, at, func() {
		for _, stop := range stops {
			stop()
		}
	}}
}

func (h shell) connect(network string, to netip.AddrPort) (net.Conn, error) {
	target, port, err := h.route(to)
	if err != nil {
		return nil, err
	}
	p := target.running(servers[port])
	if port == 53 || p == nil && port == 2380 && target.files[listeningMark] != nil {
		near, far := pipe(endpoint{}, h.power, h.session.alive)
		go serveDNS(far, network, h.conditions)
		return near, nil
	}
	if p == nil || port == 6443 && !p.notified {
		return nil, syscall.ECONNREFUSED
	}
	near, far := pipe(endpoint{p, h.session}, h.power, h.session.alive, p.alive)
	if config := p.tlsConfig(port); config == nil {
		h.web <- far
	} else if port == 2379 {
		h.rpc <- tls.Server(far, config)
	} else {
		h.web <- tls.Server(far, config)
	}
	return near, nil
}

// route resolves the node's balancer, Services and the pod network.
func (m *machine) route(to netip.AddrPort) (*machine, uint16, error) {
	target := cmp.Or(m.byAddress[to.Addr()], m.byAddress[must(to.Addr().Prefix(24)).Addr()])
	switch proxied := m.running("kube-proxy.service") != nil; {
	case to.Port() == 7443 || to.Addr() == apiService && proxied:
		if server := m.apiServer(); server != nil {
			return server.machine, 6443, nil
		}
	case to.Addr().IsLoopback() || to.Addr() == dnsService && proxied && !m.isolated:
		target = m
	}
	if !m.reaches(target) {
		return nil, 0, syscall.EHOSTUNREACH
	}
	return target, to.Port(), nil
}

var backend = regexp.MustCompile(`(\d+\.\d+\.\d+\.\d+):(2379|2380|6443)`)

// machinesIn returns the machines whose addresses a text has.
func (m *machine) machinesIn(text string) (out []*machine) {
	for _, found := range backend.FindAllStringSubmatch(text, -1) {
		out = append(out, cmp.Or(m.byAddress[netip.MustParseAddr(found[1])], m))
	}
	return out
}

// balanced returns the backends of the node's balancer.
func (m *machine) balanced() []*machine {
	b := m.running(balancer)
	if b == nil {
		return nil
	}
	if name := b.flag("config"); b.saw[name] != m.files[name] { // It reloads the file.
		b.saw[name], b.backends = m.files[name], m.machinesIn(m.read(name))
	}
	return b.backends
}

// apiServer returns the server that the node's balancer chooses, or nil. The balancer prefers its own host.
func (m *machine) apiServer() (chosen *process) {
	for _, plane := range m.balanced() {
		if p := plane.running(apiServer); p != nil && p.storage != nil && m.reaches(plane) && (chosen == nil || plane == m) {
			chosen = p
		}
	}
	return chosen
}

// serveDNS resolves every name to the API's Service. Without an upstream server, it fails for names outside the cluster.
func serveDNS(conn net.Conn, network string, conditions Conditions) {
	defer func() { _ = conn.Close() }()
	prefix, question := map[string]int{"tcp": 2}[network], make([]byte, 512)
	var m dnsmessage.Message
	if n, err := conn.Read(question); err != nil || m.Unpack(question[prefix:n]) != nil {
		return
	}
	m.Response, m.RecursionAvailable, m.Additionals = true, true, nil
	if q := m.Questions[0]; conditions.NoUpstreamDNS && !strings.Contains(q.Name.String(), ".svc.") {
		m.RCode = dnsmessage.RCodeServerFailure
	} else if q.Type == dnsmessage.TypeA {
		address := apiService
		if conditions.WildcardDomain != "" && strings.HasSuffix(q.Name.String(), "."+conditions.WildcardDomain+".") {
			address = netip.MustParseAddr("192.0.2.80")
		}
		m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: address.As4()}}}
	}
	answer := must(m.Pack())
	_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer)))[:prefix], answer...))
	_, _ = conn.Read(question)
}

func (w *World) serveHTTP(to http.ResponseWriter, r *http.Request) {
	at, response := r.Context().Value(http.LocalAddrContextKey).(endpoint), httptest.NewRecorder()
	body, _ := io.ReadAll(r.Body) // A partial body fails to decode.
	at.session.delay(r.Context(), w.Delays.Paths[r.URL.Path])
	leave := w.enter()
	switch at.unit {
	case apiServer:
		at.serveAPI(response, r, body)
		w.usage.Requests++
		w.usage.Bytes += len(body) + response.Body.Len()
	case etcd:
		for _, peer := range at.peers() {
			_, _ = fmt.Fprintf(response, "%setcd_network_active_peers{Remote=\"%x\"} 1\n", map[int]string{0: "# TYPE etcd_network_active_peers gauge\n"}[response.Body.Len()], peer.member.id)
		}
		if w.conditions.SlowDisk {
			_, _ = io.WriteString(response, slowSyncs)
		}
	}
	leave()
	maps.Copy(to.Header(), response.Header())
	to.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(to)
}
