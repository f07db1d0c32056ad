package adoption

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"clusterctl/components/bundle"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/kubeadm"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// CheckImport plans the adoption of a cluster that was just imported, and returns the blockers and the warnings about
// files that the translation cannot see. It changes nothing. Without a bundle, it warns about the checks that it omits.
func CheckImport(ctx context.Context, s session.Session, imported kubeadm.Result) ([]finding.Finding, error) {
	if _, used, err := s.State.Identity(); err != nil || used {
		return []finding.Finding{{Check: kubeadm.Check, Severity: finding.SeverityError, Remedy: remedy.Do("import the cluster with another --name, or into another directory"),
			Message: fmt.Sprintf("the spec's directory already has the state of a cluster named %s", s.Name())}}, err
	}
	inv, err := s.Inventory(ctx)
	if err != nil {
		return nil, err
	}
	texts, err := inputs.SpecFiles(s.Spec)
	if err != nil {
		return nil, err
	}
	intent := conversion(s)
	intent.Inputs, intent.Findings = atStep(cluster.Convert, imported.ImportFor(s.Spec, inv)), imported.Compare(s.Spec, inv, texts)
	r, err := run.Inspect(ctx, s, intent, importChecks)
	if err == nil {
		r.Close()
	}
	if _, missing := errors.AsType[*bundle.NotBuiltError](err); missing || err == nil && lacksArchitecture(r.Model()) {
		intent.WithoutBundle, s.Bundles = true, &session.Bundles{Source: s.Bundles.Source}
		r, err = run.Inspect(ctx, s, intent, importChecks)
	}
	if err != nil {
		return nil, err
	}
	r.Close()
	found := slices.DeleteFunc(slices.Concat(r.Refusals, r.Findings), func(f finding.Finding) bool {
		return slices.ContainsFunc(imported.Findings, f.Equal) || !f.Blocks() && !slices.Contains([]string{kubeadmFiles, check.Ownership, check.SpecFiles}, f.Code)
	})
	for i, f := range found {
		if f.IsRefusal() { // Every blocker of an import has the same exit code.
			found[i].Check = kubeadm.Check
		}
	}
	if intent.WithoutBundle {
		found = append(found, finding.Finding{Check: kubeadm.Check, Severity: finding.SeverityWarning,
			Message: `the component arguments were not checked, because this machine does not have the bundle yet; "adopt" checks them before it changes a host`})
	}
	return found, nil
}

// lacksArchitecture reports whether a host has an architecture for which no bundle was found.
func lacksArchitecture(c *cluster.Model) bool {
	return slices.ContainsFunc(c.Inventory.Names(), func(name string) bool {
		arch := c.HostFacts(name).Arch
		return arch != "" && c.Programs[arch] == nil
	})
}

// importChecks runs the checks that block an adoption, and the one for the files that new hosts lack.
func importChecks(ctx context.Context, op check.Operation, in check.Input) ([]finding.Finding, error) {
	in.Operation = op
	return check.Selected(ctx, in, func(c check.Check) bool {
		needsBundle := slices.Contains([]string{"arguments", "bundle", "upgrade-arguments"}, c.Code)
		return (c.Blocks&op != 0 || c.Code == check.SpecFiles) && (!needsBundle || len(in.Bundles) > 0)
	})
}
