package harness

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/e2e/standin"
)

// balancerAddress is where the stand-in for a cloud has its load balancer: an address of this
// machine that nobody else uses.
const balancerAddress = "127.90.0.1"

// ServeLoadBalancer carries connections from the load balancer's address to the targets that the world has.
func (d *Datacenter) ServeLoadBalancer(t *testing.T) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(d.World.Dir, "balancer"), []byte(balancerAddress), 0o600); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", components.HostPort(balancerAddress, components.APIServerPort))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return // closed at the end of the test
			}
			go d.carry(near)
		}
	}()
}

// carry copies both ways until one side ends. Without a target the connection is closed.
func (d *Datacenter) carry(near net.Conn) {
	defer func() { _ = near.Close() }()
	far, err := d.target()
	if err != nil {
		return
	}
	defer func() { _ = far.Close() }()
	done := make(chan struct{}, 2)
	for _, way := range [][2]net.Conn{{near, far}, {far, near}} {
		go func() {
			_, _ = io.Copy(way[0], way[1]) // the other end sees it too
			done <- struct{}{}
		}()
	}
	<-done
}

// target is a connection to the first target that takes one.
func (d *Datacenter) target() (net.Conn, error) {
	things, err := d.World.Things()
	if err != nil {
		return nil, err
	}
	for _, th := range things {
		for _, id := range d.Cloud.targets(th) {
			instance, err := d.World.Get(id)
			if err != nil {
				continue // one that is gone
			}
			conn, err := net.DialTimeout("tcp", components.HostPort(d.address(instance), components.APIServerPort), time.Second)
			if err == nil {
				return conn, nil
			}
		}
	}
	return nil, fmt.Errorf("no target takes a connection")
}

// Balancers are the load balancers of Services in the world.
func (d *Datacenter) Balancers(t *testing.T) []standin.Thing {
	t.Helper()
	things, err := d.World.Things()
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(things, func(th standin.Thing) bool { return th.Type != "aws:elb/loadBalancer:LoadBalancer" })
}

// AwaitBalancerTargets waits until the load balancer of the Service sends its connections to these hosts.
func (d *Datacenter) AwaitBalancerTargets(t *testing.T, hosts ...string) {
	t.Helper()
	var want []string
	for _, h := range hosts {
		want = append(want, d.Instance(t, d.cluster+"-"+h).ID)
	}
	slices.Sort(want)
	Eventually(t, 3*time.Minute, "the load balancer has the cluster's hosts", func(context.Context) error {
		var have []string
		for _, b := range d.Balancers(t) {
			list, _ := b.Inputs["instances"].([]any)
			for _, id := range list {
				have = append(have, fmt.Sprint(id))
			}
		}
		if slices.Sort(have); !slices.Equal(have, want) {
			return fmt.Errorf("it has %v, not %v", have, want)
		}
		return nil
	})
}
