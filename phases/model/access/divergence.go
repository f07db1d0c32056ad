package access

import (
	"cmp"
	"context"
	"slices"
	"time"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/provision/fanout"
	"clusterctl/provision/timescale"
)

// hashTimeout is how long a member may take to hash its database.
const hashTimeout = time.Minute

// CompareEtcd compares the data of the responding members at a revision that all of them have applied.
func (e *Clients) CompareEtcd(ctx context.Context, list etcdapi.Members) etcdapi.Divergence {
	alive := slices.DeleteFunc(list.Voters(), func(m etcdapi.Entry) bool { return !m.Alive })
	if len(alive) < 2 {
		return etcdapi.Divergence{}
	}
	revision := slices.MinFunc(alive, func(a, b etcdapi.Entry) int { return cmp.Compare(a.Revision, b.Revision) }).Revision
	ctx, cancel := timescale.WithTimeout(ctx, hashTimeout)
	defer cancel()
	digests := make([]etcdapi.Digest, len(alive))
	_ = fanout.Each(ctx, len(alive), alive, func(i int, m etcdapi.Entry) error { // Other checks report a member that fails.
		dial, cred, err := e.EtcdOn(m.Endpoint)
		if err != nil {
			return err
		}
		hash, compacted, err := etcdapi.Hash(ctx, dial, cred, revision)
		if err == nil {
			digests[i] = etcdapi.Digest{Member: m.Endpoint, Compacted: compacted, Hash: hash}
		}
		return err
	})
	return etcdapi.Compare(slices.DeleteFunc(digests, func(d etcdapi.Digest) bool { return d.Member == "" }))
}
