package backup

import (
	"errors"
	"testing"
	"time"
)

func TestOffSiteBackupOfUnknownAgeIsAProblem(t *testing.T) {
	now, denied := time.Now(), errors.New("access denied")
	if found := judgeOffSite(time.Time{}, now, time.Hour, denied, nil); len(found) != 1 || !found[0].Blocks() {
		t.Errorf("without a known backup: %v", found)
	}
	if found := judgeOffSite(now, now, time.Hour, denied, nil); len(found) > 0 {
		t.Errorf("with a recent upload from another host: %v", found)
	}
}
