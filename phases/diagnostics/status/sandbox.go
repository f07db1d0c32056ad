package status

import (
	"context"
	"time"

	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/timescale"
)

// SandboxCode is the code of a node that cannot start pods.
const SandboxCode = "pod-sandbox"

const sandboxTimeout = 25 * time.Second

// testSandboxes starts and removes a pod sandbox on each node, because a node stays Ready while its runtime cannot start pods.
func testSandboxes(ctx context.Context, e *engine.Env, nodes []string, parallel int) outcome {
	out := findStuckPods(ctx, e)
	if len(out.problems) > 0 {
		return out
	}
	errs := make([]error, len(nodes))
	err := fanout.Each(ctx, parallel, nodes, func(i int, name string) error {
		errs[i] = StartsPods(ctx, e, name)
		return nil
	})
	if err != nil {
		return failedWith(faultf("", "cannot check whether pods start: %v", err))
	}
	for i, err := range errs {
		if err != nil {
			out.problems = append(out.problems, sandboxProblem(e, nodes[i], err.Error(), "containerd.service"))
		}
	}
	return out
}

func sandboxProblem(e *engine.Env, node, reported, unit string) finding.Finding {
	f := onHost(faultf(node, "new pods cannot start: %s", reported))
	f.Reported, f.Layer, f.Code, f.Remedy = reported, finding.Node, SandboxCode, journal(e.Cluster.Spec.Path, node, unit)
	return f
}

// StartsPods starts and removes a pod sandbox on a node.
func StartsPods(ctx context.Context, e *engine.Env, name string) error {
	handle, err := e.Hosts.Get(name)
	if err != nil {
		return err
	}
	for range 2 { // One failure may be a restart of the runtime.
		ctx, cancel := timescale.WithTimeout(ctx, sandboxTimeout)
		err = gate.StartsSandbox(ctx, e, handle)
		if cancel(); err == nil {
			break
		}
	}
	return err
}
