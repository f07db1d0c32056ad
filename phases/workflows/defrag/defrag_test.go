package defrag_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/workflows/defrag"
	"clusterctl/pki"
)

// fullEtcd is members whose database is full, as far as making room needs them. The first leads.
type fullEtcd struct {
	mu     sync.Mutex
	alarm  bool
	breaks string // member whose disk has no room for a second database
	log    []string
}

func (f *fullEtcd) did(what string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log = append(f.log, what)
}

type fullMember struct {
	etcdserverpb.UnimplementedMaintenanceServer
	etcdserverpb.UnimplementedKVServer
	*fullEtcd
	name string
	id   uint64
}

func (m *fullMember) Status(context.Context, *etcdserverpb.StatusRequest) (*etcdserverpb.StatusResponse, error) {
	return &etcdserverpb.StatusResponse{Header: &etcdserverpb.ResponseHeader{MemberId: m.id}, Leader: 1, DbSize: 1}, nil
}

func (m *fullMember) Compact(context.Context, *etcdserverpb.CompactionRequest) (*etcdserverpb.CompactionResponse, error) {
	m.did("compact")
	return &etcdserverpb.CompactionResponse{}, nil
}

func (m *fullMember) Defragment(context.Context, *etcdserverpb.DefragmentRequest) (*etcdserverpb.DefragmentResponse, error) {
	if m.name == m.breaks {
		return nil, errors.New("no space left on device")
	}
	m.did(m.name)
	return &etcdserverpb.DefragmentResponse{}, nil
}

func (m *fullMember) Alarm(_ context.Context, r *etcdserverpb.AlarmRequest) (*etcdserverpb.AlarmResponse, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.alarm = m.alarm && r.Action != etcdserverpb.AlarmRequest_DEACTIVATE
	out := &etcdserverpb.AlarmResponse{}
	if m.alarm {
		out.Alarms = []*etcdserverpb.AlarmMember{{MemberID: 3, Alarm: etcdserverpb.AlarmType_NOSPACE}}
	}
	return out, nil
}

// newFullEtcd has members on the control planes of a stage.
func newFullEtcd(t *testing.T, s *phasetest.Stage) *fullEtcd {
	t.Helper()
	f := &fullEtcd{alarm: true}
	for i, name := range phasetest.Planes {
		leaf, _ := s.Env.Cluster.Secrets.Leaf(name, pki.EtcdServer)
		pair, err := tls.X509KeyPair(leaf.CertPEM, leaf.KeyPEM.Reveal())
		if err != nil {
			t.Fatal(err)
		}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server, m := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&pair))), &fullMember{fullEtcd: f, name: name, id: uint64(i + 1)}
		etcdserverpb.RegisterMaintenanceServer(server, m)
		etcdserverpb.RegisterKVServer(server, m)
		go func() { _ = server.Serve(l) }() // ends with Stop
		t.Cleanup(server.Stop)
		s.Fakes[name].HandleDial(func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, l.Addr().String())
		})
	}
	return f
}

// TestAFullEtcdTakesWritesAgainWithoutAMember that is dead or fails, which is named (case 19). Where it is not full nobody
// is asked to do without two.
func TestAFullEtcdTakesWritesAgainWithoutAMember(t *testing.T) {
	for name, c := range map[string]struct {
		dead, breaks, alarm string
		done                []string
		says                []string
	}{
		"all answer":  {"", "", "NOSPACE", []string{"compact", "cp-2", "cp-3", "cp-1"}, nil},
		"one is dead": {"cp-3", "", "NOSPACE", []string{"compact", "cp-2", "cp-1"}, []string{"etcd accepts writes again", "cp-3: the etcd member is unreachable"}},
		"one fails":   {"", "cp-2", "NOSPACE", []string{"compact", "cp-3", "cp-1"}, []string{"etcd accepts writes again", "cp-2: cannot defragment etcd: "}},
		"not full":    {"cp-3", "", "", nil, []string{"cp-3: the etcd member is unreachable", "; recover the unreachable member first: clusterctl up spec.yaml"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := phasetest.NewStage(t)
			etcd := newFullEtcd(t, s)
			etcd.breaks = c.breaks
			s.Env.EtcdAPI = &phasetest.FakeEtcd{}
			var members []etcdapi.Health
			for _, p := range phasetest.Planes {
				m := etcdapi.Health{Name: p, Role: etcdapi.Follower, Bytes: 100, Alarms: []string{c.alarm}}
				switch p {
				case c.dead:
					s.Fakes[p].SetDown(errors.New("no route to host"))
					m = etcdapi.Health{Name: p, Role: etcdapi.Unreachable}
				case "cp-1":
					m.Role = etcdapi.Leader
				}
				members = append(members, m)
			}
			_, err := defrag.Defragment(t.Context(), s.Env, members, s)
			if !slices.Equal(etcd.log, c.done) || etcd.alarm != (c.alarm == "") || (err != nil) != (c.says != nil) {
				t.Errorf("done %q, takes no writes %v, error %v", etcd.log, etcd.alarm, err)
			}
			for _, part := range c.says {
				if err != nil && !strings.Contains(err.Error(), part) {
					t.Errorf("%v: does not say %q", err, part)
				}
			}
			if c.alarm != "" && err != nil && !strings.HasSuffix(err.Error(), "; replace any failed member: clusterctl replace spec.yaml HOST; "+
				"then defragment again before etcd fills up") {
				t.Errorf("error %v", err)
			}
		})
	}
}
