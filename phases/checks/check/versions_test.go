package check

import (
	"slices"
	"testing"
	"time"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
)

func TestChangedComponentsNameVersionsAndWhatPodsKeep(t *testing.T) {
	binary := func(name, version string) bundle.Artifact {
		return bundle.Artifact{Name: name, Version: version, Kind: release.Binary}
	}
	image := func(name, version string) bundle.Artifact {
		return bundle.Artifact{Name: name, Version: version, Kind: release.Image, Reference: name + ":" + version}
	}
	var got []string
	for _, f := range describeChanges([]artifactChange{
		{binary("runc", "v1.5.2"), binary("runc", "v1.5.4")},
		{binary("runc", "v1.5.2"), binary("runc", "v1.5.4")}, // of a second architecture
		{binary("containerd-shim-runc-v2", "v2.4.2"), binary("containerd-shim-runc-v2", "v2.4.3")},
		{image("coredns-image", "v1.15.0"), image("coredns-image", "v1.15.0")},
		{image("traefik-image", "v3.7.12"), image("traefik-image", "v3.7.13")},
	}, "prod.yaml") {
		got = append(got, f.Text())
	}
	want := []string{
		"the bundle has changed: containerd-shim-runc-v2 v2.4.2 -> v2.4.3, coredns-image v1.15.0 (rebuilt), runc v1.5.2 -> v1.5.4, traefik-image v3.7.12 -> v3.7.13",
		"running pods keep the old containerd-shim-runc-v2, coredns-image until their node is drained; after this run, drain and reboot one node at a time: clusterctl reboot prod.yaml",
	}
	if !slices.Equal(got, want) || describeChanges(nil, "prod.yaml") != nil {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIPVSModeIsDeprecated(t *testing.T) {
	if got := deprecatedProxyMode("ipvs"); len(got) != 1 || got[0].Remedy.String() != "before Kubernetes 1.40, set spec.network.kubeProxy: nftables" || deprecatedProxyMode("iptables") != nil {
		t.Errorf("findings: %v", got)
	}
}

func TestEndOfLifeIsReportedAfterTheLastDay(t *testing.T) {
	last := time.Date(2026, time.October, 27, 23, 0, 0, 0, time.UTC)
	later := last.Add(2 * time.Hour)
	if got := endOfLife("v1.34.11", later); len(got) != 1 || got[0].Remedy.String() != "set spec.kubernetes.version to the next minor version" {
		t.Errorf("after the last day, got %v", got)
	}
	if got := append(endOfLife("v1.34.4", last), append(endOfLife("v1.35.12", later), endOfLife("v1.38.0", later.AddDate(9, 0, 0))...)...); len(got) > 0 {
		t.Errorf("without a past end of life, got %v", got)
	}
}
