package cloud

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// awaitFirstBoot waits until a host has installed the spec's packages and run its user data.
func awaitFirstBoot(ctx context.Context, k known, name string, h host.Host, to event.Sink) error {
	if !k.cluster.Seen.Boot[name].Customized() {
		return nil
	}
	dir, status := layout.FirstBootDir(k.cluster.Seen.Nonces[name]), ""
	err := until(ctx, name, "has finished installing packages and running userData", to, func(ctx context.Context) error {
		result, err := h.Run(ctx, host.Cmd{Args: []string{"cat", dir + "/status"}, Root: true})
		status = strings.TrimSpace(string(result.Stdout))
		if isExit(err) && strings.Contains(err.Error(), "No such file") {
			return errors.New("the host has not reported a result yet")
		}
		return err
	})
	if err != nil || status == "0" {
		return err
	}
	step := "package installation or userData"
	if len(k.dataDisks(name)) > 0 {
		step = "mounting the data disks, " + step
	}
	// The log is not shown: user data can print secrets.
	return remedy.With(fmt.Errorf("%s: %s failed with exit code %s", name, step, status),
		remedy.Do("read %s/log on the host", dir).Then("to retry after you fix the cause, run %s/run as root", dir).Then("if the spec is wrong, correct it and replace the host"))
}

// growEtcdDisk extends the mounted file system to the size of its disk. It does nothing if the sizes match.
func growEtcdDisk(ctx context.Context, name string, h host.Host) error {
	const script = `[ ! -e "$1" ] || resize2fs "$1"`
	if _, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", script, "sh", "/dev/disk/by-label/etcd"}, Root: true}); err != nil {
		if exit, ok := errors.AsType[*host.ExitError](err); ok && exit.Said() != "" {
			return fmt.Errorf("cannot grow the etcd file system on %s: %s", name, exit.Said())
		}
		return fmt.Errorf("cannot grow the etcd file system on %s: %w", name, err)
	}
	return nil
}
