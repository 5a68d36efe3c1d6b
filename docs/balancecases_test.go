package docs_test

import (
	"strings"
	"testing"

	"baton/docs"
)

// caseTests has the tests of each case from other tools in testing.md.
var caseTests = map[string]string{
	"Followers are larger than their leader": "" +
		"internal/capacity/balance.TestEachReplicaHasItsOwnSize",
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
		"internal/capacity/balance.TestLimitRelievesFullDiskFirst planner/internal/jobs.TestJobOrder",
	"A new broker leads only idle partitions": "" +
		"internal/capacity/balance.TestLeadersAreEvenedOutByTraffic",
	"Topics are created while a broker is emptied": "" +
		"planner/internal/jobs.TestJobKeepsNewPartitionsOffLeavingBrokers internal/capacity/balance.TestEmptiedBrokerIsNotFilledAgain",
	"The new factor is below `min.insync.replicas`": "" +
		"internal/capacity/balance.TestRefusals internal/capacity/balance.TestReviewRefusals",
	"A replica fits the broker, but none of its disks": "" +
		"internal/capacity/balance.TestEachDiskNeedsRoom planner/internal/jobs.TestJobWithoutThePermissionToChooseADisk",
	"A plan names a broker twice": "" +
		"internal/capacity/balance.TestReviewRefusals internal/capacity/balance.TestPlansAreCheckedAgain",
	"A broker is replaced": "" +
		"internal/capacity/balance.TestReplacementGetsExactlyTheReplicas",
	"Another tool changes the rate": "" +
		"planner/internal/jobs.TestJobComparesThrottlesWithZooKeeper",
	"A broker with a throttle does not answer": "" +
		"planner/internal/jobs.TestJobRemovesThrottlesThatItsPredecessorLeft planner/internal/jobs.TestJobTakesBackWhenAReceiverDies",
	"A plan has unchanged partitions": "" +
		"internal/capacity/balance.TestUnchangedPartitionsAreNoSteps",
	"A broker with replicas is offline": "" +
		"internal/capacity/balance.TestRefusals",
	"A plan puts two replicas into one rack": "" +
		"internal/capacity/balance.TestReviewRefusals internal/capacity/balance.TestSmallClusters",
	"A dead broker has to be replaced": "" +
		"internal/capacity/balance.TestReplacementGetsExactlyTheReplicas planner/internal/jobs.TestJobReplacesADeadBroker",
	"A broker that is alone in its rack is overloaded": "" +
		"internal/capacity/balance.TestCausesAreNamed",
	"Sizes are older than the running copies": "" +
		"planner/internal/jobs.TestJobCountsRunningCopiesWithTheirFullSize planner/internal/jobs.TestJobCountsFreedSpaceLate",
	"The repair of a rack would fill a disk": "" +
		"internal/capacity/balance.TestRacksAreRepairedIfThereIsRoom",
	"A broker is in maintenance": "" +
		"internal/capacity/balance.TestWhatStays internal/capacity/balance.TestReviewRefusals planner/internal/jobs.TestJobStartConditions",
	"A move is cancelled while an old replica is offline": "" +
		"planner/internal/jobs.TestJobCancelKeepsCompleteCopies",
	"One plan moves a partition several times": "" +
		"internal/capacity/balance.TestPlansAreCheckedAgain internal/capacity/balance.TestEachPartitionHasOneStep",
	"One broker is too small for any partition": "" +
		"internal/capacity/balance.TestSmallBrokerDoesNotStopTheOthers",
	"Offline partitions or excluded topics are on a broker to empty": "" +
		"internal/capacity/balance.TestEmptyBrokerMovesNothingElse cmd/controller.TestWhenAJobStarts",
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
