package kubernetes

import (
	"fmt"
	"math"
	"strings"
	"time"

	kubeletv1 "k8s.io/kubelet/config/v1beta1"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// logindPath sorts after the drop-in of unattended-upgrades, which would limit the delay to 30 seconds.
const logindPath = "/etc/systemd/logind.conf.d/zz-clusterctl.conf"

// defaultShutdown enables graceful node shutdown, and reserves the last third of the period for critical pods.
func defaultShutdown(n components.Node, layers spec.KubeletLayers, c *kubeletv1.KubeletConfiguration) {
	const gate = "GracefulNodeShutdown"
	enabled, set := c.FeatureGates[gate]
	flag := n.Spec.Spec.Kubernetes.KubeletArgs["feature-gates"]
	if set && !enabled || strings.Contains(flag, gate+"=false") || strings.Contains(flag, "AllBeta=false") || len(c.ShutdownGracePeriodByPodPriority) > 0 {
		return
	}
	if !layers.Sets("shutdownGracePeriod") {
		c.ShutdownGracePeriod.Duration = spec.DefaultShutdownGracePeriod
	}
	if !layers.Sets("shutdownGracePeriodCriticalPods") {
		c.ShutdownGracePeriodCriticalPods.Duration = (c.ShutdownGracePeriod.Duration / 3).Truncate(time.Second)
	}
}

// shutdownFiles lets the kubelet delay a shutdown for the whole grace period. The kubelet reloads logind when it starts.
func shutdownFiles(host string, c kubeletv1.KubeletConfiguration) []resource.Resource {
	seconds := int64(math.Ceil(c.ShutdownGracePeriod.Seconds()))
	for _, p := range c.ShutdownGracePeriodByPodPriority {
		seconds += p.ShutdownGracePeriodSeconds
	}
	if seconds == 0 {
		return nil
	}
	return []resource.Resource{components.Public(host, logindPath, fmt.Appendf(nil, "[Login]\nInhibitDelayMaxSec=%d\n", seconds))}
}
