package components

import (
	"cmp"
	"io/fs"
	"slices"
	"time"
)

const (
	defaultStartTimeout = 90 * time.Second
	defaultStopTimeout  = 30 * time.Second
	// hungAfter is when systemd gives up on a start. Killing a slow start discards its work, so the limit is generous.
	// It is finite because the host's boot waits for the start.
	hungAfter = 15 * time.Minute
)

// On returns the service with the time limits and the file mode of a node's cluster.
func (s Service) On(n Node) Service {
	settings := n.Spec.Spec.Host
	s.StartTimeout = settings.Scaled(cmp.Or(s.StartTimeout, defaultStartTimeout))
	s.StopTimeout = settings.Scaled(cmp.Or(s.StopTimeout, defaultStopTimeout))
	s.mode = unitMode(s.Name)
	s.wait, s.StartTimeout = s.StartTimeout, settings.Scaled(hungAfter)
	return s
}

// On returns the timer with the file mode and the proxy exceptions of a node's cluster. Its service keeps the host's proxy.
func (t Timer) On(n Node) Timer {
	t.mode = unitMode(t.Name)
	if len(n.Spec.Spec.Host.NoProxy) > 0 {
		t.environment = n.WebEnvironment()
	}
	return t
}

// unitMode is 0644, because systemd warns about stricter modes, except for the units that the CIS benchmark covers.
func unitMode(name string) fs.FileMode {
	audited := []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet"}
	if slices.Contains(audited, name) {
		return 0o600
	}
	return 0o644
}
