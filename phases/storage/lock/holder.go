package lock

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
)

//go:embed owner.sh
var ownerScript string

// Owner is who holds the lock on a host.
type Owner struct {
	Host     string
	Process  int // that holds it, on the host
	Holder   state.Holder
	Progress []byte // see Options; may be empty or incomplete
}

// OwnerOn tells who holds the lock on a host; false when nobody does. It changes nothing.
func OwnerOn(ctx context.Context, h host.Host, o Options) (Owner, bool, error) {
	res, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", ownerScript, "clusterctl-owner", o.withDefaults(1).File}, Root: true})
	if err != nil {
		return Owner{}, false, err
	}
	process, who, found := strings.Cut(string(res.Stdout), "\n")
	if !found {
		return Owner{}, false, nil
	}
	who, progress, _ := strings.Cut(who, "\n")
	out := Owner{Host: h.Name(), Progress: []byte(progress)}
	if out.Process, err = strconv.Atoi(process); err == nil {
		err = json.Unmarshal([]byte(who), &out.Holder)
	}
	if err != nil {
		return Owner{}, false, fmt.Errorf("%s: cannot read the lock holder: %w", h.Name(), err)
	}
	return out, true, nil
}

// Break releases the lock of an owner that OwnerOn gave: its run stops before its next change.
// One that has let go meanwhile is left alone.
func Break(ctx context.Context, h host.Host, owner Owner, o Options) error {
	args := []string{"sh", "-c", ownerScript, "clusterctl-owner", o.withDefaults(1).File, strconv.Itoa(owner.Process)}
	if _, err := h.Run(ctx, host.Cmd{Args: args, Root: true}); err != nil {
		return fmt.Errorf("release the lock: %w", err)
	}
	return nil
}

// RequestPause asks the run of an owner to start no further host. The run learns of it when it renews its lock.
// note is one line for Options.Pause.
func RequestPause(ctx context.Context, h host.Host, owner Owner, note string, o Options) error {
	_, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", ownerScript, "clusterctl-owner", o.withDefaults(1).File, "pause " + strconv.Itoa(owner.Process), note}, Root: true})
	return err
}
