package adoption

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// Checks returns the checks that only an adoption, its rollback and finalizing run.
func Checks() []check.Check {
	return []check.Check{
		{Code: "adoption-health", Blocks: check.Up, Needs: startsAdoptionStep,
			Doc: "All nodes and etcd members are healthy when an adoption starts, and when it is finalized.",
			Run: adoptionHealth},
		{Code: kubeadmFiles, Blocks: check.Up | check.RollBack, Needs: changesKubeadmFiles,
			Doc: "No component uses a file that an adoption, its rollback or finalizing deletes or replaces. Workloads, units and cron jobs that do get a warning.",
			Run: fileUsers},
		{Code: "kubeadm-rollback", Blocks: check.RollBack, Needs: rollsBack,
			Doc: "The images, files, certificates and objects that kubeadm's components need still exist when a rollback starts.",
			Run: rollbackNeeds},
	}
}

func startsAdoptionStep(in check.Input) bool {
	return in.Cluster.FinalizesAdoption() || in.Cluster.StartsAdoption()
}

func adoptionHealth(_ context.Context, in check.Input) ([]finding.Finding, error) {
	var problems []string
	if err := in.Observed.APIError; err != nil {
		problems = append(problems, err.Error())
	}
	for _, h := range in.Cluster.Inventory.Members() {
		if m, ok := in.Cluster.Etcd.Members.Find(h.Name, ""); !ok || !m.Voter || !m.Alive || m.PeerURL != cluster.PeerURL(h) {
			problems = append(problems, fmt.Sprintf("%s has no healthy voting etcd member at %s", h.Name, cluster.PeerURL(h)))
		}
	}
	for _, m := range in.Cluster.Etcd.Members {
		if _, ok := in.Cluster.Inventory.Get(m.Name); !ok && !in.Cluster.FinalizesAdoption() {
			problems = append(problems, fmt.Sprintf("etcd member %s is not a control-plane node", m.Title()))
		}
	}
	for _, n := range cmp.Or(in.Observed.Nodes, &corev1.NodeList{}).Items {
		if _, stays := in.Cluster.Inventory.Get(n.Name); stays && kube.NodeReady(&n) != nil {
			problems = append(problems, fmt.Sprintf("node %s is not Ready", n.Name))
		}
	}
	var out []finding.Finding
	for _, problem := range problems {
		out = append(out, finding.Refusal(in.Cluster.Spec.Path, "the cluster is unhealthy: "+problem, remedy.Do("repair the cluster, then run the same command again")))
	}
	return out, nil
}
