package pending

import (
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/phases/storage/state"
	"clusterctl/pki"
)

func TestTableHasNoEmptyCell(t *testing.T) {
	for _, row := range Table() {
		if len(row.Rules) != len(Kinds()) || slices.Contains(row.Rules, "") {
			t.Errorf("%s has the rules %q for %d kinds", row.Command, row.Rules, len(Kinds()))
		}
	}
}

func TestPauseLastsUntilTheWholeSpecIsApplied(t *testing.T) {
	pause := state.Run{ID: "1", Command: "upgrade", Result: state.Done, Rollout: state.Rollout{Resume: "clusterctl upgrade SPEC --workers=a --to=v1", PauseAfter: PartialUpgrade}}
	for later, lasts := range map[[2]string]bool{
		{"etcd defrag", state.Done}: true, {"reboot", state.Done}: true, {"certs rotate", state.Done}: true, {"replace", state.Done}: true,
		{"up --phase os", state.Done}: true, {"up", state.Failed}: true, {"upgrade", ""}: true,
		{"up", state.Done}: false, {"upgrade", state.Done}: false, {"certs revoke", state.Done}: false,
	} {
		op, paused := Find(List(Records{Spec: "dev.yaml", Runs: []state.Run{pause, {ID: "2", Command: later[0], Result: later[1]}}}), PausedUpgrade)
		if paused != lasts || paused && op.Advice().String() != "to finish it: clusterctl upgrade dev.yaml --to=v1" {
			t.Errorf("after %v: %+v", later, op)
		}
	}
}

func TestOperationsNameTheCommandsThatEndThem(t *testing.T) {
	adoption := func(stage state.AdoptionStage) Records { return Records{Adoption: &state.Adoption{Stage: stage}} }
	for want, r := range map[string]Records{
		"continue with the same backup: clusterctl etcd restore dev.yaml --from x.db; if that backup does not work, choose another: clusterctl etcd backups dev.yaml": {Restore: state.Restore{ID: "now", From: "x.db"}},
		"; to resume the adoption: clusterctl adopt dev.yaml; to return to kubeadm: clusterctl adopt dev.yaml --rollback":                                             adoption(state.Converting),
		"; to finish the rollback: clusterctl adopt dev.yaml --rollback; to keep the cluster with clusterctl: clusterctl adopt dev.yaml":                              adoption(state.RollingBack),
		"; to make the adoption permanent: clusterctl adopt dev.yaml --finalize; to return to kubeadm: ":                                                              adoption(state.Converted),
		"--ca cluster --drop-previous; to abandon it: clusterctl certs rotate dev.yaml --ca cluster --rollback":                                                       {Rotations: map[pki.Material]pki.Stage{pki.Material(pki.ClusterCA): pki.Switched}},
		"; to finish it: clusterctl replace dev.yaml --unhealthy":                                                                                                     {Replacement: state.Replacement{Host: "w", Unhealthy: true}},
	} {
		r.Spec = "dev.yaml"
		if list := List(r); len(list) != 1 || !strings.Contains(list[0].Problem().String(), want) {
			t.Errorf("got %+v, want %q", list, want)
		}
	}
}

func TestRebootProgressExpiresAfterItsLastStep(t *testing.T) {
	now := time.Now()
	for idle, expired := range map[time.Duration]bool{time.Hour: false, 23 * time.Hour: true} {
		r := Records{Reboot: state.Reboot{Started: now.Add(-48 * time.Hour)}, Runs: []state.Run{{Command: "reboot", Last: state.Entry{Time: now.Add(-idle)}}}}
		if r.RebootExpired(now) != expired {
			t.Errorf("after %v: want expired %t", idle, expired)
		}
	}
}
