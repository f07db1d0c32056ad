package cluster

import (
	"slices"

	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
)

// DefaultAccounts are kubernetes.Accounts but for those of which an add-on says more.
func DefaultAccounts(c *Model) ([]resource.Resource, error) {
	if c.Spec.Spec.Kubernetes.DefaultServiceAccounts == "unchanged" || c.KeepsAddons {
		return nil, nil
	}
	accounts, err := kubernetes.Accounts()
	theirs := map[resource.Key]bool{}
	for _, a := range c.OurAddons() {
		for _, r := range a.Objects {
			theirs[r.Key()] = true
		}
	}
	return slices.DeleteFunc(accounts, func(r resource.Resource) bool { return theirs[r.Key()] }), err
}
