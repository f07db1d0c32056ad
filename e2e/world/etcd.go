package world

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	grpcpeer "google.golang.org/grpc/peer"
)

// etcdServer serves the methods that clusterctl calls.
type etcdServer struct {
	pb.UnimplementedClusterServer
	pb.UnimplementedKVServer
	pb.UnimplementedLeaseServer
	pb.UnimplementedMaintenanceServer
}

func registerEtcd(to *grpc.Server) {
	pb.RegisterClusterServer(to, etcdServer{})
	pb.RegisterKVServer(to, etcdServer{})
	pb.RegisterLeaseServer(to, etcdServer{})
	pb.RegisterMaintenanceServer(to, etcdServer{})
}

// call is a request at one member.
type call struct {
	endpoint
	db     *database
	header *pb.ResponseHeader
}

// serve handles a request. One that needs a quorum waits for it.
func serve[T any](ctx context.Context, quorum bool, handle func(call) (*T, error)) (*T, error) {
	from, _ := grpcpeer.FromContext(ctx)
	at := from.LocalAddr.(endpoint)
	defer at.enter()()
	for quorum && at.leader == nil && ctx.Err() == nil {
		at.outside(func() { <-time.After(at.Tick) })
	}
	db := at.member.db
	if err := cmp.Or(ctx.Err(), at.alive.Err()); err != nil {
		return nil, err
	}
	if quorum && !db.votes(at.member.id) {
		return nil, rpctypes.ErrGRPCNotSupportedForLearner
	}
	return handle(call{at, db, &pb.ResponseHeader{ClusterId: db.id, MemberId: at.member.id, Revision: db.revision}})
}

// reconfigure changes the member list. connected has the members that the leader reaches.
func reconfigure[T any](ctx context.Context, change func(db *database, connected []uint64) error) (*T, error) {
	return serve(ctx, true, func(c call) (*T, error) {
		return new(T), c.session.change(c.machine, time.Now(), fmt.Sprintf("%T", new(T)), func() error {
			if c.leader == nil || c.alive.Err() != nil {
				return rpctypes.ErrGRPCTimeout
			}
			var connected []uint64
			for _, p := range c.leader.peers() {
				connected = append(connected, p.member.id)
			}
			c.member.db.index++
			return change(c.member.db, connected)
		})
	})
}

func (etcdServer) Status(ctx context.Context, _ *pb.StatusRequest) (*pb.StatusResponse, error) {
	return serve(ctx, false, func(c call) (*pb.StatusResponse, error) {
		out := &pb.StatusResponse{Header: c.header, Version: c.version()[1:], RaftIndex: c.db.index, RaftAppliedIndex: c.db.index, Leader: c.db.leader,
			DbSize: cmp.Or(c.conditions.EtcdBytes, 1<<20), DbSizeInUse: 1 << 20, DbSizeQuota: 1 << 33, IsLearner: !c.db.votes(c.member.id)}
		if c.conditions.EtcdFull {
			out.Errors = []string{fmt.Sprintf("memberID:%d alarm:NOSPACE ", c.member.id)}
		}
		if c.conditions.EtcdError != "" {
			out.Errors = append(out.Errors, c.conditions.EtcdError)
		}
		if c.leader == nil {
			out.Leader, out.Errors = 0, []string{rpctypes.ErrNoLeader.Error()}
		}
		return out, nil
	})
}

func (etcdServer) MemberList(ctx context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return serve(ctx, r.Linearizable, func(c call) (*pb.MemberListResponse, error) {
		out := &pb.MemberListResponse{Header: c.header}
		for _, p := range c.db.peers {
			m := &pb.Member{ID: p.id, Name: p.name, PeerURLs: []string{p.url}, IsLearner: p.learner}
			if out.Members = append(out.Members, m); p.started {
				m.ClientURLs = []string{strings.Replace(p.url, ":2380", ":2379", 1)}
			}
		}
		return out, nil
	})
}

func (etcdServer) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	return reconfigure[pb.MemberAddResponse](ctx, func(db *database, connected []uint64) error {
		for _, p := range db.peers {
			switch {
			case p.url == r.PeerURLs[0]:
				return rpctypes.ErrGRPCPeerURLExist
			case p.learner:
				return rpctypes.ErrGRPCTooManyLearners
			case !slices.Contains(connected, p.id):
				return rpctypes.ErrGRPCUnhealthy
			}
		}
		db.peers = append(db.peers, peer{id: hashID(fmt.Append(nil, r.PeerURLs, db.index)), url: r.PeerURLs[0], learner: r.IsLearner})
		return nil
	})
}

func (etcdServer) MemberUpdate(ctx context.Context, r *pb.MemberUpdateRequest) (*pb.MemberUpdateResponse, error) {
	return reconfigure[pb.MemberUpdateResponse](ctx, func(db *database, _ []uint64) error {
		if slices.ContainsFunc(db.peers, func(p peer) bool { return p.id != r.ID && p.url == r.PeerURLs[0] }) {
			return rpctypes.ErrGRPCPeerURLExist
		}
		db.peer(r.ID).url = r.PeerURLs[0]
		return nil
	})
}

func (etcdServer) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	return reconfigure[pb.MemberPromoteResponse](ctx, func(db *database, connected []uint64) error {
		if db.peer(r.ID) == nil || !slices.Contains(connected, r.ID) {
			return rpctypes.ErrGRPCLearnerNotReady
		}
		db.peer(r.ID).learner = false
		return nil
	})
}

func (etcdServer) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	return reconfigure[pb.MemberRemoveResponse](ctx, func(db *database, connected []uint64) error {
		if db.peer(r.ID) == nil {
			return rpctypes.ErrGRPCMemberNotFound
		}
		if others := slices.DeleteFunc(connected, func(id uint64) bool { return id == r.ID || !db.votes(id) }); db.votes(r.ID) && 2*len(others) <= db.voters()-1 {
			return rpctypes.ErrGRPCUnhealthy
		}
		db.peers, db.removed = slices.DeleteFunc(db.peers, func(p peer) bool { return p.id == r.ID }), append(db.removed, r.ID)
		return nil
	})
}

func (etcdServer) MoveLeader(ctx context.Context, r *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	return serve(ctx, true, func(c call) (*pb.MoveLeaderResponse, error) {
		if c.db.leader != c.member.id {
			return nil, rpctypes.ErrGRPCNotLeader
		}
		c.db.leader = r.TargetID
		c.settle()
		return &pb.MoveLeaderResponse{}, nil
	})
}

func acknowledge[T any](ctx context.Context) (*T, error) {
	return serve(ctx, true, func(call) (*T, error) { return new(T), nil })
}

func (etcdServer) Alarm(ctx context.Context, _ *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	return acknowledge[pb.AlarmResponse](ctx)
}

// Compact does nothing, because the world keeps no history.
func (etcdServer) Compact(ctx context.Context, _ *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	return acknowledge[pb.CompactionResponse](ctx)
}

func (etcdServer) LeaseGrant(ctx context.Context, _ *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	return acknowledge[pb.LeaseGrantResponse](ctx)
}

func (etcdServer) LeaseRevoke(ctx context.Context, _ *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	return acknowledge[pb.LeaseRevokeResponse](ctx)
}

// HashKV gives equal results, because the world has no corrupt data.
func (etcdServer) HashKV(ctx context.Context, _ *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	return serve(ctx, false, func(c call) (*pb.HashKVResponse, error) { return &pb.HashKVResponse{Header: c.header}, nil })
}

func (etcdServer) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	return serve(ctx, true, func(c call) (*pb.PutResponse, error) {
		c.db.values[string(r.Key)] = string(r.Value)
		c.db.commit("")
		return &pb.PutResponse{Header: c.header}, nil
	})
}

func (etcdServer) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	return serve(ctx, !r.Serializable, func(c call) (*pb.RangeResponse, error) {
		kvs := slices.DeleteFunc(c.db.keys(), func(kv *mvccpb.KeyValue) bool {
			return !bytes.Equal(kv.Key, r.Key) && (bytes.Compare(kv.Key, r.Key) < 0 || bytes.Compare(kv.Key, r.RangeEnd) >= 0)
		})
		return &pb.RangeResponse{Header: c.header, Kvs: kvs, Count: int64(len(kvs))}, nil
	})
}

func (etcdServer) Snapshot(_ *pb.SnapshotRequest, to pb.Maintenance_SnapshotServer) error {
	out, err := serve(to.Context(), false, func(c call) (*pb.SnapshotResponse, error) {
		if c.conditions.EtcdError != "" {
			return nil, errors.New(c.conditions.EtcdError)
		}
		if c.conditions.NoSnapshots {
			return nil, rpctypes.ErrGRPCCorrupt
		}
		return &pb.SnapshotResponse{Blob: []byte(withChecksum(c.dump(c.db))), Version: c.db.storageVersion}, nil
	})
	if err != nil {
		return err
	}
	return to.Send(out)
}
