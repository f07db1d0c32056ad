package compat

import (
	"encoding/json"
	"testing"
	"time"

	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/release"
)

func TestReleasedRecordsOfRemovedAndAutoscaledHostsOpenWhole(t *testing.T) {
	eachRelease(t, func(t *testing.T, name string) {
		if createdFormat[name] < release.Format7 {
			return
		}
		id, _, err := openState(t, "plain").Identity()
		if must(t, err); len(id.Uncleaned) != 1 || id.Uncleaned[0].Name != "w-9" {
			t.Errorf("removed hosts %+v", id.Uncleaned)
		}
		var data map[string]string
		must(t, json.Unmarshal(read(t, "autoscaler/configmap.json"), &data))
		record, err := scaling.Decode(data)
		must(t, err)
		keepsValues(t, "the autoscaler's record", []byte(data["hosts.json"]), record)
		if !record.Hosts["w-1"].Available(time.Date(2027, time.February, 1, 0, 0, 0, 0, time.UTC)) || !record.Hosts["w-2"].Awake() {
			t.Errorf("hosts %+v", record.Hosts)
		}
	})
}
