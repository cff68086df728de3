package main

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// variants maps a test that CI runs to the further variants of its scenario, which only "make test-long" runs. Names are as go test prints them.
type variants map[string][]string

// variantsIn has the variants by package. A wrong name loses no test: CI runs all that is not named here, and test-long runs these packages whole.
var variantsIn = map[string]variants{
	"test/e2e": {
		"TestReadmeControllerIsKilledAtEachWrite":     {"TestControllerIsKilledAtAnyWrite", "TestControllerIsKilledWhileItWaitsForAHook"},
		"TestReadmeControllerIsKilledDuringARollback": {"TestControllerIsKilledDuringARollback"},
		"TestRotationsWithRandomKills":                {"TestReadmeControllerIsKilledAtRandom"},
		"TestReadmeLeaderIsKilled":                    {"TestLeaderChangesDuringARotation/killed"},
		"TestLeaderChangesDuringARotation/paused":     {"TestLeaderChangesDuringARotation/stopped"},
		"TestIncompleteInstallationIsNamed":           {"TestNoRightWithoutItsPolicy", "TestFailedUpgradeKeepsTheRights"},
		"TestAPIServerFailsOften":                     {"TestAPIServerIsDownForAMinute", "TestCachesAreLate"},
		"TestManualUpgradesEachRelease/863c0d51":      under("TestManualUpgradesEachRelease", "264b255", "b699267", "6a356932", "f2e8790d", "d492a874"), // the oldest stays, too

		"TestKarpenterLeavesTheCandidateAlone/consolidation": {"TestKarpenterLeavesTheCandidateAlone/drift"},
		"TestKarpenterLeavesTheSurgeNodeAlone/drift":         {"TestKarpenterLeavesTheSurgeNodeAlone/emptiness"},
		"TestDrainWaitsForAnotherDisruption":                 {"TestRotationWaitsForKarpentersOwnReplacement"},
		"TestWorkloadInTwoZonesKeepsAReadyPod":               {"TestRolloutInTwoPoolsKeepsOnePod"},
		"TestLostAnchorIsCleanedUpBeforeTheNextRotation":     {"TestRotationIgnoresAnnotationsThatItHasNotWritten"},
		"TestPreemptedPlaceholderIsCreatedAgain":             {"TestPreemptionDoesNotProlongTheAttempt"},

		"TestQuotaAndLimitRange":                {"TestQuotaForOnePlaceholder"},
		"TestLimitsLeaveNoRoom/no-cpus":         {"TestLimitsLeaveNoRoom/no-nodes"},
		"TestNewNodeSuitsThePods/team-label":    {"TestNewNodeSuitsThePods/instance-type"},
		"TestNewNodeSuitsThePods/host-spread":   {"TestNewNodeSuitsThePods/pod-slots"},
		"TestPodWithHostPortGetsANewNode":       {"TestNewNodeSuitsThePods/host-network"},
		"TestVolumeInARemovedZoneHoldsItsNode":  {"TestLocalVolumeHoldsItsNode"},
		"TestBarePodHoldsItsNode":               {"TestLongGracePeriodsHoldTheirNode"},
		"TestRestartedPodGetsTheOldNodeBack":    {"TestStartupTaintThatStays"},
		"TestMarksOfAnOperator/cordoned":        {"TestMarksOfAnOperator/unmarked", "TestMarksOfAnOperator/unprotected"},
		"TestDrainWaitsForAHook/hook-surgeless": {"TestDrainWaitsForAHook/hook"},
		"TestPoliciesThatTieRollBackARotation":  {"TestPoliciesThatTieStartNothing"},
		"TestHookIsNeverRemoved/hook-kept":      {"TestHookIsNeverRemoved/hook-ignored"},
		"TestDueNodesMayNotBeMarked":            {"TestSurgeNodesMayNotBeMarked"},
		"TestBrokenNodesStopAfterTheFirst": {
			"TestUpdatedOnDeleteStatefulSetFreezesThePool", "TestPodsOfAnOperatorFreezeThePool", "TestPodsThatTolerateTheDrainMustComeBack",
		},
	},
	"test/cases": {
		"TestCases/successors-are-refused":          {"TestFullNodeBesideAWebhook", "TestRightsComeAndGo"},
		"TestGentleDrains/deleted-nodeclaim":        {"TestGentleDisruptions", "TestGentleDrainInTime", "TestGentleDrains/mark-is-forbidden", "TestGentleDrains/beside-a-rotation"},
		"TestGentleDrains/kubectl-drain":            {"TestBrokenWebhook", "TestSuccessorNeverStarts", "TestGentleDrains/quota-for-one-more", "TestGentleDrains/abandoned-drain"},
		"TestCases/last-window-tries-a-pod":         under("TestCases", "webhook-counts-replicas", "budgets-take-turns", "statefulset-is-updated", "half-empty-node-is-due"),
		"TestCases/copy-of-a-pod-is-refused":        under("TestCases", "virtual-cluster", "request-for-a-pool", "variable-set-twice", "resized-pod"),
		"TestCases/urgent-image":                    under("TestCases", "own-mark-on-a-kept-node", "blocked-pod-ends-late", "consolidation-elsewhere"),
		"TestProtection/mark-follows-the-label":     {"TestProtection/label-outlasts-consolidation", "TestProtection/label-outlasts-drift", "TestUninstallEndsTheMarksOfTheLabel", "TestBadWeek"},
		"TestGentleDrains/evictions-pass":           under("TestGentleDrains", "slow-admission", "grace-period", "ansible-drain"),
		"TestCases/readme-gaps-are-named":           {"TestDrainInRounds"},
		"TestCases/quota-is-overdrawn":              under("TestCases", "successors-share-a-quota", "update-hangs-claim-ends"),
		"TestCases/only-controllers-create":         {"TestCases/webhook-reads-the-ordinal"},
		"TestProtection/successor-fits-no-node":     under("TestProtection", "successor-grows-too-late", "refusal-shows-too-late"),
		"TestCases/readme-quota-has-no-room":        {"TestAllClearNeedsEvidence"},
		"TestCasesAlone/spot-becomes-on-demand":     under("TestCasesAlone", "size-is-inherited", "several-architectures", "aks-priority-label"),
		"TestCasesAlone/smaller-instance-types":     under("TestCasesAlone", "family-changed", "min-values", "new-daemonset-on-full-nodes"),
		"TestCasesAlone/one-way-anti-affinity-size": under("TestCasesAlone", "shared-host-port"),
		"TestCasesAlone/spread-over-capacity-types": under("TestCasesAlone", "zone-skew-after-scale-in", "spread-of-one-replica"),
	},
	"test/journey": {"TestJourney": {"TestGentleDrains"}},
	"test/trial": {
		"TestCtrlCLeavesNothing/pool":                  under("TestCtrlCLeavesNothing", "lease", "policy", "deployment"),
		"TestCtrlCLeavesNothing/drain":                 under("TestCtrlCLeavesNothing", "first_node", "request", "placeholders"),
		"TestCtrlCLeavesNothing/launch_to_take_back":   under("TestCtrlCLeavesNothing", "hook", "wait_for_the_hook"),
		"TestCleanupAfterAKill/kill/policy":            under("TestCleanupAfterAKill/kill", "lease", "pool", "deployment"),
		"TestCleanupAfterAKill/kill/placeholders":      under("TestCleanupAfterAKill/kill", "first_launch", "first_node", "request", "drain"),
		"TestCleanupAfterAKill/kill/wait_for_the_hook": under("TestCleanupAfterAKill/kill", "hook", "launch_to_take_back", "removal"),
		"TestControllerLacksARight/nodes":              {"TestControllerLacksARight/pods"},
		"TestQuotaIsFull/start_two_replicas":           {"TestQuotaIsFull/replace_a_node"},
		"TestKarpenterLaunchesNoNode/a_startup_taint":  under("TestKarpenterLaunchesNoNode", "a_strange_taint", "no_cloud_controller"),
	},
	"test/vpc": {
		"TestMixedPair/264b255/etcd":                   {"TestMixedPair/264b255/s3"},
		"TestMixedPair/d492a874":                       under("TestMixedPair", "b699267", "6a356932", "f2e8790d", "863c0d51", "789e3cfc", "789e3cfc-with-onRelease"),
		"TestOnReleaseGetsItsTime/shutdown":            under("TestOnReleaseGetsItsTime", "drain", "drain-from-standby", "handover"),
		"TestTakeoverNeedsTheAddress/name-server":      under("TestTakeoverNeedsTheAddress", "store", "proxy", "second-name-server"),
		"TestUpgradeSteps/systemd":                     {"TestMixedPair/863c0d51-upgrade-steps"},
		"TestAddressAsSource/manual":                   under("TestAddressAsSource", "without-onRelease", "second-nic"),
		"TestDatabase/readers":                         {"TestDatabase/readers-and-switchovers"},
		"TestMixedPair/d492a874-upgrade-of-a-primary":  {"TestMixedPair/f2e8790d-upgrade-of-a-primary"},
		"TestMixedPair/d492a874-with-a-former-primary": {"TestMixedPair/f2e8790d-with-a-primary"},
		"TestCases/adopted-address":                    {"TestCases/adopted-address-without-role"},
		"TestCases/sick-standby":                       {"TestCases/sick-standby-and-cut-off-holder"},
		"TestCases/dormant-standby-and-dead-service":   {"TestCases/dormant-standby-and-shutdown"},
		"TestCases/check-of-the-address":               {"TestCases/check-of-the-address-and-sick-standby"},
		"TestCases/store-lost-with-holder":             {"TestCases/store-lost-with-holder-and-restart"},
		"TestCases/unfit-standby":                      {"TestCases/unfit-standby-that-observes"},
		"TestDatabase/former-primary":                  {"TestDatabase/former-primary-and-lasting-fault"},
		"TestPrice/probe-blocked":                      {"TestPrice/probe-slow-store"},
		"TestStandbys/doctor-on-replica":               {"TestStandbys/doctor-on-replica-with-command"},
		"TestStandbys/returned-holder":                 {"TestStandbys/returned-holder-without-store"},
		"TestUnansweredCall/hang":                      {"TestUnansweredCall/reset"},
		"TestTrafficInOtherClouds/azure":               {"TestSlowAzure", "TestTrafficInOtherClouds/oci"},
		"TestNoNeedlessMove/s3":                        {"TestNoNeedlessMove/etcd"},
		"TestGuideMeasuresTheGap/stopped_service":      under("TestGuideMeasuresTheGap", "power-off", "drain"),
		"TestDrainWithLateTraffic":                     {"TestDrainWithSlowRemap"},
		"TestDrainToDormantHostThatStaysDown":          {"TestCases/drain-without-successor"},
		"TestDoctorSeesAndRepairsResets":               {"TestLostElasticIPComesBack"},
		"TestDoctorWarnsOfLostWayOut":                  {"TestPrivateAddressesKeepTheWayOut"},
		"TestHalfOfATakeover":                          {"TestOneForeignRoute"},
		"TestTrafficAcrossZones/route":                 {"TestTrafficAcrossZones/Elastic_IP"},
		"TestDrainAcrossZones/Elastic_IP":              {"TestDrainAcrossZones/route"},
		"TestLateCallAcrossZones/route":                {"TestLateCallAcrossZones/Elastic_IP"},
	},
}

func under(test string, subtests ...string) (names []string) {
	for _, subtest := range subtests {
		names = append(names, test+"/"+subtest)
	}
	return names
}

func (v variants) names() []string {
	return slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(v))...)))
}

// othersIn returns the command that runs all tests of a package but these variants, and those that another stage runs.
func (v variants) othersIn(dir string, elsewhere ...string) string {
	var patterns []string
	for _, name := range append(v.names(), elsewhere...) {
		patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
	}
	return tests("./" + dir + " -skip '" + strings.Join(patterns, "|") + "'")
}

func withoutVariants(dir string, elsewhere ...string) string {
	return variantsIn[dir].othersIn(dir, elsewhere...)
}

// casesInTurns returns a command that runs all of test/cases. At once, they are more labs than two cores carry.
func casesInTurns() string {
	const inOneLab, ofTheWebhook = "^TestCases$", "^Test(Gentle|BrokenWebhook|SuccessorNeverStarts)"
	command := "code=0"
	for _, which := range []string{"-run '" + inOneLab + "'", "-run '" + ofTheWebhook + "'", "-skip '" + inOneLab + "|" + ofTheWebhook + "'"} {
		command += "; " + tests("./test/cases "+which) + " || code=1"
	}
	return command + "; test $code = 0"
}

// wholePackages runs the packages that have variants, one after the other.
func wholePackages() schedule {
	var all lane
	for _, dir := range slices.Sorted(maps.Keys(variantsIn)) {
		command := tests("./" + dir)
		if dir == "test/cases" {
			command = casesInTurns()
		}
		all = append(all, stage{name: dir, command: command})
	}
	return schedule{{all}}
}
