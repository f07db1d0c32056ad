package observe

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"clusterctl/provision/host"
)

// ClockOffset returns a host's clock minus this machine's, and by how much that value may be wrong. It needs no root access.
func ClockOffset(ctx context.Context, h host.Host) (offset, uncertainty time.Duration, err error) {
	before := time.Now()
	out, err := h.Run(ctx, host.Cmd{Args: []string{"date", "+%s"}})
	if err != nil {
		return 0, 0, err
	}
	half := time.Since(before) / 2
	seconds, err := strconv.ParseInt(strings.TrimSpace(string(out.Stdout)), 10, 64)
	if err != nil || seconds < 0 || seconds > maxClock {
		return 0, 0, fmt.Errorf("%s: date printed no valid time", h.Name())
	}
	return time.Unix(seconds, 0).Sub(before.Add(half)), half + time.Second, nil
}
