package main

import (
	"context"
	"fmt"
	"log/slog"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"clusterctl/components/offsite/build/1/retention"
)

// prune applies retention to the uploads of this cluster's hosts, unless the credentials are write-only.
func (b bucket) prune(ctx context.Context, history string, now time.Time) error {
	if b.Retention == nil {
		slog.Info("Not deleting old backups from the bucket: an earlier clusterctl wrote the configuration, which has no retention policy")
		return nil
	}
	err := b.deleteExpired(ctx, history, now)
	if minio.ToErrorResponse(err).Code == minio.AccessDenied {
		slog.Info("Not deleting old backups from the bucket: the bucket credentials lack list or delete permission")
		return nil
	}
	if err != nil {
		return fmt.Errorf("apply retention: %w", err)
	}
	return nil
}

func (b bucket) deleteExpired(ctx context.Context, history string, now time.Time) error {
	var uploads []retention.Backup
	for o := range b.client.ListObjects(ctx, b.Bucket, minio.ListObjectsOptions{Prefix: path.Join(b.Prefix, "etcd-")}) {
		if o.Err != nil {
			return o.Err
		}
		name, complete := strings.CutSuffix(path.Base(o.Key), recordSuffix)
		if upload, tag := retention.ParseUpload(name); complete && tag == retention.Tag(b.Record.ClusterUID) {
			uploads = append(uploads, upload)
		}
	}
	for _, old := range b.Retention.Expired(uploads, history, now) {
		for _, suffix := range []string{recordSuffix, dataSuffix} {
			if err := b.client.RemoveObject(ctx, b.Bucket, path.Join(b.Prefix, old.Name+suffix), minio.RemoveObjectOptions{}); err != nil {
				return err
			}
		}
	}
	return nil
}
