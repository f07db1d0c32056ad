package kubeadm

import (
	"context"
	"fmt"
	"path"
	"strings"

	"clusterctl/components/adoption"
	"clusterctl/provision/host"
)

// CheckRunning fails if a component that ran on a host before the adoption has no process now. The settings of such a
// component are unknown, so CheckRunning first reads the host into the converted cluster again.
func (r Result) CheckRunning(ctx context.Context, converted *Cluster, h host.Host) error {
	was, now := r.read.machine(h.Name()), converted.machine(h.Name())
	if was == nil || now == nil || len(now.stoppedSince(was)) == 0 {
		return nil // Unplanned reports the hosts that were not read.
	}
	again, err := ReadHost(ctx, h)
	if err != nil {
		return err
	}
	if stopped := again.stoppedSince(was); len(stopped) > 0 {
		return fmt.Errorf("not running: %s", strings.Join(stopped, ", "))
	}
	again.Files["configz"] = now.Files["configz"]
	now.Files = again.Files
	return nil
}

// stoppedSince returns the components that an earlier reading of the host has and this one lacks.
func (m *Machine) stoppedSince(was *Machine) (out []string) {
	for _, name := range append(adoption.StaticPods(), "kubelet", "containerd") {
		if was.hasComponent(name) && !m.hasComponent(name) {
			out = append(out, name)
		}
	}
	return out
}

// hasComponent reports whether a component has a static pod or a process. A process that exits has an empty command line,
// and a process that starts has systemd's.
func (m *Machine) hasComponent(name string) bool {
	command := m.commandLine(name + "-command")
	if name == "kubelet" {
		command = m.commandLine(name)
	}
	return len(m.pod(name).flags) > 0 || len(command) > 0 && path.Base(command[0]) == name
}
