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

// readSandboxes starts and removes a pod sandbox on each Ready node, because a node stays Ready while its runtime cannot
// start pods. It is skipped if another problem is known, which would be the cause. An open adoption keeps its own runtime.
func (s *Status) readSandboxes(ctx context.Context, e *engine.Env, parallel int, note func(finding.Finding)) {
	if len(s.Problems) > 0 || s.Adoption != nil {
		return
	}
	if s.readStuckPods(ctx, e, note) {
		return
	}
	err := fanout.Each(ctx, parallel, s.Hosts, func(_ int, h Host) error {
		if h.Node != NodeReady {
			return nil
		}
		err := StartsPods(ctx, e, h.Name)
		if err == nil {
			return nil
		}
		f := onHost(faultf(h.Name, "new pods cannot start: %v", err))
		f.Reported = err.Error()
		f.Layer, f.Code, f.Remedy = finding.Node, SandboxCode, journal(e.Cluster.Spec.Path, h.Name, "containerd.service")
		note(f)
		return nil
	})
	if err != nil {
		note(faultf("", "cannot check whether pods start: %v", err))
	}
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
