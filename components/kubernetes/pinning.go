package kubernetes

import (
	_ "embed"
	"slices"
	"strings"

	"clusterctl/provision/inventory"
)

// forgetPins sets the kubelet's record of pinned processors and memory aside where it was made with other settings:
// the kubelet refuses to start with it (kubernetes, pkg/kubelet/cm/cpumanager/state). It runs before each start, so
// that a way back does the same.
//
//go:embed pinning.sh
var forgetPins string

// resized does the same with a record of other processors or other memory than the machine has (pkg/kubelet/cm/cpumanager
// and memorymanager, validateState). Where nobody wrote down what a record was made for, it stays: running pods are in it.
//
//go:embed resized.sh
var resized string

// pinningFlags are the kubelet's arguments that its record depends on, where it pins at all.
var pinningFlags = []string{
	"cpu-manager-policy", "cpu-manager-policy-options", "kube-reserved", "memory-manager-policy", "reserved-cpus", "reserved-memory",
	"system-reserved", "topology-manager-policy", "topology-manager-policy-options",
}

// Pinning returns the arguments by which a kubelet gives pods processors and memory of their own, on one line; empty
// where it does not.
func Pinning(args []string) string {
	var out []string
	pins := false
	for _, arg := range args {
		name, value, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		if !slices.Contains(pinningFlags, name) {
			continue
		}
		out = append(out, name+"="+value)
		pins = pins || (name == "cpu-manager-policy" || name == "memory-manager-policy") && !strings.EqualFold(value, "none") && value != ""
	}
	if !pins {
		return ""
	}
	return strings.Join(out, " ")
}

// beforeKubelet returns the commands that run before a kubelet with these arguments starts. One that does not pin is not
// restarted for what others need.
func beforeKubelet(args []string, dir string) [][]string {
	settings := Pinning(args)
	inDir := strings.NewReplacer(inventory.DefaultKubeletDir, dir) // A parameter would change the unit, and restart every kubelet.
	out := [][]string{{"/bin/sh", "-c", inDir.Replace(forgetPins), "sh", settings}}
	if settings != "" {
		out = append(out, []string{"/bin/sh", "-c", inDir.Replace(resized)})
	}
	return out
}
