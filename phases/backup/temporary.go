package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/access"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
)

// TakeTemporary writes a verified snapshot to f without recording a backup. It first calls fits with the database size.
func TakeTemporary(ctx context.Context, e *access.Clients, f *os.File, fits func(bytes int64) error, to event.Sink) error {
	var errs []error
	for _, name := range sources(ctx, e, to) {
		status, err := e.EtcdMember(ctx, name)
		if err == nil {
			if err := errors.Join(f.Truncate(0), fits(status.DBSize)); err != nil {
				return err
			}
			err = stream(ctx, e, name, io.NewOffsetWriter(f, 0))
		}
		if err == nil {
			return nil
		}
		errs = append(errs, host.At(name, err))
	}
	return fmt.Errorf("cannot take an etcd snapshot: %w", cmp.Or(errors.Join(errs...), errors.New("no etcd host is reachable")))
}

func stream(ctx context.Context, e *access.Clients, member string, to io.Writer) error {
	dial, cred, err := e.EtcdOn(member)
	if err == nil {
		_, err = etcdapi.Save(ctx, member, dial, cred, to)
	}
	return err
}
