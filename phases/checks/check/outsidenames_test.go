package check_test

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/kube"
)

// TestPoliciesForClusterDNSSayNothingOfNamesOutside: they may let pods ask, and no host.
func TestPoliciesForClusterDNSSayNothingOfNamesOutside(t *testing.T) {
	for _, c := range []struct {
		namespace string
		dnsIsUp   bool
		findings  int
	}{{"shop", true, 1}, {"kube-system", true, 0}, {"shop", false, 0}} {
		s := phasetest.NewStage(t)
		policy := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: "dns"}}
		s.Env.Kube = &kube.Client{Interface: fake.NewClientset(policy)}
		if c.dnsIsUp {
			for _, h := range s.Fakes {
				h.HandleDial(func(context.Context, string, string) (net.Conn, error) {
					client, server := net.Pipe()
					go answerClusterNamesOnly(server)
					return client, nil
				})
			}
		}
		if got := check.JudgeNames(t.Context(), s.Env, time.Second); len(got) != c.findings {
			t.Errorf("%+v: findings %+v", c, got)
		}
	}
}

// answerClusterNamesOnly answers one DNS query over TCP, like CoreDNS without a working upstream server.
func answerClusterNamesOnly(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	var size uint16
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return
	}
	var m dnsmessage.Message
	query := make([]byte, size)
	if _, err := io.ReadFull(conn, query); err != nil || m.Unpack(query) != nil {
		return
	}
	m.Response, m.Additionals = true, nil
	switch q := m.Questions[0]; {
	case !strings.HasSuffix(q.Name.String(), ".cluster.local."):
		m.RCode = dnsmessage.RCodeServerFailure
	case q.Type == dnsmessage.TypeA:
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
			Body:   &dnsmessage.AResource{A: [4]byte{10, 96, 0, 1}},
		}}
	}
	if answer, err := m.Pack(); err == nil {
		_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...))
	}
}
