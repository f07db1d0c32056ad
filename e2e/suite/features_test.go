package main

import (
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// featureTests lists the cluster tests for each feature of the README, by a phrase of its line.
var featureTests = map[string][]string{
	"Highly available control planes": {"TestHA/InterruptedRolloutIsResumed", "TestEtcdHosts", "TestExternalEtcd", "TestVirtualIPAndReboot/HolderIsPoweredOff"},
	"Scaling":                         {"TestWhatIsSaidIsTrue/ScalingDownWaitsForAJob", "TestHA/ADeadWorkerIsReplacedAndOneThatLeavesIsDeleted"},
	"Autoscaling with Karpenter":      {"TestAutoscaling/PoolGrowsAndShrinks"},
	"Adoption of kubeadm clusters":    {"TestAdoptAllEditsAndAddAHost"},
	"dual stack":                      {"TestWhatIsSaidIsTrue/DualStackCarriesTraffic"},
	"Files, packages, sysctls":        {"TestWhatIsSaidIsTrue/HostSettingsApplyAndRevert"},
	"Each changed host is tested":     {"TestHarmfulChangesStopAtOneHost"},
	"Scheduler profiles":              {"TestWhatIsSaidIsTrue/ControlPlaneFilesTakeEffect"},
	"Rolling upgrades":                {"TestLifecycle/KilledUpgradeResumes", "TestMinorRollbackKeepsTheData", "TestRolloutsProtectWorkloads"},
	"Rolling OS patching":             {"TestVirtualIPAndReboot/RebootRunsACommandThatReexecutesSystemd"},
	"Drains that wait":                {"TestWhatIsSaidIsTrue/ScalingDownWaitsForAJob", "TestRolloutsProtectWorkloads/RebootKeepsAReplicaReady", "TestSurge/RebootFailsNoRequest"},
	"database operators":              {"TestDrains/WorkloadWaitFollowsAScaleDown"},
	"Automatic certificate renewal":   {"TestHASoak/AfterAYearOffEverythingComesBackByItself", "TestHASoak/KilledRotationOfAllKeysResumes", "TestLifecycle/EtcdCAIsRotated"},
	"Hourly etcd backups":             {"TestHA/ABackupIsRestored", "TestWhatIsSaidIsTrue/OffSiteBackupRestoresALostControlPlane"},
	"Backups that open with kubectl":  {"TestBackupCopy/KubectlOnlyReads", "TestBackupCopy/ExtractRecoversANamespace", "TestBackupCopy/RehearsalNamesARemovedAPI"},
	"Hardened defaults":               {"TestAddons/AnAuditorFindsNothing", "TestAddons/ACompanysLoginAndRegistry", "TestAddons/PoliciesBlockAndOpen"},
	"Helm charts and manifests":       {"TestAddons/ABrokenChartLeavesTheFormerPodsServing"},
	"cloud controller for SSH hosts":  {"TestSSHCloudController"},
	"audit of security advisories":    {"TestWhatIsSaidIsTrue/AuditNamesAffectedHosts"},
	"Signed bundles":                  {"TestWhatIsSaidIsTrue/SignedBundleServesTheCluster", "TestHA/NobodyOutsideWasAsked"},
}

// missionTests must run in CI. Their variants and the tests of optional features belong in the pool.
var missionTests = []string{
	"TestQuickStart", "TestSSH",
	"TestHA/InterruptedRolloutIsResumed", "TestHA/ADeadWorkerIsReplacedAndOneThatLeavesIsDeleted", "TestLifecycle/EtcdLeaderIsLost", "TestLifecycle/EtcdMemberIsIsolated",
	"TestLifecycle/KilledUpgradeResumes",
	"TestHA/CertificatesAreRotated", "TestLifecycle/EtcdCAIsRotated",
	"TestHA/ABackupIsRestored",
}

func TestMissionIsTestedInCI(t *testing.T) {
	existing := clusterTests(t, "e2e", "long")
	for _, name := range missionTests {
		if !slices.Contains(existing, name) {
			t.Errorf("CI does not run %s", name)
		}
	}
}

func TestFeaturesOfTheREADMEHaveAClusterTest(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(readme), "\n## Features\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for line := range strings.Lines(strings.TrimSpace(section)) {
		listed := false
		for phrase := range featureTests {
			listed = listed || strings.Contains(line, phrase)
		}
		if !listed {
			t.Errorf("featureTests has no test for this feature: %s", line)
		}
	}
	requireTests(t, section, featureTests, "e2e", "long", "soak")
}

// requireTests requires that the section has each phrase, and that its tests exist with one of the tags.
func requireTests(t *testing.T, section string, features map[string][]string, tags ...string) {
	t.Helper()
	existing := clusterTests(t, tags...)
	for phrase, tests := range features {
		if !strings.Contains(section, phrase) {
			t.Errorf("no feature of the README contains %q", phrase)
		}
		for _, name := range tests {
			if !slices.Contains(existing, name) {
				t.Errorf("%s: %s does not exist with the tags %v", phrase, name, tags)
			}
		}
	}
}

var scenarioName = regexp.MustCompile(`\{Name: "(\w+)", (Needs|Run):`)

// clusterTests returns the tests of package e2e that have one of the tags, and their scenarios as TEST/SCENARIO.
func clusterTests(t *testing.T, tags ...string) (names []string) {
	t.Helper()
	files, err := filepath.Glob("../*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var source strings.Builder
	for _, file := range files {
		positions := token.NewFileSet()
		withoutComments, err := parser.ParseFile(positions, file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if err := format.Node(&source, positions, withoutComments); err != nil {
			t.Fatal(err)
		}
	}
	for _, tag := range tags {
		found, err := taggedTests("..", tag)
		if err != nil {
			t.Fatal(err)
		}
		for _, test := range found.tests {
			_, body, _ := strings.Cut(source.String(), "\nfunc "+test+"(")
			body, _, _ = strings.Cut(body, "\n}\n")
			names = append(names, test)
			for _, match := range scenarioName.FindAllStringSubmatch(body, -1) {
				names = append(names, test+"/"+match[1])
			}
		}
	}
	return names
}
