package sim

import (
	"encoding/binary"
	"io"
	"net"
	"strings"

	"golang.org/x/net/dns/dnsmessage"

	"clusterctl/phases/cluster"
	"clusterctl/provision/spec"
)

// names is the cluster's DNS over TCP: every name in the cluster is the API's service address. Of others there are none,
// or no name server tells.
func (b *backend) names(c *cluster.Model) error {
	l, err := b.listen(53)
	if err != nil {
		return err
	}
	b.closers = append(b.closers, l)
	b.all.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return // closed
			}
			b.all.Go(func() {
				defer conn.Close()
				for b.answerName(conn, c.Spec) == nil {
				}
			})
		}
	})
	return nil
}

// answerName answers one question (RFC 1035, section 4.2.2: two bytes of length before each message).
func (b *backend) answerName(conn net.Conn, c *spec.Cluster) error {
	var length [2]byte
	if _, err := io.ReadFull(conn, length[:]); err != nil {
		return err
	}
	question := make([]byte, binary.BigEndian.Uint16(length[:]))
	if _, err := io.ReadFull(conn, question); err != nil {
		return err
	}
	var m dnsmessage.Message
	if err := m.Unpack(question); err != nil {
		return err
	}
	m.Response, m.Additionals = true, nil
	switch q := m.Questions[0]; {
	case !strings.HasSuffix(q.Name.String(), "."+c.Spec.Network.ClusterDomain+"."):
		m.RCode = dnsmessage.RCodeNameError
		if b.isolated.Load() {
			m.RCode = dnsmessage.RCodeServerFailure
		}
	case q.Type == dnsmessage.TypeA:
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Type: q.Type, Class: q.Class},
			Body:   &dnsmessage.AResource{A: c.APIServiceAddress().As4()},
		}}
	}
	text, err := m.Pack()
	if err != nil {
		return err
	}
	_, err = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...))
	return err
}
