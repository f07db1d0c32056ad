package local

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/wait"

	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/file"
	"clusterctl/provision/inventory"
)

// PowerServiceName is the name under which the clusterctl binary runs ServePower.
const PowerServiceName = "clusterctl-local-power"

const (
	// standbyMarker is beside the disk of a host that the autoscaler has stopped.
	standbyMarker = "standby"
	// powerOffSignal is SIGRTMIN+4, which makes systemd shut down; see systemd(1).
	powerOffSignal  = unix.Signal(38)
	shutdownTimeout = time.Minute
)

// powerSettings is what the power service needs of a cluster. The service exits when the file is deleted.
type powerSettings struct {
	StateDir, CacheDir, Runc string
	Cluster                  string
	Subnets                  []netip.Prefix
	Hosts                    inventory.Inventory
	Autoscaled               []string
}

func (p *Provider) powerSettingsPath(l layout) string {
	return filepath.Join(p.clusterDir(l), "power.json")
}

func readPowerSettings(path string) (s powerSettings, err error) {
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	return s, err
}

// onStandby reports whether a host stays off until the autoscaler starts it.
func (p *Provider) onStandby(l layout, host string) bool {
	_, err := os.Stat(p.disk(l, host).path(standbyMarker))
	return err == nil && slices.Contains(l.autoscaled, host)
}

func listening(address netip.AddrPort) bool {
	conn, err := net.DialTimeout("tcp", address.String(), dialTimeout)
	return err == nil && conn.Close() == nil
}

// ensurePowerService starts a process that stands in for a cloud's API. It outlives this one.
func (p *Provider) ensurePowerService(l layout, address netip.AddrPort) error {
	path := p.powerSettingsPath(l)
	if len(l.autoscaled) == 0 {
		return os.RemoveAll(path)
	}
	settings, err := json.Marshal(powerSettings{p.opts.StateDir, p.opts.CacheDir, p.opts.Runc, l.cluster, l.subnets, l.hosts, l.autoscaled})
	if err != nil {
		return err
	}
	if err := writeFile(path, settings, 0o600); err != nil || listening(address) {
		return err
	}
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(address))
	if err != nil {
		return fmt.Errorf("cannot start the power service: %w", err)
	}
	defer func() { _ = listener.Close() }()
	socket, err := listener.File()
	if err != nil {
		return err
	}
	defer func() { _ = socket.Close() }()
	service := &exec.Cmd{Path: "/proc/self/exe", Args: []string{PowerServiceName, path}, Dir: "/", Env: []string{"PATH=" + os.Getenv("PATH")},
		Stdin: socket, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	if err := service.Start(); err != nil {
		return fmt.Errorf("cannot start the power service: %w", err)
	}
	return service.Process.Release()
}

// ServePower lets a cluster's control-plane hosts start and stop its autoscaled hosts. socket is a listening socket.
func ServePower(ctx context.Context, socket *os.File, settingsPath string) error {
	listener, err := net.FileListener(socket)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /hosts/{name}", powerHandler(settingsPath, nil))
	mux.Handle("POST /hosts/{name}/start", powerHandler(settingsPath, (*Provider).wake))
	mux.Handle("POST /hosts/{name}/stop", powerHandler(settingsPath, (*Provider).shutDown))
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	go func() {
		_ = poll(ctx, func() (bool, error) {
			_, err := os.Stat(settingsPath)
			return false, err
		})
		_ = server.Close()
	}()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// powerHandler runs an action, if there is one, and responds with the host's state.
func powerHandler(settingsPath string, action func(*Provider, context.Context, layout, inventory.Host) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s, err := readPowerSettings(settingsPath)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		keepKnownHosts := func([]byte) error { return nil } // The service creates no host, and cannot sign the state.
		p, l := New(Options{StateDir: s.StateDir, CacheDir: s.CacheDir, Runc: s.Runc, SaveKnownHosts: keepKnownHosts}), layout{s.Cluster, networkName(s.Cluster), s.Subnets, s.Hosts, s.Autoscaled}
		h, _ := s.Hosts.Get(r.PathValue("name"))
		from, _ := netip.ParseAddrPort(r.RemoteAddr)
		isAutoscaler := func(c inventory.Host) bool { return c.Address == from.Addr() && p.disk(l, c.Name).hasToken(r) }
		if !slices.Contains(s.Autoscaled, h.Name) || !slices.ContainsFunc(s.Hosts.ControlPlanes(), isAutoscaler) {
			http.Error(w, "only the autoscaler of a control-plane host may switch the autoscaled hosts", http.StatusForbidden)
			return
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), bootDeadline+shutdownTimeout)
		defer cancel()
		if action != nil {
			err = action(p, ctx, l, h)
		}
		running, unknown := p.running(ctx, l, h.Name)
		if err := cmp.Or(err, unknown); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_, _ = io.WriteString(w, map[bool]string{true: "on", false: "off"}[running])
	}
}

// awaitClaim waits for the claim for as long as the context allows, because a run may be creating other hosts.
func (p *Provider) awaitClaim(ctx context.Context, l layout) (claim, error) {
	dir, err := file.LockDir(ctx, p.clusterDir(l), func() error { return nil })
	return claim{dir}, err
}

func (p *Provider) wake(ctx context.Context, l layout, h inventory.Host) (err error) {
	m := maker{Provider: p, layout: l, to: event.Discard}
	if m.machine, err = p.inspect(); err != nil {
		return err
	}
	if m.claim, err = p.awaitClaim(ctx, l); err != nil {
		return err
	}
	defer m.claim.release()
	if m.keys, err = p.ensureKeys(p.withUnnamed(l)); err != nil {
		return err
	}
	switch verb, err := p.verb(ctx, l, h.Name); {
	case err != nil || verb == provision.Keep:
		return err
	case verb == provision.Create:
		return fmt.Errorf("host %s does not exist", h.Name)
	}
	return m.switchOn(ctx, h, provision.Start)
}

// shutDown cuts the power of a host that does not shut down in time.
func (p *Provider) shutDown(ctx context.Context, l layout, h inventory.Host) error {
	if err := writeFile(p.disk(l, h.Name).path(standbyMarker), nil, 0o600); err != nil {
		return err
	}
	if p.runtime(l).Kill(ctx, h.Name, int(powerOffSignal), nil) == nil {
		_ = wait.PollUntilContextTimeout(ctx, 250*time.Millisecond, shutdownTimeout, false, func(ctx context.Context) (bool, error) {
			running, err := p.running(ctx, l, h.Name)
			return !running, err
		})
	}
	c, err := p.awaitClaim(ctx, l)
	if err != nil {
		return err
	}
	defer c.release()
	if !p.onStandby(l, h.Name) { // It was started again meanwhile.
		return nil
	}
	return errors.Join(p.powerOff(ctx, l, h.Name), removePort(l, h.Name))
}
