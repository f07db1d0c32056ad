package operation

import (
	"context"
	"fmt"
	"slices"

	"clusterctl/phases/check"
	"clusterctl/phases/finding"
	"clusterctl/phases/inputs"
	"clusterctl/phases/kubeadm"
)

// CheckImport plans the adoption of a cluster that was just imported, and returns the blockers and the warnings about
// files that the translation cannot see. It changes nothing and needs no bundle.
func (o *Operation) CheckImport(ctx context.Context, imported kubeadm.Result) ([]finding.Finding, error) {
	if _, used, err := o.State.Identity(); err != nil || used {
		return []finding.Finding{{Check: kubeadm.Check, Severity: finding.SeverityError, Remedy: "import the cluster with another --name, or into another directory",
			Message: fmt.Sprintf("the spec's directory already has the state of a cluster named %s", o.Spec.Metadata.Name)}}, err
	}
	inv, err := o.Provider.Inventory(ctx, o.Spec)
	if err != nil {
		return nil, err
	}
	texts, err := inputs.SpecFiles(o.Spec)
	if err != nil {
		return nil, err
	}
	run := o.adoptRun()
	run.Bundle, run.Import, run.Findings = false, imported.ImportFor(o.Spec, inv), imported.Compare(o.Spec, inv, texts)
	v, err := o.look(ctx, run, check.WithoutBundle)
	found := slices.DeleteFunc(slices.Concat(v.Refusals, v.Findings), func(f finding.Finding) bool {
		return slices.Contains(imported.Findings, f) || !f.Blocks() && !slices.Contains([]string{check.KubeadmFiles, check.Ownership, check.SpecFiles}, f.Code)
	})
	for i, f := range found {
		if f.IsRefusal() { // Every blocker of an import has the same exit code.
			found[i].Check = kubeadm.Check
		}
	}
	return found, err
}
