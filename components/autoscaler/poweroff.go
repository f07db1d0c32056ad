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

// Resources returns a timer that renews the watch of the Node.
func (PowerOff) Resources(n components.Node) ([]resource.Resource, error) {
	watch := components.CommandLine([]string{
		components.LinkDir + "/kubectl", "--kubeconfig=" + components.KubernetesDir + "/kubelet.conf", "--cache-dir=/run/" + powerOffUnit,
		"wait", "node/" + n.Host.Name, "--for=jsonpath={.metadata.annotations." + scaling.PowerOffAnnotation + "}=true", "--timeout=1m",
	})
	return components.Timer{
		Name: powerOffUnit, Description: "Shutdown at the request of the autoscaler", After: "kubelet.service",
		Command: "systemctl poweroff\nLogLevelMax=notice\nExecCondition=" + watch, When: "OnCalendar=*:*:0/5\nAccuracySec=1s",
	}.On(n).Resources(n.Host.Name), nil
}

// PowerOffAbsent returns what must be gone from a host that does not shut itself down.
func PowerOffAbsent(host string) []resource.Resource {
	return append(absent(host, powerOffUnit+".timer"), absent(host, powerOffUnit+".service")...)
}
