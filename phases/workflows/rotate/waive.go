package rotate

import (
	"context"
	"fmt"
	"strings"

	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
)

// Waive ends the warning about removed recipients without a revocation, and returns them. The history records who waived it.
func Waive(ctx context.Context, s session.Session) ([]string, error) {
	if _, err := s.Keys(); err != nil {
		return nil, err
	}
	id, _, err := s.State.Identity()
	if err != nil || len(id.Departed) == 0 {
		return nil, err
	}
	departed := id.DepartedRecipients()
	question := fmt.Sprintf("These removed recipients keep full control of cluster %q: %s. Waive the revocation?", s.Name(), strings.Join(state.Abbreviated(departed), ", "))
	if err := s.Operator.Confirm(ctx, question); err != nil {
		return nil, err
	}
	return departed, s.WithLocks(ctx, session.LockRequest{}, func(context.Context, *session.Locked) error {
		if err := s.RecordAction(nil); err != nil {
			return err
		}
		id.Departed = nil
		return s.State.SaveIdentity(id)
	})
}
