package spec

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Accelerator is the GPUs of a host. clusterctl does not install their driver.
type Accelerator struct {
	// GPU model, such as nvidia-tesla-t4 or nvidia-l4.
	Type string `json:"type"`
	// Number of GPUs.
	Count int `json:"count" jsonschema:"minimum=1,maximum=16"`
}

// gpuOptions holds the GPU counts that a machine type allows, by model. It is empty for an accelerated machine type that
// this release does not know, which accepts anything.
type gpuOptions map[string][]int

var (
	awsAccelerated = regexp.MustCompile(`^(g|gr|p|dl|inf|trn)\d`)
	gcpAccelerated = regexp.MustCompile(`^[ag][2-9]`) // g1-small has no GPU
	gcpGPUCount    = regexp.MustCompile(`^(a[23]-\w+)-(\d+)g\b`)
)

// awsGPUs returns the GPUs of an instance type, and whether it has any.
func awsGPUs(instanceType string) (gpuOptions, bool) {
	family, size, _ := strings.Cut(instanceType, ".")
	if model, ok := map[string]string{"g4dn": "nvidia-tesla-t4", "g5": "nvidia-a10g", "g6": "nvidia-l4", "g6e": "nvidia-l40s"}[family]; ok {
		return gpuOptions{model: {cmp.Or(map[string]int{"12xlarge": 4, "24xlarge": 4, "48xlarge": 8, "metal": 8}[size], 1)}}, true
	}
	return nil, awsAccelerated.MatchString(family)
}

// gcpGPUs returns the GPUs that a machine type has or can attach, and whether there are any.
func gcpGPUs(machineType string) (gpuOptions, bool) {
	switch parts := append(strings.Split(machineType, "-"), "", ""); parts[0] {
	case "n1", "custom":
		return gpuOptions{"nvidia-tesla-t4": {1, 2, 4}, "nvidia-tesla-p4": {1, 2, 4}, "nvidia-tesla-p100": {1, 2, 4}, "nvidia-tesla-v100": {1, 2, 4, 8}}, true
	case "g2":
		return gpuOptions{"nvidia-l4": {cmp.Or(map[string]int{"24": 2, "48": 4, "96": 8}[parts[2]], 1)}}, true
	}
	models := map[string]string{"a2-highgpu": "nvidia-tesla-a100", "a2-megagpu": "nvidia-tesla-a100", "a2-ultragpu": "nvidia-a100-80gb", "a3-highgpu": "nvidia-h100-80gb"}
	if m := gcpGPUCount.FindStringSubmatch(machineType); m != nil && models[m[1]] != "" {
		count, _ := strconv.Atoi(m[2]) // The pattern admits only digits.
		return gpuOptions{models[m[1]]: {count}}, true
	}
	return nil, gcpAccelerated.MatchString(machineType)
}

// CanLiveMigrate reports whether Compute Engine can move a running machine of this type during host maintenance.
func (m GCPMachine) CanLiveMigrate() bool {
	series, _, _ := strings.Cut(m.MachineType, "-")
	return !gcpAccelerated.MatchString(series) && series != "h3" && series != "h4d" && !strings.HasSuffix(m.MachineType, "-metal")
}

func (v *validator) checkAccelerators(list *field.Path, accelerators []Accelerator, machineType string, lookUp func(string) (gpuOptions, bool)) {
	if len(accelerators) == 0 {
		return
	}
	a, path := accelerators[0], list.Index(0)
	options, accelerated := lookUp(machineType)
	switch counts := options[strings.TrimSuffix(a.Type, "-vws")]; { // The suffix adds a workstation license.
	case len(accelerators) > 1:
		v.add(list.Index(1), "a host can have only one GPU model", nil)
	case !accelerated:
		v.add(path, fmt.Sprintf("machine type %s cannot have GPUs", machineType), remedy.Do("choose an accelerated type, such as g6.xlarge on AWS or g2-standard-4 on GCP"))
	case len(options) == 0:
		v.checkCloudID(path.Child("type"), a.Type, `[a-z][-a-z0-9]*`, "a GPU model such as nvidia-l4")
	case counts == nil:
		v.add(path.Child("type"), fmt.Sprintf("must be %s for machine type %s, got %q", strings.Join(slices.Sorted(maps.Keys(options)), " or "), machineType, a.Type), nil)
	case !slices.Contains(counts, a.Count):
		allowed := strings.ReplaceAll(strings.Trim(fmt.Sprint(counts), "[]"), " ", " or ")
		v.add(path.Child("count"), fmt.Sprintf("must be %s for machine type %s, got %d", allowed, machineType, a.Count), nil)
	}
}
