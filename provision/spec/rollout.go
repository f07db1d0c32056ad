package spec

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/labels"
	apischema "k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// RolloutCheck is a condition that must hold before each node is drained, restarted or rebooted. Set objects and expression, or command.
type RolloutCheck struct {
	// Name of the check, for messages and for --skip-check.
	Name string `json:"name"`
	// The objects that the expression is evaluated for. At least one must exist.
	Objects *ObjectSelection `json:"objects,omitempty"`
	// CEL expression that must be true for every selected object, which is in the variable object.
	Expression string `json:"expression,omitempty" sensitive:"text"`
	// Command and arguments. The check holds when the command exits with 0 within 30 seconds. It runs like a hook.
	Command []string `json:"command,omitempty" sensitive:"text"`
	// How long to wait for the check to hold. Default 10m.
	Timeout string `json:"timeout,omitempty" jsonschema:"default=10m"`
}

// ObjectSelection selects Kubernetes objects of one kind.
type ObjectSelection struct {
	// Group and version, such as apps/v1.
	APIVersion string `json:"apiVersion"`
	// Kind, such as StatefulSet.
	Kind string `json:"kind"`
	// Namespace. Default: all namespaces. Must not be empty if set.
	Namespace string `json:"namespace,omitempty" omitted:"select all namespaces"`
	// Object name. Default: all names. Must not be empty if set.
	Name string `json:"name,omitempty" omitted:"select all names"`
	// Label selector, as for kubectl get --selector. Must not be empty if set.
	Selector string `json:"selector,omitempty" omitted:"select objects with any labels"`
}

// PodWait selects pods that a drain waits for, such as those of a backup Job. Set namespace, selector or both.
type PodWait struct {
	// Namespace. Default: all namespaces. Must not be empty if set.
	Namespace string `json:"namespace,omitempty" omitted:"select all namespaces"`
	// Label selector, as for kubectl get --selector. Default: all pods of the namespace. Must not be empty if set.
	Selector string `json:"selector,omitempty" omitted:"select all pods of the namespace"`
	// How long to wait on each node. At the limit, the drain continues and evicts the pods. Default 10m.
	Timeout string `json:"timeout,omitempty" jsonschema:"default=10m"`
}

// Hooks are commands that run for each node that is drained. A failed hook stops the run.
type Hooks struct {
	// Runs before the node is cordoned.
	BeforeDrain *Hook `json:"beforeDrain,omitempty"`
	// Runs after the node is uncordoned, before the wait for its workloads.
	AfterUncordon *Hook `json:"afterUncordon,omitempty"`
}

// Hook is a command that runs on your machine, in the directory of the spec. Its environment has CLUSTERCTL_CLUSTER, CLUSTERCTL_NODE and KUBECONFIG.
type Hook struct {
	// Command and arguments. No shell is used.
	Command []string `json:"command" sensitive:"text"`
	// Time limit. Default 10m.
	Timeout string `json:"timeout,omitempty" jsonschema:"default=10m"`
}

// WorkloadsCheck is the name of the built-in wait for workloads, for --skip-check.
const WorkloadsCheck = "workloads"

const (
	defaultRolloutWait = 10 * time.Minute
	maxRolloutWait     = 7 * 24 * time.Hour
)

// rolloutWait parses a validated duration.
func rolloutWait(text string) time.Duration {
	d, _ := time.ParseDuration(cmp.Or(text, defaultRolloutWait.String()))
	return d
}

// WorkloadTimeout is how long the workloads of a node may take to recover. Zero turns the wait off.
func (c *Cluster) WorkloadTimeout() time.Duration {
	return rolloutWait(c.Spec.UpgradePolicy.WorkloadTimeout)
}

// MaxGracePeriod is the longest grace period that a drain gives a pod. Zero is no limit.
func (c *Cluster) MaxGracePeriod() time.Duration {
	d, _ := time.ParseDuration(c.Spec.UpgradePolicy.MaxGracePeriod) // It is valid or empty.
	return d
}

// Surges reports whether a drain starts replacement pods before it evicts.
func (c *Cluster) Surges() bool {
	return c.Spec.UpgradePolicy.Surge == nil || *c.Spec.UpgradePolicy.Surge
}

// Limit is how long the check may take to hold.
func (c RolloutCheck) Limit() time.Duration { return rolloutWait(c.Timeout) }

// Limit is how long the hook may run.
func (h Hook) Limit() time.Duration { return rolloutWait(h.Timeout) }

// Limit is how long the selected pods may take to finish.
func (w PodWait) Limit() time.Duration { return rolloutWait(w.Timeout) }

// Selects reports whether a pod with this namespace and these labels is selected.
func (w PodWait) Selects(namespace string, podLabels map[string]string) bool {
	selector, err := labels.Parse(w.Selector)
	return err == nil && (w.Namespace == "" || w.Namespace == namespace) && selector.Matches(labels.Set(podLabels))
}

// PoolLimits returns maxUnavailable of each pool that sets it.
func (c *Cluster) PoolLimits() map[string]intstr.IntOrString {
	out := map[string]intstr.IntOrString{}
	for _, p := range c.Spec.Workers {
		if p.MaxUnavailable != "" {
			out[p.Name] = intstr.Parse(p.MaxUnavailable)
		}
	}
	return out
}

func (v *validator) checkRollouts() {
	policy, path := v.c.Spec.UpgradePolicy, at("upgradePolicy")
	v.checkRolloutWait(path.Child("workloadTimeout"), policy.WorkloadTimeout, 0)
	v.checkRolloutWait(path.Child("maxGracePeriod"), policy.MaxGracePeriod, time.Second)
	for i, p := range v.c.Spec.Workers {
		if p.MaxUnavailable != "" && !maxUnavailable.MatchString(p.MaxUnavailable) {
			v.add(at("workers").Index(i).Child("maxUnavailable"), fmt.Sprintf("must be a positive number or percentage, such as 2 or 10%%, got %q", p.MaxUnavailable), nil)
		}
	}
	taken := map[string]bool{WorkloadsCheck: true}
	for i, c := range policy.Checks {
		here := path.Child("checks").Index(i)
		switch {
		case len(validation.IsDNS1123Label(c.Name)) > 0:
			v.add(here.Child("name"), fmt.Sprintf("must consist of lowercase letters, digits and hyphens, got %q", c.Name), nil)
		case taken[c.Name]:
			v.add(here.Child("name"), fmt.Sprintf("another check or the built-in wait is already named %q", c.Name), nil)
		}
		taken[c.Name] = true
		v.checkRolloutCheck(here, c)
	}
	for i, w := range policy.WaitForPods {
		v.checkPodWait(path.Child("waitForPods").Index(i), w)
	}
	v.checkHook(path.Child("hooks", "beforeDrain"), policy.Hooks.BeforeDrain)
	v.checkHook(path.Child("hooks", "afterUncordon"), policy.Hooks.AfterUncordon)
}

func (v *validator) checkRolloutCheck(path *field.Path, c RolloutCheck) {
	v.checkRolloutWait(path.Child("timeout"), c.Timeout, time.Second)
	switch {
	case len(c.Command) > 0 && (c.Objects != nil || c.Expression != ""):
		v.add(path.Child("command"), "cannot be used with objects or expression", nil)
	case len(c.Command) > 0:
		v.checkCommand(path.Child("command"), c.Command)
	case c.Objects == nil || strings.TrimSpace(c.Expression) == "":
		v.add(path, "needs objects and expression, or command", nil)
	default:
		path = path.Child("objects")
		if version, err := apischema.ParseGroupVersion(c.Objects.APIVersion); err != nil || version.Version == "" {
			v.add(path.Child("apiVersion"), fmt.Sprintf("must be an API version, such as v1 or apps/v1, got %q", c.Objects.APIVersion), nil)
		}
		if c.Objects.Kind == "" {
			v.add(path.Child("kind"), "is required", nil)
		}
		if _, err := labels.Parse(c.Objects.Selector); err != nil {
			v.add(path.Child("selector"), "invalid label selector: "+err.Error(), nil)
		}
	}
}

func (v *validator) checkPodWait(path *field.Path, w PodWait) {
	v.checkRolloutWait(path.Child("timeout"), w.Timeout, time.Second)
	if w.Namespace != "" && len(validation.IsDNS1123Label(w.Namespace)) > 0 {
		v.add(path.Child("namespace"), fmt.Sprintf("must be the name of a namespace, got %q", w.Namespace), nil)
	}
	if selector, err := labels.Parse(w.Selector); err != nil {
		v.add(path.Child("selector"), "invalid label selector: "+err.Error(), nil)
	} else if selector.Empty() && w.Namespace == "" {
		v.add(path, "needs namespace or selector", nil)
	}
}

func (v *validator) checkHook(path *field.Path, h *Hook) {
	if h != nil {
		v.checkCommand(path.Child("command"), h.Command)
		v.checkRolloutWait(path.Child("timeout"), h.Timeout, time.Second)
	}
}

var shellSyntax = regexp.MustCompile(`^(--?[-\w]+=)?(\$\{?\w+\}?$|~/)|^(&&|\|\|?|[<>]|2>&1)$`)

// checkCommand also warns of what only a shell would understand.
func (v *validator) checkCommand(path *field.Path, argv []string) {
	if len(argv) == 0 || argv[0] == "" {
		v.add(path, "must start with the program to run", nil)
		return
	}
	if strings.Contains(argv[0], " ") {
		v.warn(path.Index(0), "has a space, which counts as part of the program's name", remedy.Do("write each argument as a separate list entry"))
	}
	if i := slices.IndexFunc(argv, shellSyntax.MatchString); i >= 0 && !slices.Contains(argv[:i], "-c") {
		v.warn(path.Index(i), "is passed as it is, because the command runs without a shell", remedy.Do("write the value out, or start the command with sh and -c"))
	}
}

func (v *validator) checkRolloutWait(path *field.Path, text string, least time.Duration) {
	if d, err := time.ParseDuration(text); text != "" && (err != nil || d < least || d > maxRolloutWait) {
		v.add(path, fmt.Sprintf("must be a duration from %s to 168h, got %q", least, text), nil)
	}
}
