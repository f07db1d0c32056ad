// Package etcdapi asks etcd members through their hosts.
package etcdapi

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"clusterctl/provision/timescale"
)

// Dial opens a connection from a member's host.
type Dial = func(ctx context.Context, network, addr string) (net.Conn, error)

// Credentials are what a client shows and trusts, as PEM.
type Credentials struct {
	CA, Cert, Key []byte
	Server        string // name or address that the member's certificate has; empty: that of its own host's loopback
}

func (c Credentials) config() (*tls.Config, error) {
	pair, err := tls.X509KeyPair(c.Cert, c.Key)
	if err != nil {
		return nil, fmt.Errorf("etcd client certificate: %w", err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(c.CA)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: pool, ServerName: c.Server, MinVersion: tls.VersionTLS12}, nil
}

// Expired reports whether a member shows the others a certificate that has ended, or is not valid yet: they refuse it then,
// as this client does. It does so from its start on, while clients are only served when there is a quorum.
func Expired(ctx context.Context, ends []Endpoint, cred Credentials) bool {
	config, err := cred.config()
	if err != nil {
		return false
	}
	config.ServerName = "127.0.0.1"
	ctx, cancel := timescale.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return slices.ContainsFunc(ends, func(end Endpoint) bool {
		conn, err := end.Dial(ctx, "tcp", end.Peer)
		if err != nil {
			return false
		}
		defer conn.Close()
		invalid, refused := errors.AsType[x509.CertificateInvalidError](tls.Client(conn, config).HandshakeContext(ctx))
		return refused && invalid.Reason == x509.Expired
	})
}

// Status is one member as it sees itself.
type Status struct {
	Member    string // name
	MemberID  uint64
	ClusterID uint64
	Leader    bool
	Version   string
	RaftIndex uint64
	DBSize    int64
	Quota     int64 // that DBSize may reach
	Errors    []string

	DBSizeInUse int64 // DBSize without the free pages
}

// endpoint is a member as its own host reaches it.
const endpoint = "https://127.0.0.1:2379"

// reconnect notices a starting member sooner than gRPC's default, which waits a second before its first retry.
var reconnect = grpc.ConnectParams{
	Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.3, Jitter: 0.2, MaxDelay: time.Second},
	MinConnectTimeout: 20 * time.Second,
}

// connect gives a client of the member that listens behind dial. It must be closed.
// It fails at once if SSH does, because the library would retry until the deadline and discard the cause.
func connect(ctx context.Context, dial Dial, cred Credentials) (*clientv3.Client, error) {
	if err := probe(ctx, dial); errors.As(err, new(interface{ SSHFailure() })) {
		return nil, err
	}
	return newClient(ctx, dial, cred)
}

// probe opens and closes a connection to a member.
func probe(ctx context.Context, dial Dial) error {
	conn, err := dial(ctx, "tcp", "127.0.0.1:2379")
	if err == nil {
		_ = conn.Close()
	}
	return err
}

func newClient(ctx context.Context, dial Dial, cred Credentials) (*clientv3.Client, error) {
	config, err := cred.config()
	if err != nil {
		return nil, err
	}
	params := reconnect
	params.MinConnectTimeout = timescale.Of(ctx, params.MinConnectTimeout)
	c, err := clientv3.New(clientv3.Config{
		Context: ctx, Endpoints: []string{endpoint}, DialTimeout: timescale.Of(ctx, 5*time.Second), Logger: zap.NewNop(),
		TLS: config,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return dial(ctx, "tcp", "127.0.0.1:2379")
		}), grpc.WithConnectParams(params)},
	})
	if err != nil {
		return nil, fmt.Errorf("etcd client: %w", err)
	}
	return c, nil
}

// Member asks the member that listens behind dial.
func Member(ctx context.Context, name string, dial Dial, cred Credentials) (Status, error) {
	c, err := connect(ctx, dial, cred)
	if err != nil {
		return Status{}, err
	}
	defer c.Close()
	st, err := c.Status(ctx, endpoint)
	if err != nil {
		return Status{}, err
	}
	out := Status{
		Member: name, MemberID: st.Header.MemberId, ClusterID: st.Header.ClusterId, Leader: st.Leader == st.Header.MemberId, Version: st.Version,
		RaftIndex: st.RaftIndex, DBSize: st.DbSize, DBSizeInUse: st.DbSizeInUse, Quota: st.DbSizeQuota, Errors: st.Errors,
	}
	if st.Leader == 0 {
		return out, fmt.Errorf("the etcd member has no leader: it might be isolated, or etcd might have lost quorum")
	}
	return out, nil
}

// Read sends a linearizable read to a member.
func Read(ctx context.Context, dial Dial, cred Credentials) error {
	c, err := connect(ctx, dial, cred)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.MemberList(ctx)
	return err
}
