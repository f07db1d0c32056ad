package main

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"clusterctl/components/release"
)

func TestEveryMinorObeysUpstreamPins(t *testing.T) {
	total := 0
	for _, version := range release.Pinned() {
		r, err := release.For(version)
		if err != nil {
			t.Fatal(err)
		}
		pins, err := upstreamPins(version)
		if err != nil {
			t.Fatal(err)
		}
		total += len(pins)
		if violated, err := violatedPins("../../..", r, pins); err != nil || len(violated) > 0 {
			t.Errorf("%s: violated pins %v, error %v", version, violated, err)
		}
	}
	if total == 0 {
		t.Error("no pins found: upstream's file may have changed its structure")
	}
}

func TestARaisedPinIsReportedOnlyForKubernetes(t *testing.T) {
	root := t.TempDir()
	r := release.Release{Components: []release.Component{{Module: release.KubernetesModule, Dir: "kubernetes"}, {Module: "example.com/runtime", Dir: "runtime"}}}
	for _, c := range r.Components {
		if err := os.Mkdir(filepath.Join(root, c.Dir), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, c.Dir, "go.mod"), []byte("require example.com/watch v1.10.1\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := violatedPins(root, r, map[string]string{"example.com/watch": "v1.9.0", "example.com/unused": "v1.0.0"})
	if want := (map[string]map[string]string{"kubernetes": {"example.com/watch": "v1.9.0"}}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, error %v, want %v", got, err, want)
	}
}
