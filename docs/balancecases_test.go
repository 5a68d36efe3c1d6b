package docs_test

import (
	"strings"
	"testing"
)

// caseTests has the cases that users of other tools for moving replicas have met, and the tests of each. A comment has the source, and what
// Baton does. A number is an issue, a pull request or a proposal of that project.
var caseTests = map[string]string{
	// Cruise Control 2155: each broker counts its own replica's size.
	"Followers are larger than their leader": "" +
		"analysis/balance.TestEachReplicaHasItsOwnSize",
	// Cruise Control 1590: space is checked for each disk, before and during each step.
	"One of two disks fills up during a long job": "" +
		"controller/planner/internal/jobs.TestJobTakesBackWhenADiskFillsUp controller/planner/internal/jobs.TestJobChoosesTheEmptiestDisk",
	// Cruise Control 1350: its steps are skipped, and the other throttles are still removed.
	"A topic is deleted during the job": "" +
		"controller/planner/internal/jobs.TestJobSkipsDeletedTopics",
	// Cruise Control 1511: the rate stays until the last one ends.
	"One copy ends while others run to the same broker": "" +
		"controller/planner/internal/jobs.TestJobRateStaysUntilTheLastCopy",
	// Cruise Control 2078: Baton never waits for a broker to show a value.
	"A broker's file sets a rate": "" +
		"controller/planner/internal/jobs.TestJobThrottlesBeforeTheStartAndNotAtTheEnd",
	// Cruise Control 664: the job says so, and ends the step after 15 minutes.
	"A receiver dies": "" +
		"controller/planner/internal/jobs.TestJobTakesBackWhenAReceiverDies",
	// Cruise Control 1871: the step ends, and the election is reported.
	"The new leader cannot be elected": "" +
		"controller/planner/internal/jobs.TestJobReportsAnElectionThatFails",
	// Cruise Control 2382: copies are limited for senders and receivers.
	"All moves concern one broker": "" +
		"controller/planner/internal/jobs.TestJobLimitsSendersAndReceivers",
	// Cruise Control 2228: its replicas move first, also with `--max-bytes`.
	"One disk is nearly full": "" +
		"analysis/balance.TestLimitRelievesFullDiskFirst controller/planner/internal/jobs.TestJobOrder",
	// Cruise Control 1048: leaders are balanced by traffic, too.
	"A new broker leads only idle partitions": "" +
		"analysis/balance.TestLeadersAreEvenedOutByTraffic",
	// Strimzi proposal 234: they avoid it, and the job checks at its end.
	"Topics are created while a broker is emptied": "" +
		"controller/planner/internal/jobs.TestJobKeepsNewPartitionsOffLeavingBrokers analysis/balance.TestEmptiedBrokerIsNotFilledAgain",
	// Strimzi proposal 101: it is refused.
	"The new factor is below `min.insync.replicas`": "" +
		"analysis/balance.TestRefusals analysis/balance.TestReviewRefusals",
	// Strimzi proposal 106: it goes elsewhere.
	"A replica fits the broker, but none of its disks": "" +
		"analysis/balance.TestEachDiskNeedsRoom controller/planner/internal/jobs.TestJobWithoutThePermissionToChooseADisk",
	// kafka-kit 432: Baton checks every step, and has no intermediate plans.
	"A plan names a broker twice": "" +
		"analysis/balance.TestReviewRefusals analysis/balance.TestPlansAreCheckedAgain",
	// kafka-kit 149: with `--to`, the new one gets exactly its replicas.
	"A broker is replaced": "" +
		"analysis/balance.TestReplacementGetsExactlyTheReplicas",
	// kafka-kit 332: Baton compares with ZooKeeper, and not with its memory: it restores a removed rate, and reports a changed one.
	"Another tool changes the rate": "" +
		"controller/planner/internal/jobs.TestJobComparesThrottlesWithZooKeeper",
	// kafka-kit 85: the throttle is removed in ZooKeeper.
	"A broker with a throttle does not answer": "" +
		"controller/planner/internal/jobs.TestJobRemovesThrottlesThatItsPredecessorLeft " +
		"controller/planner/internal/jobs.TestJobTakesBackWhenAReceiverDies",
	// kafka-kit 192: they are no steps.
	"A plan has unchanged partitions": "" +
		"analysis/balance.TestUnchangedPartitionsAreNoSteps",
	// kafka-kit 23: `balance` refuses, and names `empty-broker`.
	"A broker with replicas is offline": "" +
		"analysis/balance.TestRefusals",
	// CMAK 488, kafka-tools 56: no partition loses a rack.
	"A plan puts two replicas into one rack": "" +
		"analysis/balance.TestReviewRefusals analysis/balance.TestSmallClusters",
	// CMAK 583: `empty-broker` uses the sizes of the other replicas.
	"A dead broker has to be replaced": "" +
		"analysis/balance.TestReplacementGetsExactlyTheReplicas controller/planner/internal/jobs.TestJobReplacesADeadBroker",
	// Kafka 1894: the proposal names the racks as the cause.
	"A broker that is alone in its rack is overloaded": "" +
		"analysis/balance.TestCausesAreNamed",
	// Redpanda 29241: these count with their full size.
	"Sizes are older than the running copies": "" +
		"controller/planner/internal/jobs.TestJobCountsRunningCopiesWithTheirFullSize " +
		"controller/planner/internal/jobs.TestJobCountsFreedSpaceLate",
	// Redpanda 15270: space comes first, and the rack is reported.
	"The repair of a rack would fill a disk": "" +
		"analysis/balance.TestRacksAreRepairedIfThereIsRoom",
	// Redpanda 5894: drained brokers receive nothing.
	"A broker is in maintenance": "" +
		"analysis/balance.TestWhatStays analysis/balance.TestReviewRefusals controller/planner/internal/jobs.TestJobStartConditions",
	// Redpanda 8397, LinkedIn's Kafka 442: its complete copies stay.
	"A move is cancelled while an old replica is offline": "" +
		"controller/planner/internal/jobs.TestJobCancelKeepsCompleteCopies",
	// AutoMQ 867: each partition has one step.
	"One plan moves a partition several times": "" +
		"analysis/balance.TestPlansAreCheckedAgain analysis/balance.TestEachPartitionHasOneStep",
	// AutoMQ 527: the others are balanced, and this one is named.
	"One broker is too small for any partition": "" +
		"analysis/balance.TestSmallBrokerDoesNotStopTheOthers",
	// Confluent's manual: `empty-broker` moves the rest, lists these, and exits with 4.
	"Offline partitions or excluded topics are on a broker to empty": "" +
		"analysis/balance.TestEmptyBrokerMovesNothingElse cmd/controller.TestWhenAJobStarts",
}

func TestCasesFromOtherToolsHaveTheirTests(t *testing.T) {
	packages := map[string]map[string]bool{}
	for name, tests := range caseTests {
		for test := range strings.FieldsSeq(tests) {
			if why := missing(t, packages, test); why != "" {
				t.Errorf("%s: %s", why, name)
			}
		}
	}
}
