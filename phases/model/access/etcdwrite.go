package access

import (
	"context"

	"clusterctl/phases/clients/etcdapi"
)

// CommitOn has an etcd member commit a write that leaves no key behind.
func (e *Clients) CommitOn(ctx context.Context, name string) error {
	dial, cred, err := e.EtcdOn(name)
	if err != nil {
		return err
	}
	return etcdapi.Commit(ctx, dial, cred)
}
