package check

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strings"

	"clusterctl/components/bundle"
	"clusterctl/phases/checks/arguments"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// startedArguments has the bundle's binaries parse the spec's arguments for each component that the plan starts.
// Arguments that the run does not apply cannot block it.
func startedArguments(ctx context.Context, in Input) ([]finding.Finding, error) {
	started := map[string]bool{}
	for s := range engine.Each(in.Planned) {
		if s.Verb == plan.Start || s.Verb == plan.Restart {
			started[strings.TrimSuffix(s.Key.Name, ".service")] = true
		}
	}
	paths := map[string]string{}
	for _, b := range in.Bundles {
		for _, a := range b.Artifacts() {
			if b.OS == runtime.GOOS && b.Arch == runtime.GOARCH && b.Kubernetes == in.Cluster.Release.Kubernetes {
				paths[a.Name] = b.Path(a)
			}
		}
	}
	restores := in.Cluster.Restore != nil // A second run then applies the whole spec. It must not be refused with the API stopped.
	if len(started) == 0 && !restores || len(paths) == 0 {
		return nil, nil
	}
	vectors, err := componentVectors(in.Cluster, paths)
	if err != nil {
		return nil, err
	}
	vectors = slices.DeleteFunc(append(vectors, heldVectors(in)...), func(v arguments.Vector) bool {
		return len(v.Own) == 0 && v.Config == nil || !started[v.Component] && !restores
	})
	if len(vectors) > 0 && slices.ContainsFunc(in.Bundles, (*bundle.Bundle).Remote) {
		return argumentsUnchecked(in), nil
	}
	if err := fetchPrograms(vectors, in.Bundles...); err != nil {
		return argumentsUnfetched(err), nil
	}
	for i, v := range vectors { // The other arguments hold addresses, which new cloud hosts do not have yet.
		emulation := slices.DeleteFunc(slices.Clone(v.Args), func(a string) bool { return !strings.HasPrefix(a, "--emulated-version=") })
		if v.Args != nil { // Gates of a configuration file are no arguments.
			vectors[i].Args = append(emulation, v.Own...)
		}
	}
	err = arguments.Check(ctx, append(vectors, gates(vectors)...))
	if err == nil || ctx.Err() != nil {
		return nil, ctx.Err()
	}
	unknown, ok := errors.AsType[*arguments.UnknownError](err)
	if !ok {
		return []finding.Finding{{Check: "arguments", Severity: finding.SeverityWarning, Message: err.Error()}}, nil
	}
	var out []finding.Finding
	for _, reason := range unknown.Reasons {
		out = append(out, finding.Finding{Check: "arguments", Severity: finding.SeverityError, Message: reason, Remedy: remedy.Do("correct or remove the argument")})
	}
	return out, nil
}

// fetchPrograms gets the binaries of the vectors from the cluster, if this machine lacks their bundle.
func fetchPrograms(vectors []arguments.Vector, bundles ...*bundle.Bundle) (err error) {
	for _, b := range bundles {
		for _, a := range b.Artifacts() {
			if slices.ContainsFunc(vectors, func(v arguments.Vector) bool { return v.Program == b.Path(a) }) {
				err = errors.Join(err, b.Fetch(a))
			}
		}
	}
	return err
}

func argumentsUnfetched(err error) []finding.Finding {
	return []finding.Finding{{Check: "arguments", Severity: finding.SeverityWarning, Message: "the spec's component arguments were not checked: " + err.Error()}}
}
