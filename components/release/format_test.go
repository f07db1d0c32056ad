package release

import (
	"strings"
	"testing"
)

func TestNewDefaultsApplyOnlyToNewClusters(t *testing.T) {
	if !NewFormat().Upgraded().CreatedSince(CurrentFormat) {
		t.Error("a new cluster does not get new defaults")
	}
	old := Format{}.Upgraded().Upgraded()
	if old.Version != CurrentFormat || old.CreatedSince(Format2) || !old.CreatedSince(Format1) || old.Check() != nil {
		t.Errorf("an upgraded cluster has the record %+v", old)
	}
}

func TestANewerFormatNamesTheToolToUse(t *testing.T) {
	for tool, want := range map[string]string{
		"v9.1.0": "; upgrade this binary to version v9.1.0 or later",
		"":       "; upgrade to a release that supports configuration format version 99",
	} {
		err := Format{Version: 99, Created: Format2, Tool: tool}.Upgraded().Check()
		if err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}
