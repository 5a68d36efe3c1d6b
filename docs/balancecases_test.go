package docs_test

import (
	"strings"
	"testing"

	"baton/docs"
)

// caseTests has the tests of each case from other tools in testing.md.
var caseTests = map[string]string{
	"Followers are larger than their leader": "" +
		"internal/balance.TestEachReplicaHasItsOwnSize",
	"One of two disks fills up during a long job": "" +
		"planner/internal/jobs.TestJobTakesBackWhenADiskFillsUp planner/internal/jobs.TestJobChoosesTheEmptiestDisk",
	"A topic is deleted during the job": "" +
		"planner/internal/jobs.TestJobSkipsDeletedTopics",
	"One copy ends while others run to the same broker": "" +
		"planner/internal/jobs.TestJobRateStaysUntilTheLastCopy",
	"A broker's file sets a rate": "" +
		"planner/internal/jobs.TestJobThrottlesBeforeTheStartAndNotAtTheEnd",
	"A receiver dies": "" +
		"planner/internal/jobs.TestJobTakesBackWhenAReceiverDies",
	"The new leader cannot be elected": "" +
		"planner/internal/jobs.TestJobReportsAnElectionThatFails",
	"All moves concern one broker": "" +
		"planner/internal/jobs.TestJobLimitsSendersAndReceivers",
	"One disk is nearly full": "" +
		"internal/balance.TestLimitRelievesFullDiskFirst planner/internal/jobs.TestJobOrder",
	"A new broker leads only idle partitions": "" +
		"internal/balance.TestLeadersAreEvenedOutByTraffic",
	"Topics are created while a broker is emptied": "" +
		"planner/internal/jobs.TestJobKeepsNewPartitionsOffLeavingBrokers internal/balance.TestEmptiedBrokerIsNotFilledAgain",
	"The new factor is below `min.insync.replicas`": "" +
		"internal/balance.TestRefusals internal/balance.TestReviewRefusals",
	"A replica fits the broker, but none of its disks": "" +
		"internal/balance.TestEachDiskNeedsRoom planner/internal/jobs.TestJobWithoutThePermissionToChooseADisk",
	"A plan names a broker twice": "" +
		"internal/balance.TestReviewRefusals internal/balance.TestPlansAreCheckedAgain",
	"A broker is replaced": "" +
		"internal/balance.TestReplacementGetsExactlyTheReplicas",
	"Another tool changes the rate": "" +
		"planner/internal/jobs.TestJobComparesThrottlesWithZooKeeper",
	"A broker with a throttle does not answer": "" +
		"planner/internal/jobs.TestJobRemovesThrottlesThatItsPredecessorLeft planner/internal/jobs.TestJobTakesBackWhenAReceiverDies",
	"A plan has unchanged partitions": "" +
		"internal/balance.TestUnchangedPartitionsAreNoSteps",
	"A broker with replicas is offline": "" +
		"internal/balance.TestRefusals",
	"A plan puts two replicas into one rack": "" +
		"internal/balance.TestReviewRefusals internal/balance.TestSmallClusters",
	"A dead broker has to be replaced": "" +
		"internal/balance.TestReplacementGetsExactlyTheReplicas planner/internal/jobs.TestJobReplacesADeadBroker",
	"A broker that is alone in its rack is overloaded": "" +
		"internal/balance.TestCausesAreNamed",
	"Sizes are older than the running copies": "" +
		"planner/internal/jobs.TestJobCountsRunningCopiesWithTheirFullSize planner/internal/jobs.TestJobCountsFreedSpaceLate",
	"The repair of a rack would fill a disk": "" +
		"internal/balance.TestRacksAreRepairedIfThereIsRoom",
	"A broker is in maintenance": "" +
		"internal/balance.TestWhatStays internal/balance.TestReviewRefusals planner/internal/jobs.TestJobStartConditions",
	"A move is cancelled while an old replica is offline": "" +
		"planner/internal/jobs.TestJobCancelKeepsCompleteCopies",
	"One plan moves a partition several times": "" +
		"internal/balance.TestPlansAreCheckedAgain internal/balance.TestEachPartitionHasOneStep",
	"One broker is too small for any partition": "" +
		"internal/balance.TestSmallBrokerDoesNotStopTheOthers",
	"Offline partitions or excluded topics are on a broker to empty": "" +
		"internal/balance.TestEmptyBrokerMovesNothingElse cmd/controller.TestWhenAJobStarts",
}

func TestCasesFromOtherToolsHaveTheirTests(t *testing.T) {
	_, table, _ := strings.Cut(docs.Text("development/testing.md"), "| case | what Baton does | source |\n|---|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	packages, rows := map[string]map[string]bool{}, strings.Split(strings.TrimSpace(table), "\n")
	for _, row := range rows {
		name, _, _ := strings.Cut(strings.TrimPrefix(row, "| "), " | ")
		if caseTests[name] == "" {
			t.Errorf("no test is named for %q", name)
		}
		for test := range strings.FieldsSeq(caseTests[name]) {
			if why := missing(t, packages, test); why != "" {
				t.Errorf("%s: %s", why, name)
			}
		}
	}
	if len(rows) != len(caseTests) {
		t.Errorf("testing.md has %d cases, and %d have tests", len(rows), len(caseTests))
	}
}
