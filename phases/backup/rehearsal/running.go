package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"clusterctl/phases/backup/replica"
	"clusterctl/phases/model/access"
	"clusterctl/provision/host"
	"clusterctl/provision/spec"
)

// Running is the configuration of the running control plane. The spec may already have arguments that only the target
// accepts, or lack those that enable an API which the target removes.
type Running struct {
	Host, Version string
	Emulated      string
	Args          replica.Args
}

// commandLineScript prints the arguments of the unit $1, or nothing if it is stopped.
const commandLineScript = `pid=$(systemctl show --property=MainPID --value "$1") && { [ "$pid" = 0 ] || cat "/proc/$pid/cmdline"; }`

// ReadRunning asks a control-plane host. During an unfinished upgrade, it prefers one that is not upgraded yet.
func ReadRunning(ctx context.Context, e *access.Clients) (Running, error) {
	out := Running{Args: replica.Args{}}
	for _, plane := range e.Cluster.Planes() {
		if v := e.Cluster.Running[plane.Name][spec.APIServer]; v != "" && (out.Host == "" || v != e.Cluster.Release.Kubernetes) {
			out.Host, out.Version = plane.Name, v
		}
	}
	if out.Host == "" {
		return out, errors.New("cannot rehearse the upgrade: no reachable host runs an API server")
	}
	h, err := e.Hosts.Get(out.Host)
	if err != nil {
		return out, err
	}
	for _, component := range []string{spec.APIServer, spec.ControllerManager} {
		result, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", commandLineScript, "arguments", component}, Root: true})
		if err != nil {
			return out, fmt.Errorf("cannot read the arguments of %s: %w", component, err)
		}
		args := replica.ParseArgs(strings.Split(string(result.Stdout), "\x00"))
		if component == spec.APIServer {
			out.Emulated = args["emulated-version"]
		}
		maps.DeleteFunc(args, func(name, _ string) bool { return spec.OwnsArg(component, name) })
		out.Args[component] = args
	}
	return out, nil
}
