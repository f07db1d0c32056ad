package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"net/http"

	"google.golang.org/protobuf/encoding/protowire"
)

// Field numbers of etcd's API (api/etcdserverpb/rpc.proto). Its client library would triple the size of this binary.
const (
	rangeKey        = 1 // in RangeRequest
	rangeHeader     = 1 // in RangeResponse
	headerClusterID = 1
	headerRevision  = 3

	grpcPrefix = 5 // bytes before each message: a compression flag and the length
)

// probeEtcd reads a key that does not exist. The read is linearizable, so it succeeds only if the member reaches a quorum
// and applies its log.
func probeEtcd(ctx context.Context, client *http.Client, address string) result {
	message := protowire.AppendString(protowire.AppendTag(nil, rangeKey, protowire.BytesType), "health")
	frame := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+address+"/etcdserverpb.KV/Range", bytes.NewReader(frame))
	if err != nil {
		return result{verdict: notReady, err: err}
	}
	// With hasleader, a member without a leader fails at once. The padding differs each time, because HTTP/2 compresses repeated headers.
	request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "Hasleader": {"true"}, "Padding": {padding + rand.Text()}}
	response, body, r := exchange(client, request)
	if r.err != nil {
		return r
	}
	if len(body) < grpcPrefix || response.Trailer.Get("Grpc-Status") != "0" {
		return result{verdict: stuck, err: errors.New(cmp.Or(response.Trailer.Get("Grpc-Message"), response.Header.Get("Grpc-Message"), response.Status))}
	}
	header, _ := protowire.ConsumeBytes(field(body[grpcPrefix:], rangeHeader))
	r.clusterID, _ = protowire.ConsumeVarint(field(header, headerClusterID))
	r.revision, _ = protowire.ConsumeVarint(field(header, headerRevision))
	return r
}

// field returns the encoded value of a field of a protobuf message, or nil.
func field(message []byte, want protowire.Number) []byte {
	for {
		number, _, length := protowire.ConsumeField(message)
		if length < 0 {
			return nil
		}
		if number == want {
			return message[protowire.SizeTag(number):length]
		}
		message = message[length:]
	}
}
