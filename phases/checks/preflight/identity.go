package preflight

import (
	"path"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/linux"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

var otherRemedy = remedy.Do("remove the host from the spec, or delete the other cluster first")

// identity: a host that carries another cluster's identity is never touched, and a cluster whose
// state is lost is never made a second time over its own hosts. A host of this cluster whose identity file is
// lost gets it back.
func identity(m machine) []Finding {
	id, name := m.report.Identity, m.in.Spec.Metadata.Name
	switch {
	case m.owner() == observe.Unknown:
		what, do := m.report.Unclaimed(m.in.claim(), m.host.Name)
		if m.in.ClusterUID == "" {
			do = otherRemedy // a cluster that is founded has no hosts
		}
		return failure(do, "%s", what)
	case id.UID == "" && m.owner() == observe.Other && len(m.report.Traces) > 0:
		return failure(remedy.Do("if the host belongs to this cluster, restore the state directory (%s) from a copy", path.Join(stateDir(m.in.Spec.File), name)).
			Then("otherwise remove the host from the spec"),
			"the host runs components of an unrecognized cluster: %s", strings.Join(m.report.Traces, ", "))
	case id.UID == "":
		return nil
	case id.UID != m.in.ClusterUID:
		return stranger(m, id)
	case id.Host != m.host.Name:
		do := remedy.Do("check the host's address in the spec, because two hosts may have been swapped")
		if _, named := m.in.Inventory.Get(id.Host); !named {
			do = remedy.Do("to add this machine back to the cluster, name it %s in the spec", id.Host).Then("otherwise check the address")
		} else if original := m.in.Reports[id.Host]; original.Identity.Host == id.Host && original.MachineID != m.report.MachineID {
			return failure(finding.CopyRemedy, "the machine at this address is a copy of host %s, which responds at its own address", id.Host)
		}
		return failure(do, "the machine at this address is host %s of cluster %s, not %s", id.Host, name, m.host.Name)
	case m.report.EtcdClusterID != "" && m.in.EtcdClusterID != "" && m.report.EtcdClusterID != m.in.EtcdClusterID &&
		!slices.Contains(m.in.EtcdReplaced, m.report.EtcdClusterID):
		if slices.Contains(m.in.Superseded, m.host.Name) {
			return repairable(m.in.CleanSuperseded, "the host was removed by a restore, and still holds the etcd data from before it")
		}
		if m.in.MissedRestore != nil {
			return repairable(m.in.MissedRestore, "the host holds the etcd data of a restore that the state does not record")
		}
		if m.in.hasRecordedEtcd() {
			return otherEtcdData(m)
		}
		return repairable(remedy.Run(remedy.RecoverState, remedy.Do("restore the state directory that matches the etcd data on the host").Then("if there is none, update this one from the hosts"), remedy.Clusterctl("state recover", m.in.Spec.Path)),
			"the host holds data of etcd cluster %s, but the cluster state records etcd cluster %s", m.report.EtcdClusterID, m.in.EtcdClusterID)
	}
	return nil
}

// hasRecordedEtcd reports whether any etcd host holds data of the etcd cluster that the state records.
func (in Input) hasRecordedEtcd() bool {
	return slices.ContainsFunc(in.Inventory.Members(), func(h inventory.Host) bool { return in.Reports[h.Name].EtcdClusterID == in.EtcdClusterID })
}

// otherEtcdData is for members with the wrong data, such as machines that missed a restore. One replacement repairs them all.
func otherEtcdData(m machine) []Finding {
	if id := m.in.Reports[m.in.Replaced].EtcdClusterID; id != "" && id != m.in.EtcdClusterID {
		return nil
	}
	return repairable(remedy.ReplaceHost(remedy.Do("replace the host"), m.in.Spec.Path, m.host.Name),
		"the host holds data of etcd cluster %s, but the cluster state and another member have etcd cluster %s", m.report.EtcdClusterID, m.in.EtcdClusterID)
}

func stranger(m machine, id linux.IdentityFile) []Finding {
	name := m.in.Spec.Metadata.Name
	of := "cluster " + id.Cluster + ", uid " + id.UID
	if id.EtcdClusterID != "" {
		of += ", etcd cluster id " + id.EtcdClusterID
	}
	switch {
	case id.Cluster != name:
		return failure(otherRemedy, "the host belongs to another cluster: %s", of)
	case m.in.ClusterUID == "":
		return failure(remedy.Do("restore the state directory (%s) from a copy or from the machine that last ran \"up\"", path.Join(stateDir(m.in.Spec.File), name)).
			Then("if there is no copy, rebuild the state from the hosts").Run("clusterctl", "state", "recover", m.in.Spec.Path),
			"the cluster state is missing, but the host already belongs to %s", of)
	}
	return failure(otherRemedy, "the host belongs to another cluster with the same name; the other cluster has uid %s, and yours has uid %s", id.UID, m.in.ClusterUID)
}

// stateDir is the directory of all clusters' state beside the spec.
func stateDir(specPath string) string { return path.Join(path.Dir(specPath), ".clusterctl") }

// foreignOwners says whose the paths are that observe looks for; the first prefix that fits wins.
func foreignOwners() [][2]string {
	return [][2]string{
		{components.EtcdDataDir, "an etcd member"},
		{"/var/lib/rancher/rke2", "RKE2"}, {"/etc/rancher/rke2", "RKE2"},
		{"/var/lib/rancher", "k3s or RKE2"}, {"/etc/rancher", "k3s"},
		{"/var/lib/k0s", "k0s"}, {"/var/snap/microk8s", "MicroK8s"},
		{components.KubernetesDir, "a kubeadm node"},
	}
}

// foreign: data of a cluster that we do not know is never written over.
func foreign(m machine) []Finding {
	// The CA of a kubeadm node can be in the state before the adoption is recorded there.
	kubeadm := kubeadmNode(m.report)
	if owner := m.owner(); m.report.Identity.UID != "" || owner == observe.Ours && (!kubeadm || m.in.Adopting) || owner == observe.Unknown || len(m.report.Traces) > 0 {
		return nil
	}
	var found []string
	if m.report.CA != "" {
		found = append(found, components.ClusterCAPath+" (the CA of another cluster)")
	}
	for _, p := range m.report.Foreign {
		if !isRuntime(p) && !slices.Contains(podFiles(m), p) {
			found = append(found, p+" ("+ownerOf(p, m.report.EtcdClusterID)+")")
		}
	}
	if len(found) == 0 {
		return nil
	}
	do := remedy.Do("remove the host from the spec, or clean the host with the other cluster's tool (kubeadm reset, k3s-uninstall.sh, ...)").Then("the host was not changed")
	if kubeadm {
		do = remedy.Join(remedy.Do("to take over a running kubeadm cluster").Run("clusterctl", "spec", "import", "FILE", "--host", "ADDRESS").
			Then("then").Run("clusterctl", "adopt", "FILE"), do.After("otherwise "))
	}
	return failure(do, "the host holds another cluster's data: %s", strings.Join(found, ", "))
}

func kubeadmNode(r observe.Report) bool {
	return slices.Contains(r.Foreign, components.KubernetesDir+"/kubelet.conf")
}

// RefusesKubeadm reports whether a finding refuses a host because it is a node of a kubeadm cluster.
func RefusesKubeadm(f Finding, r observe.Report) bool {
	return f.Check == "foreign" && f.Blocks() && kubeadmNode(r)
}

func ownerOf(p, etcdClusterID string) string {
	for _, o := range foreignOwners() {
		if strings.HasPrefix(p, o[0]) {
			if o[0] == components.EtcdDataDir && etcdClusterID != "" {
				return o[1] + " of cluster " + etcdClusterID
			}
			return o[1]
		}
	}
	return "unknown"
}
