package harness

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"testing"

	"clusterctl/e2e/standin/amazon"
)

// AWSEndpoint is where the stand-in for AWS' services is found: an address for documentation (RFC 5737),
// which hosts reach by their way out, this machine.
const AWSEndpoint = "198.51.100.53"

// ServeAWS serves AWS' own interfaces to the instances: that of EC2 and load balancers, and the metadata
// service at the address that it has everywhere.
func (d *Datacenter) ServeAWS(t *testing.T) {
	t.Helper()
	region := amazon.Cloud{World: d.World, Region: "eu-central-1", Zones: []string{"eu-central-1a", "eu-central-1b", "eu-central-1c"}}
	serveToHosts(t, networkOf(d.spec.Metadata.Name), amazon.MetadataAddress, region.Metadata())
	serve(t, AWSEndpoint, region.API())
}

// redirectTable sends the requests that arrive from one local network for an address to a port of this machine.
// Other clients cannot reach that port.
const redirectTable = `table inet clusterctl-e2e-redirect {
	chain from-hosts {
		type nat hook prerouting priority -110;
		iifname %[1]q ip daddr %[2]s tcp dport 80 redirect to :%[3]d
	}
	chain from-others {
		type filter hook input priority 0;
		iifname != %[1]q tcp dport %[3]d reject with tcp reset
	}
}
`

// serveToHosts answers the HTTP requests that the hosts of a network send to an address. The address keeps its meaning
// for this machine, which may have a real service there. The table outlives a killed test, and so shields that service
// from the hosts that are left.
func serveToHosts(t *testing.T, network, address string, h http.Handler) {
	t.Helper()
	l, err := net.Listen("tcp4", ":0")
	if err != nil {
		t.Fatal(err)
	}
	const remove = "add table inet clusterctl-e2e-redirect\ndelete table inet clusterctl-e2e-redirect\n"
	NFT(t, remove+fmt.Sprintf(redirectTable, network, address, l.Addr().(*net.TCPAddr).Port))
	server := &http.Server{Handler: h}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() {
		_ = server.Close()
		NFT(t, remove)
	})
}

// serve gives this machine an address for the time of the test, and listens there.
func serve(t *testing.T, address string, h http.Handler) {
	t.Helper()
	run := func(verb string) error {
		out, err := exec.Command("ip", "address", verb, address+"/32", "dev", "lo").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s address %s: %w: %s", verb, address, err, out)
		}
		return nil
	}
	if err := run("replace"); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", net.JoinHostPort(address, "80"))
	if err != nil {
		t.Fatal(errors.Join(err, run("del")))
	}
	server := &http.Server{Handler: h}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() {
		if err := errors.Join(server.Close(), run("del")); err != nil {
			t.Error(err)
		}
	})
}
