package tenant

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// Connected returns nil if the members of each pair can communicate. It makes each member the leader in turn.
//
// Readiness shows only that a member reaches the leader. After a network partition, the connection between two
// followers can stay in TCP backoff for minutes, and the tenant then loses its quorum together with its leader.
func (c *Client) Connected(ctx context.Context) error {
	for member := range Replicas {
		if err := c.elect(ctx, member); err != nil {
			return fmt.Errorf("cannot make tenant-%d the leader: %w", member, err)
		}
		if _, err := c.Lost(ctx); err != nil { // A linearizable read needs a response from the leader.
			return fmt.Errorf("tenant-%d is the leader: %w", member, err)
		}
	}
	return nil
}

func (c *Client) elect(ctx context.Context, member int) error {
	var statuses []response
	for i := range Replicas {
		status, err := c.call(ctx, readTimeout, memberPort(i), "maintenance/status", request{})
		if err != nil {
			return err
		}
		statuses = append(statuses, status)
	}
	leader := slices.IndexFunc(statuses, func(s response) bool { return s.Leader == s.Header.MemberID })
	if leader < 0 {
		return errors.New("there is no leader")
	}
	_, err := c.call(ctx, readTimeout, memberPort(leader), "maintenance/transfer-leadership", request{TargetID: statuses[member].Header.MemberID})
	return err
}
