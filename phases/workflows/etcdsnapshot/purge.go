package etcdsnapshot

import (
	"context"
	"errors"
	"fmt"

	"clusterctl/phases/backup"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/remedy"
)

// Purge deletes the backups that revoked keys open. It first tests a newer backup, shows the old ones, and asks.
func Purge(ctx context.Context, s session.Session, show func(old []backup.Kept, tested backup.Kept) error) error {
	if _, err := s.Keys(); err != nil {
		return err
	}
	old, successor, err := s.Backups().Revoked()
	if err != nil || len(old) == 0 {
		return err
	}
	if _, err := Verify(ctx, s, Source{From: successor.Path}); err != nil {
		return remedy.With(fmt.Errorf("no backup was deleted, because the restore test of %s failed: %w", successor.Path, err),
			remedy.Do("take a new backup").Run("clusterctl", "etcd", "backup", s.Spec.Path))
	}
	if err := show(old, successor); err != nil {
		return err
	}
	if err := s.Operator.ConfirmName(ctx, "Delete these backups? Their data can then no longer be restored.", s.Name()); err != nil {
		return err
	}
	return errors.Join(s.Backups().Delete(old), s.RecordAction(nil))
}
