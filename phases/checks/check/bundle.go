package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"

	kubeletv1 "k8s.io/kubelet/config/v1beta1"

	"clusterctl/components"
	"clusterctl/components/bundle"
	"clusterctl/components/etcd"
	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/checks/arguments"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// BundleCheck is the check of what a plan sends. The spec cannot make it a warning: hosts compare digests too.
const BundleCheck = "bundle"

// Unsendable returns a finding for each program and image that the plan sends and that is not in a bundle as it
// was built, or is for another machine: known before the first host is changed.
func Unsendable(planned []engine.Planned, bundles ...*bundle.Bundle) []finding.Finding {
	sent, certain := map[string]bool{}, map[string]bool{}
	for s := range engine.Each(planned) {
		wanted := []resource.Resource{s.Want}
		if reset, ok := s.Want.(resource.Vacant); ok && reset.Reinstall { // The run installs them again.
			wanted = reset.Owned
		}
		for _, r := range wanted {
			if a, ok := r.(resource.Artifact); ok {
				sent[a.SHA256] = true
				certain[a.SHA256] = certain[a.SHA256] || s.Verb != plan.Check
			}
		}
	}
	var out []finding.Finding
	for _, b := range bundles {
		for _, a := range b.Artifacts() {
			// A plan without the bundle does not blame it for a host that could not be inspected.
			if !sent[a.SHA256] || b.Remote() || b.Digest() == "" && !certain[a.SHA256] {
				continue
			}
			if err := b.Check(a); err != nil {
				out = append(out, finding.Finding{
					Check:    BundleCheck,
					Severity: finding.SeverityError,
					Message:  err.Error(),
					Remedy:   remedy.Do("build the bundle again").Run(b.BuildCommand()...),
				})
			}
		}
	}
	return out
}

// Vectors are the arguments that components are going to be started with, for the programs of
// the bundle that stand at paths on this machine, by artifact. Those of one host stand for all:
// only addresses differ.
func Vectors(c *cluster.Model, paths map[string]string) ([]arguments.Vector, error) {
	out, err := componentVectors(c, paths)
	return append(out, gates(out)...), err
}

func componentVectors(c *cluster.Model, paths map[string]string) ([]arguments.Vector, error) {
	n := c.Node(c.Inventory.ControlPlanes()[0])
	member, err := etcd.Args(n)
	if err != nil {
		return nil, err
	}
	schedulerConfig, err := kubernetes.PortableSchedulerConfig(n)
	if err != nil {
		return nil, err
	}
	k, version := c.Spec.Spec.Kubernetes, c.Release.Kubernetes
	program := paths["kubernetes"]
	const field = "spec.kubernetes."
	out := []arguments.Vector{
		{Component: "etcd", Program: paths["etcd"], Version: c.Release.Version("etcd"), Args: member, Own: own(c.Spec.Spec.Etcd.Args), Field: "spec.etcd.args"},
		{Component: "kube-apiserver", Program: program, Version: version, Args: kubernetes.APIServerArgs(n), Own: own(k.APIServerArgs), Field: field + "apiServerArgs"},
		{Component: "kube-controller-manager", Program: program, Version: version, Args: kubernetes.ControllerManagerArgs(n), Own: own(k.ControllerManagerArgs), Field: field + "controllerManagerArgs"},
		{Component: "kube-scheduler", Program: program, Version: version, Args: kubernetes.SchedulerArgs(n), Own: own(k.SchedulerArgs), Field: field + "schedulerArgs", Config: schedulerConfig},
	}
	pools, held := []string{""}, c.HeldPools()
	for _, p := range c.Spec.Spec.Workers {
		if held[p.Name] == "" {
			pools = append(pools, p.Name)
		}
	}
	out = append(out, nodeVectors(k, kubernetes.KubeletArgs(n), configuredGates(c, pools...), program, version)...)
	out = slices.DeleteFunc(out, func(v arguments.Vector) bool { return c.Release.Of(v.Component).Kubernetes != version }) // it stays as it is
	return out, nil
}

// nodeVectors returns the arguments of the node components for one binary.
func nodeVectors(k spec.Kubernetes, kubeletArgs, configured []string, program, version string) []arguments.Vector {
	const field = "spec.kubernetes."
	out := []arguments.Vector{
		{Component: "kubelet", Program: program, Version: version, Args: kubeletArgs, Own: own(k.KubeletArgs), Field: field + "kubeletArgs"},
		{Component: "kube-proxy", Program: program, Version: version, Args: own(k.KubeProxyArgs), Own: own(k.KubeProxyArgs), Field: field + "kubeProxyArgs"},
	}
	if len(configured) > 0 {
		out = append(out, arguments.Vector{Component: "kubelet", Program: program, Version: version, Own: configured, Field: "kubeletConfig.featureGates"})
	}
	return out
}

// configuredGates returns the feature gates in the kubeletConfig of some pools, as one flag for each. The pool "" is the
// control plane.
func configuredGates(c *cluster.Model, pools ...string) []string {
	var out []string
	for _, pool := range pools {
		config, _ := c.Spec.KubeletLayers(pool).Over(kubeletv1.KubeletConfiguration{}) // Validation reports the error.
		for name, enabled := range config.FeatureGates {
			out = append(out, fmt.Sprintf("--feature-gates=%s=%t", name, enabled))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// own is arguments of the spec as they stand on a command line.
func own(args map[string]string) []string { return components.Flags(map[string]string{}, args) }

// gates: kubelet and kube-proxy read their feature gates only when they really start. All of
// Kubernetes' gates are in one list of the one program, so its API server is asked for theirs.
func gates(vectors []arguments.Vector) []arguments.Vector {
	var out []arguments.Vector
	for _, v := range vectors {
		if v.Component != "kubelet" && v.Component != "kube-proxy" {
			continue
		}
		v.Component, v.Args = "kube-apiserver", slices.DeleteFunc(slices.Clone(v.Own), func(a string) bool { return !strings.HasPrefix(a, "--feature-gates=") })
		v.Own = v.Args
		if len(v.Args) > 0 {
			out = append(out, v)
		}
	}
	return out
}

// tryArguments has the new binaries parse the planned arguments. They run on this machine, so they must be built for it.
func tryArguments(ctx context.Context, in Input) ([]finding.Finding, error) {
	b, err := in.OpenBundle(in.Cluster.Spec.Spec.Kubernetes.Version, runtime.GOARCH)
	if _, missing := errors.AsType[*bundle.NotBuiltError](err); missing || runtime.GOOS != "linux" {
		why := "no " + in.Cluster.Spec.Spec.Kubernetes.Version + " bundle was found for your machine's architecture (" + runtime.GOARCH + ")"
		if runtime.GOOS != "linux" {
			why = "the check works only if clusterctl runs on Linux"
		}
		return []finding.Finding{{Check: BundleCheck, Severity: finding.SeverityWarning,
			Message: fmt.Sprintf("the spec's component arguments were not checked against Kubernetes %s; %s", in.Cluster.Spec.Spec.Kubernetes.Version, why)}}, nil
	}
	if err != nil {
		return nil, err
	}
	if b.Remote() {
		return argumentsUnchecked(in), nil
	}
	paths := map[string]string{}
	for _, a := range b.Artifacts() {
		paths[a.Name] = b.Path(a)
	}
	vectors, err := Vectors(in.Cluster, paths)
	if err != nil {
		return nil, err
	}
	held := heldVectors(in)
	if err := cmp.Or(fetchPrograms(vectors, b), fetchPrograms(held, in.Bundles...)); err != nil {
		return argumentsUnfetched(err), nil
	}
	return nil, arguments.Check(ctx, slices.Concat(vectors, held, gates(held)))
}

// argumentsUnchecked is the finding of a plan that did not download the binaries.
func argumentsUnchecked(in Input) []finding.Finding {
	return []finding.Finding{{Check: "arguments", Severity: finding.SeverityWarning,
		Message: `the spec's component arguments were not checked, because the bundle was not downloaded; "up" checks them before it changes a host`,
		Remedy:  remedy.Do("to download the bundle and check them now").Run("clusterctl", "upgrade", "plan", in.Cluster.Spec.Path)}}
}
