package check

import (
	"context"
	"fmt"
	"net/url"
	"sync"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// AskExternalEtcd has every control plane ask every member of the spec's external etcd, as its API server will. What is
// below the cluster's prefix must be its own, and a cluster that runs must find something there.
func AskExternalEtcd(ctx context.Context, e *engine.Env) []finding.Finding {
	external := e.Cluster.Spec.Spec.Etcd.External
	if external == nil {
		return nil
	}
	planes := e.Cluster.Planes()
	var mu sync.Mutex
	var found []finding.Finding
	var shares []etcdapi.Share
	_ = fanout.Each(ctx, len(planes), planes, func(_ int, h inventory.Host) error {
		for _, address := range external.Endpoints {
			var share etcdapi.Share
			dial, cred, err := externalFrom(e, h, address)
			if err == nil {
				share, err = etcdapi.ReadShare(ctx, dial, cred, external.Prefix)
			}
			mu.Lock()
			if err != nil {
				found = append(found, finding.Finding{Host: h.Name, Check: "etcd-members", Severity: finding.SeverityError,
					Message: fmt.Sprintf("cannot connect to the external etcd at %s: %v", address, err),
					Remedy:  remedy.Do("check that the control-plane hosts can reach etcd, and check the certificate files in spec.etcd.external")})
			} else {
				shares = append(shares, share)
			}
			mu.Unlock()
		}
		return nil
	})
	for _, s := range shares {
		if refused := JudgeShare(e.Cluster, s); refused != nil {
			return append(found, *refused)
		}
	}
	return found
}

// JudgeShare refuses to work with the data of another cluster, and to have one that runs begin with nothing.
func JudgeShare(c *cluster.Model, s etcdapi.Share) *finding.Finding {
	prefix, uid := c.Spec.Spec.Etcd.External.Prefix, c.Secrets.ClusterUID()
	switch {
	case s.Owner != uid && (s.Owner != "" || s.Keys > 0 && c.Adoption == nil):
		return new(finding.Refusal(c.Spec.Path, fmt.Sprintf("the external etcd prefix %s is already used by another cluster or application (key count: %d)", prefix, s.Keys),
			remedy.Do("choose another spec.etcd.external.prefix").Then("if the existing keys are no longer needed, delete them instead").Run("etcdctl", "del", "--prefix", prefix+"/")))
	case s.Around != "":
		return new(finding.Refusal(c.Spec.Path, fmt.Sprintf("the external etcd prefix %s is inside %s, which belongs to another cluster", prefix, s.Around),
			remedy.Do("choose a spec.etcd.external.prefix outside the prefixes of other clusters")))
	case s.Keys == 0 && (c.Running.Of("kubelet") != "" || c.Identity.EtcdPrefix != "" && s.Owner == ""):
		return new(finding.Refusal(c.Spec.Path, fmt.Sprintf(
			"the cluster already exists, but the external etcd has no data under %s; using an empty etcd would terminate all pods", prefix),
			remedy.Do("revert the endpoints and prefix in spec.etcd.external, or restore the data")))
	}
	return nil
}

// externalFrom is the way from a host to a member of an external etcd.
func externalFrom(e *engine.Env, h inventory.Host, address string) (etcdapi.Dial, etcdapi.Credentials, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, etcdapi.Credentials{}, err
	}
	handle, err := e.Hosts.Get(h.Name)
	if err != nil {
		return nil, etcdapi.Credentials{}, err
	}
	_, cred, err := e.EtcdOn(u.Host)
	return access.Through(handle, u.Host), cred, err
}
