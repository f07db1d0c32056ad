// Package withdrawal finds what a plan takes away from the clients and workloads of a cluster, and who uses it.
package withdrawal

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/placement"
	"clusterctl/phases/model/plan"
	"clusterctl/provision"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// Withdrawal is a name, label, class, audience, range or permission that will no longer work.
type Withdrawal struct {
	Code   string       `json:"-"` // see session.Effect
	What   string       `json:"what"`
	Users  []string     `json:"users"`                 // that the API shows
	Unseen string       `json:"unseenUsers,omitempty"` // the kind of users that it cannot show
	Remedy remedy.Steps `json:"remedy,omitempty"`      // how to keep it
	// APIName is set if What is a name or address of the API, whose clients are cut off.
	APIName string `json:"-"`
}

// Input is a plan, and the means to look for users.
type Input struct {
	Spec     *spec.Cluster
	Steps    []plan.Step
	Provider []provision.Change
	Contents map[string][]byte // of the live files that the steps update, by their checksums
	Nodes    placement.Nodes

	API kubernetes.Interface // nil if it does not respond
	// Get reads the live object with the API version, kind, namespace and name of another.
	Get func(context.Context, *unstructured.Unstructured) (*unstructured.Unstructured, error)
}

const timeout = 30 * time.Second

// Find returns the withdrawals that have users, or may have some. It sends no request for a plan that takes nothing away.
func Find(ctx context.Context, in Input) []Withdrawal {
	ctx, cancel := timescale.WithTimeout(ctx, timeout)
	defer cancel()
	f := &finder{Input: in}
	out := slices.Concat(f.fromFiles(), f.fromNodes(ctx), f.fromPlacement(), f.fromRegistries(ctx), f.fromObjects(ctx), f.fromProvider())
	return slices.DeleteFunc(out, func(w Withdrawal) bool { return len(w.Users) == 0 && w.Unseen == "" })
}

// finder reads the workloads at most once.
type finder struct {
	Input
	workloads []workload
	read      bool
	readError error
}

// withUsers completes a withdrawal with the result of a search. A failed search must not read as "no users".
func withUsers(w Withdrawal, users []string, err error) Withdrawal {
	w.Users = slices.Compact(slices.Sorted(slices.Values(users)))
	if err != nil {
		w.Unseen, w.Remedy = "who uses it ("+err.Error()+")", nil
	}
	return w
}

// cloudUsers gives the users of the kinds of cloud resources that grant access.
var cloudUsers = map[string]string{
	"incoming rule": "clients in the address ranges that it allows", "firewall rule": "clients in the address ranges that it allows",
	"DNS record": "clients that use the name", "OIDC provider": "pods that get cloud credentials with their tokens",
	"role": "programs that use its permissions", "role's policy": "programs that use its permissions", "policy attachment": "programs that use its permissions",
	"role's member": "programs that use its permissions", "service account's user": "programs that use its permissions",
}

func (f *finder) fromProvider() (out []Withdrawal) {
	for _, c := range f.Provider {
		narrowed := c.Verb == provision.Update && strings.HasSuffix(c.Kind, " rule")
		if users := cloudUsers[c.Kind]; users != "" && (c.Verb == provision.Delete || c.Verb == provision.Replace || narrowed) {
			what := c.Kind + " " + c.Name
			if c.Verb != provision.Delete {
				what = "the previous settings of " + what
			}
			out = append(out, Withdrawal{Code: fmt.Sprintf("cloud %s %s %s", c.Verb, c.Kind, c.Name), What: what, Unseen: users})
		}
	}
	return out
}

// without returns the items of a list that another one lacks.
func without(list, other []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(item string) bool { return slices.Contains(other, item) })
}
