package session

import (
	"context"
	"errors"
	"time"

	"clusterctl/phases/clients/health"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

const (
	// tunnelTimeout is how long a run waits for the proxy commands of the control plane to work again.
	tunnelTimeout = 2 * time.Minute
	// dropEffect is how soon after a drop any failure is attributed to it. API and etcd clients hide the cause.
	dropEffect  = 10 * time.Second
	mostResumes = 10
)

func tunneled(h inventory.Host) bool {
	return h.SSH.Proxy != nil || h.SSH.Bastion != nil && h.SSH.Bastion.Proxy != nil
}

// ResumesAfter reports whether to repeat work, because a proxy command has ended its connection since the work began.
// resumed counts the earlier repetitions.
func (s Session) ResumesAfter(ctx context.Context, resumed int, began time.Time, err error, screen *Screen) bool {
	if err == nil || ctx.Err() != nil || s.LastDrop == nil || s.LastDrop().Before(began) || resumed == mostResumes {
		return false
	}
	if errors.As(err, new(*health.Error)) || !host.IsTransport(err) && time.Since(s.LastDrop()) > dropEffect { // A gate retries by itself.
		return false
	}
	screen.Warn("", "resuming, because a proxy command has ended its connection", err)
	return true
}
