package spec

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kubeletv1 "k8s.io/kubelet/config/v1beta1"
	"k8s.io/utils/ptr"

	"clusterctl/provision/remedy"
)

// DefaultShutdownGracePeriod is how long a node of a new cluster delays its shutdown to terminate pods.
const DefaultShutdownGracePeriod = 30 * time.Second

// checkKubeletValues rejects common values with which the kubelet does not start. Upstream's validation is internal to
// k8s.io/kubernetes (pkg/kubelet/apis/config/validation).
func (v *validator) checkKubeletValues(path *field.Path, layers KubeletLayers, c kubeletv1.KubeletConfiguration) {
	if most := v.c.PodAddresses(); int(c.MaxPods) > most {
		v.add(path.Child("maxPods"), fmt.Sprintf("is %d, but each node's /%d pod CIDR has addresses for only %d pods", c.MaxPods, v.c.Spec.Network.NodeMask, most),
			remedy.Do("lower this value, or create the cluster with a larger pod CIDR per node (a lower spec.network.nodeMask)"))
	}
	grace, critical := c.ShutdownGracePeriod.Duration, c.ShutdownGracePeriodCriticalPods.Duration
	high, low := ptr.Deref(c.ImageGCHighThresholdPercent, 85), ptr.Deref(c.ImageGCLowThresholdPercent, 80)
	for _, rule := range []struct {
		broken         bool
		field, message string
	}{
		{c.MaxPods < 0, "maxPods", "must not be negative"},
		{c.PodsPerCore < 0, "podsPerCore", "must not be negative"},
		{high > 100, "imageGCHighThresholdPercent", "must be at most 100"},
		{low < 0 || low >= high, "imageGCLowThresholdPercent", fmt.Sprintf("must be at least 0 and less than imageGCHighThresholdPercent (%d), got %d", high, low)},
		{grace != 0 && grace < time.Second, "shutdownGracePeriod", "must be 0s or at least 1s"},
		{critical != 0 && critical < time.Second, "shutdownGracePeriodCriticalPods", "must be 0s or at least 1s"},
		{critical > max(grace, 0), "shutdownGracePeriodCriticalPods", "requires shutdownGracePeriod to be set to the same or a longer duration"},
		{grace > 0 && len(c.ShutdownGracePeriodByPodPriority) > 0, "shutdownGracePeriodByPodPriority", "cannot be set when shutdownGracePeriod is longer than 0s"},
		{ptr.Deref(c.SerializeImagePulls, false) && ptr.Deref(c.MaxParallelImagePulls, 1) > 1, "maxParallelImagePulls", "must be 1 when serializeImagePulls is true"},
		{ptr.Deref(c.ContainerLogMaxFiles, 2) < 2, "containerLogMaxFiles", "must be at least 2"},
		{c.ContainerLogMaxSize != "" && !isQuantity(c.ContainerLogMaxSize), "containerLogMaxSize", "must be a quantity such as 10Mi"},
		{layers.Sets("kind") && c.Kind != "KubeletConfiguration", "kind", "must be KubeletConfiguration"},
		{layers.Sets("apiVersion") && c.APIVersion != kubeletv1.SchemeGroupVersion.String(), "apiVersion", "must be " + kubeletv1.SchemeGroupVersion.String()},
	} {
		if rule.broken {
			v.add(path.Child(rule.field), rule.message, nil)
		}
	}
	v.checkChoice(path.Child("cpuManagerPolicy"), c.CPUManagerPolicy, "none", "static")
	v.checkChoice(path.Child("memoryManagerPolicy"), c.MemoryManagerPolicy, "None", "Static")
	v.checkChoice(path.Child("topologyManagerPolicy"), c.TopologyManagerPolicy, "none", "best-effort", "restricted", "single-numa-node")
	v.checkChoice(path.Child("topologyManagerScope"), c.TopologyManagerScope, "container", "pod")
	v.checkChoice(path.Child("memorySwap", "swapBehavior"), c.MemorySwap.SwapBehavior, "NoSwap", "LimitedSwap")
	v.checkReserved(path.Child("kubeReserved"), c.KubeReserved)
	v.checkReserved(path.Child("systemReserved"), c.SystemReserved)
	v.checkThresholds(path.Child("evictionHard"), c.EvictionHard)
	v.checkThresholds(path.Child("evictionSoft"), c.EvictionSoft)
	v.checkThresholds(path.Child("evictionMinimumReclaim"), c.EvictionMinimumReclaim)
	for _, signal := range slices.Sorted(maps.Keys(c.EvictionSoft)) {
		p, period := path.Child("evictionSoftGracePeriod").Key(signal), c.EvictionSoftGracePeriod[signal]
		if period == "" {
			v.add(p, "is required: each evictionSoft threshold needs a grace period, such as 1m", nil)
		} else if d, err := time.ParseDuration(period); err != nil || d < 0 {
			v.add(p, fmt.Sprintf("must be a non-negative duration such as 1m, got %q", period), nil)
		}
	}
}

func (v *validator) checkChoice(path *field.Path, value string, allowed ...string) {
	if value != "" && !slices.Contains(allowed, value) {
		v.add(path, fmt.Sprintf("must be one of %s, got %q", strings.Join(allowed, ", "), value), nil)
	}
}

func (v *validator) checkReserved(path *field.Path, reserved map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(reserved)) {
		// The kubelet reserves no other resource, not even huge pages (cmd/kubelet/app/server.go, parseResourceList).
		v.checkChoice(path.Key(name), name, "cpu", "memory", "ephemeral-storage", "pid")
		if !isQuantity(reserved[name]) {
			v.add(path.Key(name), fmt.Sprintf("must be a quantity, got %q", reserved[name]), nil)
		}
	}
}

func (v *validator) checkThresholds(path *field.Path, thresholds map[string]string) {
	for _, signal := range slices.Sorted(maps.Keys(thresholds)) {
		v.checkChoice(path.Key(signal), signal, "memory.available", "allocatableMemory.available", "nodefs.available", "nodefs.inodesFree",
			"imagefs.available", "imagefs.inodesFree", "containerfs.available", "containerfs.inodesFree", "pid.available")
		if value := thresholds[signal]; !isQuantity(value) && !isPercentage(value) {
			v.add(path.Key(signal), fmt.Sprintf("must be a quantity or a percentage, got %q", value), nil)
		}
	}
}

func isQuantity(text string) bool {
	q, err := resource.ParseQuantity(text)
	return err == nil && q.Sign() >= 0
}

func isPercentage(text string) bool {
	number, ok := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(number, 64)
	return ok && err == nil && percent >= 0 && percent <= 100
}

// warnAboutKubeletArgs warns about flags whose kubeletConfig equivalent would be rejected or completed.
func (v *validator) warnAboutKubeletArgs(path *field.Path, args map[string]string) {
	warn := func(flag, message string, suggestion remedy.Steps) {
		v.warn(path.Key(flag), message, suggestion)
		v.c.Warnings[len(v.c.Warnings)-1].Check = "kubelet-args"
	}
	if pods, err := strconv.Atoi(args["max-pods"]); err == nil && pods > v.c.PodAddresses() {
		warn("max-pods", fmt.Sprintf("is %d, but a node's pod CIDR has addresses for only %d pods", pods, v.c.PodAddresses()),
			remedy.Do("lower max-pods so that every pod can get an address"))
	}
	if hard := args["eviction-hard"]; hard != "" && (!strings.Contains(hard, "memory.available") || !strings.Contains(hard, "nodefs.available")) {
		warn("eviction-hard", "should set both memory.available and nodefs.available, because the kubelet disables omitted thresholds",
			remedy.Do("add the missing thresholds to eviction-hard"))
	}
}
