package main

import "testing"

func TestMissedTargetSetsTheExitCode(t *testing.T) {
	rows := []row{figure("met", 5, "s", 5), figure("without a target", 9, "s", 0)}
	if err := checkTargets(rows); err != nil {
		t.Fatal(err)
	}
	if err := checkTargets(append(rows, figure("slow", 6, "s", 5))); exitCode(err) != 3 || err.Error() != "missed targets: slow" {
		t.Errorf("exit code %d, error %v", exitCode(err), err)
	}
}

func TestFailedRequestMissesTheTarget(t *testing.T) {
	for failed, wantMissed := range map[float64]bool{0: false, 1: true} {
		table := rows(samples{"failed": {0, failed}, "requests": {10, 10}}.failedRequests())
		if err := checkTargets(table); len(table) != 1 || (err != nil) != wantMissed {
			t.Errorf("%v failed requests: rows %v, error %v", failed, table, err)
		}
	}
}
