package compat

import (
	"encoding/json"
	"testing"

	"clusterctl/components/bundle"
	"clusterctl/components/linux"
	"clusterctl/components/release"
	"clusterctl/phases/backup"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/storage/state"
)

// eachFormat8Release skips the releases that have no files of a cluster that their binary created.
func eachFormat8Release(t *testing.T, test func(t *testing.T)) {
	eachRelease(t, func(t *testing.T, name string) {
		if createdFormat[name] >= release.Format8 {
			test(t)
		}
	})
}

func TestStateOfAReleasedBinaryOpensWhole(t *testing.T) {
	eachFormat8Release(t, func(t *testing.T) {
		b, err := bundle.Open("live/bundles", "v1.37.3", "linux", "amd64")
		must(t, err)
		keepsAll(t, "live/bundles/v1.37.3-linux-amd64/manifest.json", b.Manifest)
		const snapshot = "live/state/backups/etcd.db"
		kept, err := backup.Read(snapshot)
		must(t, err)
		keepsAll(t, snapshot+".json", kept.Record)
		for _, form := range []string{"live/state", snapshot + state.PackedSuffix} {
			dir := openState(t, form)
			id, _, err := dir.Identity()
			must(t, err)
			keepsAll(t, "live/state/identity.json", id)
			inv, _, err := dir.Inventory()
			must(t, err)
			keepsAll(t, "live/state/inventory.json", inv)
			secrets, _, err := dir.Secrets()
			if must(t, err); secrets.ClusterUID() != id.ClusterUID {
				t.Errorf("%s: the keys belong to cluster %s, want %s", form, secrets.ClusterUID(), id.ClusterUID)
			}
		}
	})
}

func TestReleasedHostRecordIsRaisedToTheNewestFormat(t *testing.T) {
	eachFormat8Release(t, func(t *testing.T) {
		var id linux.IdentityFile
		must(t, json.Unmarshal(read(t, "live/host/identity.json"), &id))
		keepsAll(t, "live/host/identity.json", id)
		if id.Format.Version != release.NewestFormat || id.Format.Kept != 0 {
			t.Errorf("format %+v", id.Format)
		}
	})
}

func TestReleasedSavedPlanOpensWhole(t *testing.T) {
	eachFormat8Release(t, func(t *testing.T) {
		var saved struct {
			Format   string          `json:"format"`
			Clusters []run.SavedPlan `json:"clusters"`
			SHA256   string          `json:"sha256"`
		}
		must(t, json.Unmarshal(read(t, "live/plan.json"), &saved))
		if keepsAll(t, "live/plan.json", saved); len(saved.Clusters) != 1 || len(saved.Clusters[0].Changes) == 0 {
			t.Errorf("plans %+v", saved.Clusters)
		}
	})
}
