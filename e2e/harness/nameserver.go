package harness

import (
	"encoding/binary"
	"io"
	"net"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"clusterctl/provision/spec"
)

// NameServer answers every TCP query with NXDOMAIN on the gateway of the rack's machines, and returns that address.
// Without an upstream server, CoreDNS retries for several seconds in each run of doctor.
func (r *Rack) NameServer(t *testing.T) string {
	t.Helper()
	gateway := spec.NthAddress(spec.ParseCIDRs(r.Layout.Spec.Provider.Local.Subnet)[0], 1).String()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(gateway, "53"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go denyName(conn)
		}
	}()
	return gateway
}

// denyName answers one query. Each message follows its length (RFC 1035, section 4.2.2).
func denyName(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	var length uint16
	if binary.Read(conn, binary.BigEndian, &length) != nil {
		return
	}
	var m dnsmessage.Message
	if query, err := io.ReadAll(io.LimitReader(conn, int64(length))); err != nil || m.Unpack(query) != nil {
		return
	}
	m.Response, m.RCode = true, dnsmessage.RCodeNameError
	if answer, err := m.Pack(); err == nil {
		_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...))
	}
}
