//go:build e2e

package phases_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"clusterctl/components"
	"clusterctl/components/bundle"
	"clusterctl/components/etcd"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/localtest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/file"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// etcdHosts are control planes on this one: a directory, a loopback address and a real etcd each. What is put on them
// is real files, the script that carries out steps is the real one, and systemctl starts etcd as the unit file says.
type etcdHosts struct {
	t       *testing.T
	dir     string
	program string
	network byte // 127.0.network.0/24
	secrets *pki.Secrets
	founded components.Identity // as the last run stored it
	known   []inventory.Host    // of the last run
	hosts   map[string]*etcdHost
}

type etcdHost struct {
	*hosttest.Fake
	root    string
	address string
	link    *link // from the operator to its etcd
}

func newEtcdHosts(t *testing.T, network byte) *etcdHosts {
	t.Helper()
	return &etcdHosts{
		t: t, dir: t.TempDir(), program: etcdProgram(t), network: network, secrets: phasetest.NewSecrets(t),
		hosts: map[string]*etcdHost{},
	}
}

// etcdProgram is the bundle's.
func etcdProgram(t *testing.T) string {
	t.Helper()
	cache, _ := localtest.Tools(t)
	b, err := bundle.Open(filepath.Join(cache, "bundles"), release.Supported()[0], "linux", "amd64")
	if err != nil {
		t.Fatal(err)
	}
	a, ok := b.Artifact("etcd")
	if !ok {
		t.Fatal("the bundle has no etcd")
	}
	return b.Path(a)
}

// look returns a run's hands on a cluster of so many control planes, and what was seen.
func (m *etcdHosts) look(planes int) (*engine.Env, resource.Facts) {
	m.t.Helper()
	s, inv := phasetest.Parse(m.t, phasetest.SSHSpec("v1.37.4", 3, 0, ""))
	inv.Hosts = inv.Hosts[:planes]
	for i := range inv.Hosts {
		inv.Hosts[i].Address = netip.AddrFrom4([4]byte{127, 0, m.network, byte(11 + i)})
	}
	c := phasetest.ValueOf(m.t, s, inv, m.secrets)
	if m.founded.EtcdClusterID == "" {
		m.founded = c.Identity
	}
	c.Identity, c.Before.Hosts, c.Leaving = m.founded, m.known, cluster.Leavers(inv, m.known)
	m.known = c.Known().Hosts
	facts, reports := resource.Facts{}, map[string]observe.Report{}
	for _, h := range m.known {
		reports[h.Name] = observe.Report{}
		facts[resource.Aside{Host: h.Name}.Key()] = resource.Gone()
		if m.open(h).hasData() {
			facts[resource.Aside{Host: h.Name}.Key()] = resource.Present("data of an earlier life")
			consumeSeeds(facts, h.Name)
		}
	}
	env, err := engine.NewEnv(c, host.NewPool(c.Known(), func(h inventory.Host) host.Host { return m.open(h) }), phases.Up())
	if err != nil {
		m.t.Fatal(err)
	}
	members, _ := env.Etcd().List(m.t.Context(), 5*time.Second) // before the first start nobody tells
	c = phasetest.Resolve(m.t, c, cluster.Snapshot{Facts: facts, Reports: reports, Members: members})
	env.Use(c)
	m.founded = c.Identity
	return env, c.Facts
}

// up is the phase etcd of a run, with programs that are there already, and without the gates behind it: these wait for
// every member's link.
func (m *etcdHosts) up(planes int) error {
	m.t.Helper()
	env, facts := m.look(planes)
	if err := finding.Verdict(cluster.Refusals(env.Cluster)); err != nil {
		return err
	}
	phase := onlyEtcd(phases.Up())
	phase[0].Gates = nil
	s := &phasetest.Stage{Env: env}
	return s.Run(m.t.Context(), phasetest.PlanOf(m.t, env.Cluster, phase, facts))
}

// members is the list as a quorum knows it, whatever became of the operator's links.
func (m *etcdHosts) members() (etcdapi.Members, error) {
	var ends []etcdapi.Endpoint
	for name, h := range m.hosts {
		ends = append(ends, etcdapi.Endpoint{Name: name, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, h.address+":2379")
		}})
	}
	return etcdapi.NewCluster(ends, m.credentials()).Agreed(m.t.Context(), 5*time.Second)
}

// whole holds that etcd has a quorum, that every voter runs, and that everyone in the list has its data.
func (m *etcdHosts) whole(t *testing.T) etcdapi.Members {
	t.Helper()
	list, err := m.members()
	for began := time.Now(); err != nil && time.Since(began) < 30*time.Second; list, err = m.members() { // it may be voting
		time.Sleep(100 * time.Millisecond)
	}
	if err != nil {
		t.Fatalf("etcd has no quorum: %v", err)
	}
	for _, e := range list {
		if e.Voter && !e.Alive || e.Name != "" && !m.hosts[e.Name].hasData() {
			t.Errorf("%s: votes %v, runs %v, and its data is where it was: %v", e.Title(), e.Voter, e.Alive, m.hosts[e.Name].hasData())
		}
	}
	return list
}

func (m *etcdHosts) credentials() etcdapi.Credentials {
	leaf, _ := m.secrets.Leaf("cp-1", pki.APIServerEtcdClient)
	return etcdapi.Credentials{CA: m.secrets.Trusted(pki.EtcdCA), Cert: leaf.CertPEM, Key: leaf.KeyPEM.Reveal()}
}

// alarm raises or ends an alarm, as members do that find a reason.
func (m *etcdHosts) alarm(t *testing.T, do etcdserverpb.AlarmRequest_AlarmAction, kind etcdserverpb.AlarmType, member uint64) {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{
		Context: t.Context(), Endpoints: []string{"https://" + m.hosts["cp-1"].address + ":2379"},
		TLS: tlsOf(t, m.credentials()), Logger: zap.NewNop(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	req := &etcdserverpb.AlarmRequest{Action: do, Alarm: kind, MemberID: member}
	if _, err := etcdserverpb.NewMaintenanceClient(client.ActiveConnection()).Alarm(t.Context(), req); err != nil {
		t.Fatal(err)
	}
}

// tlsOf is how a client with these credentials talks to etcd.
func tlsOf(t *testing.T, cred etcdapi.Credentials) *tls.Config {
	t.Helper()
	pair, err := tls.X509KeyPair(cred.Cert, cred.Key)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(cred.CA)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: pool}
}

// open returns the machine of a host, which is there from then on.
func (m *etcdHosts) open(h inventory.Host) *etcdHost {
	if have, ok := m.hosts[h.Name]; ok {
		return have
	}
	x := &etcdHost{Fake: hosttest.NewFake(h.Name), root: filepath.Join(m.dir, h.Name), address: h.Address.String()}
	x.link = newLink(m.t, x.address+":2379", m.credentials(), m.secrets, h.Name)
	m.hosts[h.Name] = x
	bin := filepath.Join(x.root, "bin")
	if err := os.MkdirAll(bin, 0o755); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(bin, "systemctl"), []byte(strings.ReplaceAll(systemctl, "ADDRESS", x.address)), 0o755); err != nil {
		m.t.Fatal(err)
	}
	for _, name := range []string{"chown", "useradd"} { // all is of who runs the test
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"), 0o755); err != nil {
			m.t.Fatal(err)
		}
	}
	for _, name := range []string{"etcd", "etcdutl"} {
		if err := os.Symlink(m.program, filepath.Join(bin, name)); err != nil {
			m.t.Fatal(err)
		}
	}
	x.Handle(x.operate, "sh")
	x.HandleStream(x.listen, "sh", "-c", gate.ListenScript)
	x.HandleDial(x.dial)
	m.t.Cleanup(func() {
		x.signal(syscall.SIGKILL)
		if log, err := os.ReadFile(filepath.Join(x.root, "log")); m.t.Failed() && err == nil {
			m.t.Logf("the last lines of etcd on %s:\n%s", h.Name, log[max(0, len(log)-8000):])
		}
	})
	return x
}

// systemctl knows one unit, whose process it starts and kills. The unit's paths are below the host's directory, and of
// the addresses that all hosts have the process gets its own.
const systemctl = `#!/bin/sh
root=${0%/bin/systemctl}
pid=
[ ! -s "$root/pid" ] || read -r pid <"$root/pid"
runs() { [ "$pid" ] && grep -qs '^State:[[:space:]]*[^ZX]' "/proc/$pid/status"; }
stop() {
  ! runs || kill -9 "$pid"
  while runs; do :; done
}
case $1 in
stop) [ -e "$root/etc/systemd/system/$2" ] && stop ;;
show) # --property NAME --value UNIT
  case $3 in
  LoadState) [ -e "$root/etc/systemd/system/$5" ] || echo not-found ;;
  ActiveState) if runs; then echo active; else echo inactive; fi ;;
  esac ;;
start | restart)
  case $* in *etcd.service*) ;; *) exit 0 ;; esac # Starting a timer must not kill a member during its bootstrap.
  [ "$1" = start ] && runs && exit 0
  stop
  set -a
  . "$root/etc/kubernetes/etcd-start.env"
  "$root/bin/etcd" $(sed -n 's/^  \(--[^ ]*\).*/\1/p' "$root/etc/systemd/system/etcd.service" | sed "s|=/|=$root/|
    s|,https://127.0.0.1:2379||; s|127.0.0.1|ADDRESS|; s|--listen-peer-urls=|&https://ADDRESS:12380,|") >>"$root/log" 2>&1 </dev/null &
  echo $! >"$root/pid"
  [ ! -e "$root/fails" ] ;;
esac
`

// operate runs the script on the machine's directory.
func (x *etcdHost) operate(ctx context.Context, c host.Cmd) (host.Result, error) {
	for _, path := range x.Paths() {
		content, _ := x.File(path)
		if err := os.MkdirAll(filepath.Dir(x.root+path), 0o755); err != nil {
			return host.Result{}, err
		}
		if err := file.Write(x.root+path, content.Content, 0o600); err != nil { // whole: etcd may read it at this moment
			return host.Result{}, err
		}
	}
	in, err := io.ReadAll(cmp.Or[io.Reader](c.Stdin, strings.NewReader("")))
	if err != nil {
		return host.Result{}, err
	}
	paths := strings.NewReplacer("=/var/", "="+x.root+"/var/", "PATH=/usr/local/sbin", "PATH="+x.root+"/bin:/usr/local/sbin")
	script := paths.Replace(c.Args[2])
	args := []string{"-c", script}
	for _, arg := range c.Args[3:] {
		if filepath.IsAbs(arg) {
			arg = x.root + arg
		}
		args = append(args, arg)
	}
	cmd := exec.CommandContext(ctx, "sh", args...)
	cmd.Stdin = strings.NewReader(strings.NewReplacer("\t/", "\t"+x.root+"/", " /", " "+x.root+"/").Replace(string(in)))
	var stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = c.Stdout, &stderr
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = &host.ExitError{Host: x.Name(), Args: c.Args, Code: exit.ExitCode(), Stderr: stderr.String()}
	}
	return host.Result{}, err
}

// signal sends a signal to its etcd, if one runs.
func (x *etcdHost) signal(sig syscall.Signal) {
	text, err := os.ReadFile(filepath.Join(x.root, "pid"))
	if err != nil {
		return
	}
	if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
		_ = syscall.Kill(pid, sig)
	}
}

func (x *etcdHost) data() string { return filepath.Join(x.root, "var/lib/etcd/member") }

func (x *etcdHost) hasData() bool {
	_, err := os.Stat(x.data())
	return err == nil
}

// listen is the script that listens until its input ends.
func (x *etcdHost) listen(_ context.Context, c host.Cmd) (host.Result, error) {
	addr := c.Args[len(c.Args)-1]
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return host.Result{}, err
	}
	defer l.Close()
	fmt.Fprintf(c.Stdout, "Listening on %s as 3.\n", addr)
	_, err = io.Copy(io.Discard, c.Stdin)
	return host.Result{}, err
}

// metrics is where a member tells how it is, as its own host reaches it.
const metrics = "127.0.0.1:2381"

// dial reaches the machine's own etcd over the operator's link, and other machines directly.
func (x *etcdHost) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if addr == "127.0.0.1:2379" {
		return x.link.dial(ctx)
	}
	if addr == metrics {
		addr = strings.Replace(addr, "127.0.0.1", x.address, 1)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// link is the way from the operator to one etcd. It knows the requests that pass, so that it breaks at one of them.
type link struct {
	server *httptest.Server
	to     string // where etcd listens

	mu     sync.Mutex
	breaks fault
	broken bool
}

// fault is the moment at which a link breaks, and how.
type fault struct {
	method   string // of etcd's API
	answered bool   // the request arrives, and its answer is lost; else the request is
	silent   bool   // nothing is heard any more; else connections end
}

func newLink(t *testing.T, address string, cred etcdapi.Credentials, secrets *pki.Secrets, name string) *link {
	t.Helper()
	leaf, _ := secrets.Leaf(name, pki.EtcdServer)
	own, err := tls.X509KeyPair(leaf.CertPEM, leaf.KeyPEM.Reveal())
	if err != nil {
		t.Fatal(err)
	}
	to := &url.URL{Scheme: "https", Host: address}
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to) },
		Transport: &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: tlsOf(t, cred), TLSHandshakeTimeout: 5 * time.Second,
			HTTP2: &http.HTTP2Config{SendPingTimeout: time.Second, PingTimeout: 5 * time.Second}},
		FlushInterval: -1, ErrorLog: log.New(io.Discard, "", 0),
	}
	l := &link{to: address}
	l.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { l.serve(proxy, w, r) }))
	l.server.Config.ErrorLog = proxy.ErrorLog
	l.server.EnableHTTP2, l.server.TLS = true, &tls.Config{Certificates: []tls.Certificate{own}}
	l.server.StartTLS()
	t.Cleanup(l.server.Close)
	return l
}

func (l *link) serve(proxy http.Handler, w http.ResponseWriter, r *http.Request) {
	l.mu.Lock()
	if f := l.breaks; f.method != "" && strings.HasSuffix(r.URL.Path, "/"+f.method) && !l.broken {
		l.broken = true
		if f.answered {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
		}
		if !f.silent {
			go l.server.CloseClientConnections()
		}
	}
	broken := l.broken
	l.mu.Unlock()
	if broken {
		<-r.Context().Done()
		return
	}
	proxy.ServeHTTP(w, r)
}

func (l *link) dial(ctx context.Context) (net.Conn, error) {
	l.mu.Lock()
	broken, silent := l.broken, l.breaks.silent
	l.mu.Unlock()
	switch {
	case broken && silent:
		<-ctx.Done()
		return nil, ctx.Err()
	case broken:
		return nil, errors.New("the operator's link is down")
	}
	c, err := new(net.Dialer).DialContext(ctx, "tcp", l.to) // refused where etcd does not run
	if err != nil {
		return nil, err
	}
	_ = c.Close()
	return new(net.Dialer).DialContext(ctx, "tcp", l.server.Listener.Addr().String())
}

// set mends the link, and has it break at a fault to come.
func (l *link) set(f fault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.breaks, l.broken = f, false
}

// consumeSeeds adds the facts that the probe reports for a member with data.
func consumeSeeds(facts resource.Facts, name string) {
	for _, seed := range []string{"/etc/kubernetes/etcd-start.env", etcd.PermitPath} {
		facts[resource.Key{Host: name, Kind: resource.KindSeed, Name: seed}] = resource.Consumed(components.EtcdMemberDir + "/wal")
	}
}
