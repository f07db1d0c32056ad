package run

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
)

// availability tracks what the Kubernetes API depends on while a plan is applied. The sets hold host names.
type availability struct {
	servers sets.Set[string] // running API servers
	voters  sets.Set[string] // voting etcd members
	members sets.Set[string] // running etcd members
}

const (
	apiServerUnit = "kube-apiserver.service"
	etcdUnit      = "etcd.service"
)

// apiDowntime replays a plan, and returns the reasons why the API becomes unavailable during it.
func apiDowntime(c *cluster.Model, planned []engine.Planned) []string {
	now := availability{sets.New[string](), sets.New[string](), sets.New[string]()}
	for _, h := range c.Known().MayHoldEtcd() {
		if c.Facts[resource.Unit{Host: h.Name, Name: apiServerUnit}.Key()].Active || c.Facts[resource.NoUnit{Host: h.Name, Name: apiServerUnit}.Key()].Active {
			now.servers.Insert(h.Name)
		}
	}
	for _, m := range c.Etcd.Members {
		if m.Voter {
			now.voters.Insert(m.Name)
		}
		if m.Alive {
			now.members.Insert(m.Name)
		}
	}
	var out []string
	for _, phase := range planned {
		for _, wave := range phase.Waves {
			for _, batch := range wave.Batches {
				if why := now.apply(batch); why != "" && !slices.Contains(out, why) {
					out = append(out, why)
				}
			}
		}
	}
	return out
}

// apply advances over a batch. It returns why the API is unavailable during the batch, if it was available before.
func (a availability) apply(batch plan.Batch) string {
	servers, quorum := a.servers.Len(), a.hasQuorum(nil)
	restarting := map[string]sets.Set[string]{apiServerUnit: {}, etcdUnit: {}}
	running := map[string]sets.Set[string]{apiServerUnit: a.servers, etcdUnit: a.members}
	for host, steps := range batch.Steps {
		for _, s := range steps {
			switch hosts := running[s.Key.Name]; {
			case s.Key.Kind == resource.KindVoter:
				a.voters.Insert(s.Key.Name)
			case s.Key.Kind == resource.KindNoMember:
				a.voters.Delete(s.Key.Name)
			case s.Key.Kind == resource.KindVacant:
				a.servers.Delete(host)
			case s.Key.Kind == resource.KindReboot && a.servers.Len() == 1: // Hosts reboot one at a time.
				restarting[apiServerUnit].Insert(host)
			case hosts == nil:
			case s.Verb == plan.Start:
				hosts.Insert(host)
			case s.Verb == plan.Stop:
				hosts.Delete(host)
			case s.Verb == plan.Restart:
				restarting[s.Key.Name].Insert(host)
			}
		}
	}
	switch {
	case servers == 0:
		return ""
	case a.servers.Len() == 0:
		return "all API servers stop"
	case a.servers.Len() == 1 && restarting[apiServerUnit].IsSuperset(a.servers):
		return "the only running API server restarts"
	case restarting[apiServerUnit].IsSuperset(a.servers):
		return "all API servers restart at the same time"
	case !quorum || a.hasQuorum(restarting[etcdUnit]):
		return ""
	case a.voters.Len() == 1:
		return "the only etcd member restarts"
	}
	return fmt.Sprintf("etcd loses its quorum while it restarts on %s (%d of %d voting members are running)",
		strings.Join(sets.List(restarting[etcdUnit]), ", "), a.voters.Intersection(a.members).Len(), a.voters.Len())
}

func (a availability) hasQuorum(without sets.Set[string]) bool {
	return a.voters.Intersection(a.members).Difference(without).Len() > a.voters.Len()/2
}
