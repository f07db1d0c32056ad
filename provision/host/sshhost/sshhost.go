// Package sshhost reaches a host over SSH: one connection per host, made when it is first
// needed and made again after it died, or more where the server allows few sessions on one.
package sshhost

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Options is what all hosts of a run have in common. The zero value is usable: no agent, no
// one to ask, the default times.
type Options struct {
	Log *slog.Logger // nil: nothing is logged

	// SudoPassword gives the password for sudo on a host whose inventory says that sudo needs
	// one. It is called once per host. nil: there is no password.
	SudoPassword func(host string) (string, error)
	// Passphrase gives the passphrase of an encrypted key file. It is called once per file, and
	// only when the server would accept that key. nil: there is no one to ask.
	Passphrase func(path string) ([]byte, error)
	// Answer gives what a person answers to a question that a server asks after it took the key: a second
	// factor. It is called for each login. nil: there is no one to ask.
	Answer func(host, question string) (string, error)
	// Notice tells a person what the login to a host waits for. nil: nobody listens.
	Notice func(host, text string)
	// ReadFile reads keys, certificates and known hosts. nil: os.ReadFile.
	ReadFile func(path string) ([]byte, error)
	// SharedKeys supplies the host keys that known_hosts lacks, and collects the verified ones. It may be nil.
	SharedKeys *SharedKeys
	// AgentSocket is where the SSH agent listens, usually $SSH_AUTH_SOCK. Empty: no agent.
	AgentSocket string
	// Home is what ~ stands for and where .ssh is. Empty: the user's home directory.
	Home string

	DialTimeout    time.Duration // one attempt to connect, up to the login; default 10 s
	LoginTimeout   time.Duration // the login, which may wait for a person; default 2 min
	ConnectTimeout time.Duration // all attempts to connect together; default 30 s
	StartTimeout   time.Duration // from a session to its command, for what the login shell does first; default 1 min
	KeepAlive      time.Duration // how often an idle link is probed; default 5 s
	LinkTimeout    time.Duration // a link silent for so long is dead; default 15 s
	MaxSessions    int           // sessions open at the same moment, the rest queue; default 8

	// Brief allows a quarter of ConnectTimeout for hosts without a proxy command, and does not try a silent host again.
	// It is for a diagnosis, which waits for no boot.
	Brief bool

	// Dial makes the network connection. nil: net.Dialer. Not used behind a bastion.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	drops   *drops
	refused *sync.Map // host name to refusals
	noticed *sync.Map // the causes of failed attempts that were shown
	silent  *sync.Map // hosts that did not answer: all that these options make know of them
}

// Scaled returns the options with scale applied to each time limit, or to its default.
func (o Options) Scaled(scale func(time.Duration) time.Duration) Options {
	o.DialTimeout = scale(cmp.Or(o.DialTimeout, 10*time.Second))
	o.LoginTimeout = scale(cmp.Or(o.LoginTimeout, 2*time.Minute))
	o.ConnectTimeout = scale(cmp.Or(o.ConnectTimeout, 30*time.Second))
	o.StartTimeout = scale(cmp.Or(o.StartTimeout, time.Minute))
	o.LinkTimeout = scale(cmp.Or(o.LinkTimeout, 15*time.Second))
	return o
}

// withDefaults fills what was omitted. MaxSessions is below sshd's default of 10, so that one
// connection takes them all, and urgent ones.
func (o Options) withDefaults() Options {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Home == "" {
		o.Home, _ = os.UserHomeDir() // without a home, ~ stays as it is
	}
	o = o.Scaled(func(limit time.Duration) time.Duration { return limit })
	o.KeepAlive = cmp.Or(o.KeepAlive, 5*time.Second)
	o.MaxSessions = cmp.Or(o.MaxSessions, 8)
	if o.silent == nil {
		o.silent, o.noticed, o.refused, o.drops = new(sync.Map), new(sync.Map), new(sync.Map), new(drops)
	}
	if o.Notice == nil {
		o.Notice = func(string, string) {}
	}
	if o.Dial == nil {
		o.Dial = (&net.Dialer{KeepAlive: 15 * time.Second}).DialContext
	}
	return o
}

// expand replaces a leading ~ by the home directory.
func (o Options) expand(path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok && o.Home != "" {
		return filepath.Join(o.Home, rest)
	}
	return path
}

const defaultPort = 22

// Host is one machine reached over SSH.
type Host struct {
	name     string
	ssh      inventory.SSH
	addr     string // host:port, IPv6 in brackets
	o        Options
	log      *slog.Logger
	keys     *keyring
	jump     *Host // bastion; nil when there is none
	ownsJump bool
	slots    chan struct{} // one value per open session

	mu      sync.Mutex
	links   []*link // live ones, the oldest first
	room    int     // sessions that the server allows on one of them; 0 while that is not known
	pending *attempt
	shown   ssh.PublicKey // by the server, the last time

	sudo sudoPassword
}

var _ host.Host = (*Host)(nil)

// New makes a host that connects when it is first used. Hosts that share a bastion or an
// encrypted key are better made by one Fleet.
func New(h inventory.Host, o Options) *Host {
	o = o.withDefaults()
	keys := newKeyring(o)
	out := newHost(h.Name, h.Login(), o, keys)
	if b := h.SSH.Bastion; b != nil {
		out.jump, out.ownsJump = newJump(*b, o, keys), true
	}
	return out
}

func newHost(name string, s inventory.SSH, o Options, keys *keyring) *Host {
	if s.Proxy != nil { // A cloud's CLI can take many seconds to open its tunnel.
		o.DialTimeout = o.ConnectTimeout
	}
	s.Port = cmp.Or(s.Port, defaultPort)
	s.User = cmp.Or(s.User, "root")
	return &Host{
		name:  name,
		ssh:   s,
		addr:  net.JoinHostPort(s.Address, strconv.Itoa(s.Port)),
		o:     o,
		log:   o.Log.With("host", name),
		keys:  keys,
		slots: make(chan struct{}, o.MaxSessions),
	}
}

func newJump(s inventory.SSH, o Options, keys *keyring) *Host {
	h := newHost("bastion "+s.Address, s, o, keys)
	if s.Bastion != nil {
		h.jump, h.ownsJump = newJump(*s.Bastion, o, keys), true
	}
	return h
}

// Name is the host's name in the inventory.
func (h *Host) Name() string { return h.name }

// HostKey is the key that the server showed last, whether it was taken or not; nil before the first connection.
func (h *Host) HostKey() ssh.PublicKey {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.shown
}

func (h *Host) show(key ssh.PublicKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.shown = key
}

// Close ends the connections and those of a bastion which is not shared. The next call connects
// again.
func (h *Host) Close() error {
	h.mu.Lock()
	links := h.links
	h.links = nil
	h.mu.Unlock()
	for _, l := range links {
		l.end(net.ErrClosed)
	}
	if h.ownsJump {
		return h.jump.Close()
	}
	return nil
}

func (o Options) readFile(path string) ([]byte, error) {
	if o.ReadFile == nil {
		return os.ReadFile(path)
	}
	return o.ReadFile(path)
}
