//go:build soak

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

//suite:make with-conformance
func TestHASoak(t *testing.T) {
	harness.RunOnHACluster(t, []harness.Scenario{
		{Name: "KubernetesOwnTestsPass", Run: kubernetesOwnTestsPass},
		{Name: "DeadExtensionsOfTheAPIAreNamed", Run: deadExtensionsAreNamed},
		{Name: "AfterAYearOffEverythingComesBackByItself", Run: aYearOff},
		{Name: "AfterTwoYearsOffOneCommandIsEnough", Run: twoYearsOff},
		{Name: "KilledRotationOfAllKeysResumes", Run: everyKeyIsReplaced},
		{Name: "LostControlPlanesComeBackFromABackup", Run: lostControlPlanesComeBack},
		{Name: "DNSSettingsOfPeopleStay", Run: dnsSettingsStay},
		{Name: "StrangeKeysOfAControlPlaneAreReplaced", Run: strangeKeysAreReplaced},
		{Name: "AWorkerThatIsLostOnTheWayIsSkipped", Run: workerIsLostOnTheWay},
		{Name: "OtherMachinesAreLockedOut", Run: otherMachinesAreLockedOut},
	})
}
