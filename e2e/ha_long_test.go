//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

// TestHALong runs the slow scenarios on a cluster like that of TestHA.
func TestHALong(t *testing.T) {
	harness.RunOnHACluster(t, []harness.Scenario{
		{Name: "AfterAYearOffEverythingComesBackByItself", Run: aYearOff},
		{Name: "LosingTheEtcdLeaderIsSurvived", Run: leaderIsLost},
		{Name: "EveryKeyIsReplacedWhileTheClusterServes", Run: everyKeyIsReplaced},
	})
}
