package replace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

// lockWitness is a provider that reports who holds the cluster lock when a machine is deleted.
type lockWitness struct {
	provision.Provider
	owners func() session.Locks
}

func (w lockWitness) Discard(context.Context, *spec.Cluster, string, event.Sink) error {
	return fmt.Errorf("deleted with %d locked hosts", len(w.owners().Hosts))
}

func TestClusterLockIsHeldBeforeAMachineIsDeleted(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	other, _ := workflowtest.Open(t, o.Spec.Path)
	o.Provider = lockWitness{o.Provider, func() (seen session.Locks) {
		_ = other.Unlock(t.Context(), func(l session.Locks) error { seen = l; return workflowtest.ErrNo })
		return seen
	}}
	if _, err := Host(t.Context(), o, Request{Host: workflowtest.Worker, Force: true}); err == nil || !strings.Contains(err.Error(), "deleted with 1 locked hosts") {
		t.Errorf("error %v", err)
	}
}

func TestReinstallNamesWhatItDeletesAndKeepsVolumes(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	workflowtest.BindLocalVolume(hosts, workflowtest.Worker)
	p.Answer = func(string) error { return workflowtest.ErrNo }
	if _, err := Host(t.Context(), o, Request{Host: workflowtest.Worker}); workflowtest.ExitCode(err) != 3 {
		t.Errorf("a healthy host without --force: %v", err)
	}
	if _, err := Host(t.Context(), o, Request{Host: workflowtest.Worker, Force: true}); !errors.Is(err, workflowtest.ErrNo) {
		t.Fatalf("error %v", err)
	}
	if got := p.Plans[0].Impact.DeletedData; !slices.Equal(got, []session.Data{{Code: "node " + workflowtest.Worker, What: "the containers, images, pod logs and emptyDir volumes on " + workflowtest.Worker}}) {
		t.Errorf("deleted data %q", got)
	}
}

type missingTemplate struct{ workflowtest.Discarder }

func (missingTemplate) CheckReplacement(_ context.Context, _ *spec.Cluster, host string) ([]string, error) {
	return nil, fmt.Errorf("no template for %s", host)
}

func TestReplaceKeepsAHostThatCannotBeRecreated(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	o.Provider = missingTemplate{workflowtest.Discarder{Provider: o.Provider}}
	_, err := Host(t.Context(), o, Request{Host: workflowtest.Worker, Force: true})
	if err == nil || err.Error() != "no template for "+workflowtest.Worker || len(p.Asked) > 0 || len(hosts.Done()) > 0 {
		t.Errorf("error %v, prompts %q, changes %q", err, p.Asked, hosts.Done())
	}
}

func TestHostWithTwoEtcdMembersIsNotReplaced(t *testing.T) {
	list := etcdapi.Members{{ID: 1, Name: "a", PeerURL: "https://127.0.0.1:2380"}, {ID: 2, Name: "b", PeerURL: "https://localhost:2380"}}
	err := refuseDuplicateMember(t.Context(), list)
	if err == nil || !strings.Contains(err.Error(), "; remove the member that is unnamed or no longer in use, as root on an etcd host: etcdctl --endpoints=https://127.0.0.1:2379 --cacert=") {
		t.Errorf("error %v", err)
	}
}
