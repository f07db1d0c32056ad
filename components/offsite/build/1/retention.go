package main

import (
	"context"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	day       = 24 * time.Hour
	fourWeeks = 28 * day
)

// prune applies retention to the uploads of this cluster's hosts, unless the credentials are write-only.
func (b bucket) prune(ctx context.Context, now time.Time) error {
	err := b.deleteExpired(ctx, now)
	if minio.ToErrorResponse(err).Code == minio.AccessDenied {
		slog.Info("Not deleting old backups from the bucket: the bucket credentials lack list or delete permission")
		return nil
	}
	if err != nil {
		return fmt.Errorf("apply retention: %w", err)
	}
	return nil
}

func (b bucket) deleteExpired(ctx context.Context, now time.Time) error {
	var objects []string
	for o := range b.client.ListObjects(ctx, b.Bucket, minio.ListObjectsOptions{Prefix: path.Join(b.Prefix, "etcd-")}) {
		if o.Err != nil {
			return o.Err
		}
		objects = append(objects, o.Key)
	}
	for _, name := range expired(objects, b.tag(), now) {
		for _, suffix := range []string{recordSuffix, dataSuffix} {
			if err := b.client.RemoveObject(ctx, b.Bucket, name+suffix, minio.RemoveObjectOptions{}); err != nil {
				return err
			}
		}
	}
	return nil
}

// expired returns the backups to delete, without suffix. It follows Outlived in package phases/backup.
func expired(objects []string, tag string, now time.Time) []string {
	var out []string
	filled := map[string]bool{}
	for _, object := range slices.Backward(slices.Sorted(slices.Values(objects))) {
		taken, err := time.Parse(nameLayout, fmt.Sprintf("%.*s", len(nameLayout), path.Base(object)))
		if err != nil || !strings.HasSuffix(object, tag+recordSuffix) {
			continue
		}
		if len(filled) == 1 && now.Sub(taken) >= fourWeeks { // The clock may have jumped.
			return nil
		}
		slot := slotOf(taken, now)
		if filled[slot] {
			out = append(out, strings.TrimSuffix(object, recordSuffix))
		}
		filled[slot] = true
	}
	return out
}

// slotOf names the period of which only the newest backup is kept.
func slotOf(taken, now time.Time) string {
	switch age := now.Sub(taken); {
	case age < time.Hour:
		return taken.Format(time.RFC3339)
	case age < day:
		return taken.Format("2006-01-02T15")
	case age < 7*day:
		return taken.Format(time.DateOnly)
	case age < fourWeeks:
		year, week := taken.ISOWeek()
		return fmt.Sprintf("%d-W%d", year, week)
	}
	return "older"
}
