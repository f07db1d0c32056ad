package harness

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

// ServePower is the rack's BMC. It returns the power command for "start" or "stop", as a YAML list. The command fails on a
// host that has the file /run/broken-NAME. A machine that shuts itself down loses its link.
func (r *Rack) ServePower(t *testing.T) (command func(action string) string) {
	address := r.Layout.Spec.Provider.Local.PowerService()
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(address))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context())) // The cluster's cleanup still needs it.
	var server sync.WaitGroup
	t.Cleanup(func() {
		stop()
		server.Wait()
		_ = listener.Close()
	})
	server.Go(func() {
		for ctx.Err() == nil {
			if err := r.switchOnce(ctx, listener); err != nil {
				t.Log("BMC:", err)
			}
		}
	})
	return func(action string) string {
		return fmt.Sprintf(`[bash, -c, 'if [ -e /run/broken-$CLUSTERCTL_NODE ]; then echo BMC does not respond; exit 1; fi; echo %s $CLUSTERCTL_NODE >/dev/tcp/%s/%d']`,
			action, address.Addr(), address.Port())
	}
}

func (r *Rack) switchOnce(ctx context.Context, listener *net.TCPListener) error {
	machines := local.New(r.Options)
	if err := listener.SetDeadline(time.Now().Add(2 * time.Second)); err != nil {
		return err
	}
	conn, err := listener.Accept()
	if err != nil {
		changes, err := machines.Preview(ctx, &r.Layout)
		for _, c := range changes {
			if c.Verb == provision.Start {
				err = errors.Join(err, machines.Stop(ctx, &r.Layout, c.Name))
			}
		}
		return err
	}
	defer func() { _ = conn.Close() }()
	var action, name string
	if _, err := fmt.Fscan(conn, &action, &name); err != nil {
		return err
	}
	if action == "stop" {
		return machines.Stop(ctx, &r.Layout, name)
	}
	one := r.Layout
	one.Spec.ControlPlane.Hosts = slices.DeleteFunc(slices.Clone(one.Spec.ControlPlane.Hosts), func(h spec.Host) bool { return h.Name != name })
	_, err = machines.Ensure(ctx, &one, event.Discard)
	return err
}
