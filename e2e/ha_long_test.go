//go:build long

package e2e

import (
	"testing"
)

// longParts are like parts, of which "make test" has those that break first.
var longParts = []part{
	{"KubernetesOwnTestsPass", kubernetesOwnTestsPass},
	{"AfterAYearOffEverythingComesBackByItself", aYearOff},
	{"AfterTwoYearsOffOneCommandIsEnough", twoYearsOff},
	{"LosingTheEtcdLeaderIsSurvived", leaderIsLost},
	{"DeadExtensionsOfTheAPIAreNamed", deadExtensionsAreNamed},
	{"LostControlPlanesComeBackFromABackup", lostControlPlanesComeBack},
	{"EveryKeyIsReplacedWhileTheClusterServes", everyKeyIsReplaced},
}

// TestHALong has a cluster like that of TestHA live through what takes minutes.
func TestHALong(t *testing.T) { onHA(t, longParts) }
