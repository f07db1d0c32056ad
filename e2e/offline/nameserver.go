package offline

import (
	"encoding/binary"
	"errors"
	"io"
	"net"

	"golang.org/x/net/dns/dnsmessage"
)

// NameServer replies to every query that the name does not exist.
type NameServer struct {
	udp net.PacketConn
	tcp net.Listener
}

// ServeNames starts a NameServer on UDP and TCP.
func ServeNames(address string) (*NameServer, error) {
	udp, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, err
	}
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		return nil, errors.Join(err, udp.Close())
	}
	go func() {
		query := make([]byte, 4096)
		for n, from, err := udp.ReadFrom(query); err == nil; n, from, err = udp.ReadFrom(query) {
			_, _ = udp.WriteTo(deny(query[:n]), from)
		}
	}()
	go func() {
		for conn, err := tcp.Accept(); err == nil; conn, err = tcp.Accept() {
			go serveStream(conn)
		}
	}()
	return &NameServer{udp, tcp}, nil
}

// Close stops the server.
func (s *NameServer) Close() { _, _ = s.udp.Close(), s.tcp.Close() }

func (s *NameServer) ports() map[string]int {
	return map[string]int{"udp": s.udp.LocalAddr().(*net.UDPAddr).Port, "tcp": s.tcp.Addr().(*net.TCPAddr).Port}
}

// serveStream answers the queries of a connection. Each message follows its length (RFC 1035, section 4.2.2).
func serveStream(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	for length := uint16(0); binary.Read(conn, binary.BigEndian, &length) == nil; {
		query, _ := io.ReadAll(io.LimitReader(conn, int64(length))) // The next read reports an error.
		answer := deny(query)
		_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...))
	}
}

// deny returns the answer to a query, or nothing if the query is invalid.
func deny(query []byte) []byte {
	var m dnsmessage.Message
	if m.Unpack(query) != nil {
		return nil
	}
	m.Response, m.RecursionAvailable, m.RCode = true, true, dnsmessage.RCodeNameError
	answer, _ := m.Pack()
	return answer
}
