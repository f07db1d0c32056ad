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
