package autoscaler

import (
	"clusterctl/components"
	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

const powerOffUnit = "clusterctl-power-off"

// PowerOff shuts a host down when the autoscaler annotates its Node. The autoscaler cannot log in to a host.
type PowerOff struct{}

// NeedsPowerOff reports whether a host has a command to start it, but none to stop it.
func NeedsPowerOff(s *spec.Cluster, host string) bool {
	h, _ := s.Autoscaled(host)
	return len(h.Power.Start) > 0 && len(h.Power.Stop) == 0
}

// Name is that of the autoscaler, with which the unit is applied.
func (PowerOff) Name() string { return scaling.Name }

// Resources returns the unit.
func (PowerOff) Resources(n components.Node) ([]resource.Resource, error) {
	return components.Service{
		Name: powerOffUnit, Description: "Shutdown at the request of the autoscaler", Type: "exec", After: []string{"kubelet.service"},
		Args: []string{"/bin/sh", "-c", `until "$@"; do sleep 2; done; systemctl poweroff`, powerOffUnit,
			components.LinkDir + "/kubectl", "--kubeconfig=" + components.KubernetesDir + "/kubelet.conf", "--cache-dir=/run/" + powerOffUnit,
			"wait", "node/" + n.Host.Name, "--for=jsonpath={.metadata.annotations." + scaling.PowerOffAnnotation + "}=true", "--timeout=1m"},
	}.On(n).Resources(n.Host.Name)
}

// PowerOffAbsent returns what must be gone from a host that does not shut itself down.
func PowerOffAbsent(host string) []resource.Resource { return absent(host, powerOffUnit) }
