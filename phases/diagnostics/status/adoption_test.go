package status

import (
	"slices"
	"testing"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

func TestUnfinishedAdoptionReplacesRemedies(t *testing.T) {
	problem := finding.Finding{Remedy: remedy.Do("run up")}
	for adoption, want := range map[*Adoption]remedy.Steps{
		nil: remedy.Do("run up"),
		{Stage: state.Converted, Remedy: remedy.Do("finalize")}: remedy.Do("run up"),
		{Stage: state.Converting, Remedy: remedy.Do("resume")}:  remedy.Do("resume"),
	} {
		if got := adoption.advise(problem).Remedy; !got.Equal(want) {
			t.Errorf("%+v: remedy %q, want %q", adoption, got, want)
		}
	}
}

func TestUnfinishedAdoptionHidesOnlyUnconvertedServices(t *testing.T) {
	const unconverted, problems = "down etcd.service inactive\n", "down kubelet.service inactive\ndown kube-proxy.service failed\n"
	for stage, want := range map[state.AdoptionStage]string{state.Converting: problems, state.RollingBack: problems, state.Converted: unconverted + problems} {
		if got := withoutUnconverted(&state.Adoption{Stage: stage}, observe.ParseVitals(unconverted+problems)).Inactive; !slices.Equal(got, observe.ParseVitals(want).Inactive) {
			t.Errorf("%s: the answer is %q, want %q", stage, got, want)
		}
	}
}

func TestUnfinishedAdoptionIsTheRepair(t *testing.T) {
	c := &cluster.Model{}
	c.Spec, c.Adoption = &spec.Cluster{Path: "dev.yaml"}, &state.Adoption{Stage: state.Converting}
	step := adoptionOf(c).advise(finding.Finding{Remedy: remedy.Do("run up")}).Repair.Steps()
	if step.String() != "finish the adoption or its rollback: clusterctl adopt dev.yaml" {
		t.Errorf("step %q", step)
	}
}
