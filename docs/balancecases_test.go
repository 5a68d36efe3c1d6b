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
		"internal/capacity/balance.TestEachReplicaHasItsOwnSize",
	// Cruise Control 1590: space is checked for each disk, before and during each step.
	"One of two disks fills up during a long job": "" +
		"planner/internal/jobs.TestJobTakesBackWhenADiskFillsUp planner/internal/jobs.TestJobChoosesTheEmptiestDisk",
	// Cruise Control 1350: its steps are skipped, and the other throttles are still removed.
	"A topic is deleted during the job": "" +
		"planner/internal/jobs.TestJobSkipsDeletedTopics",
	// Cruise Control 1511: the rate stays until the last one ends.
	"One copy ends while others run to the same broker": "" +
		"planner/internal/jobs.TestJobRateStaysUntilTheLastCopy",
	// Cruise Control 2078: Baton never waits for a broker to show a value.
	"A broker's file sets a rate": "" +
		"planner/internal/jobs.TestJobThrottlesBeforeTheStartAndNotAtTheEnd",
	// Cruise Control 664: the job says so, and ends the step after 15 minutes.
	"A receiver dies": "" +
		"planner/internal/jobs.TestJobTakesBackWhenAReceiverDies",
	// Cruise Control 1871: the step ends, and the election is reported.
	"The new leader cannot be elected": "" +
		"planner/internal/jobs.TestJobReportsAnElectionThatFails",
	// Cruise Control 2382: copies are limited for senders and receivers.
	"All moves concern one broker": "" +
		"planner/internal/jobs.TestJobLimitsSendersAndReceivers",
	// Cruise Control 2228: its replicas move first, also with `--max-bytes`.
	"One disk is nearly full": "" +
		"internal/capacity/balance.TestLimitRelievesFullDiskFirst planner/internal/jobs.TestJobOrder",
	// Cruise Control 1048: leaders are balanced by traffic, too.
	"A new broker leads only idle partitions": "" +
		"internal/capacity/balance.TestLeadersAreEvenedOutByTraffic",
	// Strimzi proposal 234: they avoid it, and the job checks at its end.
	"Topics are created while a broker is emptied": "" +
		"planner/internal/jobs.TestJobKeepsNewPartitionsOffLeavingBrokers internal/capacity/balance.TestEmptiedBrokerIsNotFilledAgain",
	// Strimzi proposal 101: it is refused.
	"The new factor is below `min.insync.replicas`": "" +
		"internal/capacity/balance.TestRefusals internal/capacity/balance.TestReviewRefusals",
	// Strimzi proposal 106: it goes elsewhere.
	"A replica fits the broker, but none of its disks": "" +
		"internal/capacity/balance.TestEachDiskNeedsRoom planner/internal/jobs.TestJobWithoutThePermissionToChooseADisk",
	// kafka-kit 432: Baton checks every step, and has no intermediate plans.
	"A plan names a broker twice": "" +
		"internal/capacity/balance.TestReviewRefusals internal/capacity/balance.TestPlansAreCheckedAgain",
	// kafka-kit 149: with `--to`, the new one gets exactly its replicas.
	"A broker is replaced": "" +
		"internal/capacity/balance.TestReplacementGetsExactlyTheReplicas",
	// kafka-kit 332: Baton compares with ZooKeeper, and not with its memory: it restores a removed rate, and reports a changed one.
	"Another tool changes the rate": "" +
		"planner/internal/jobs.TestJobComparesThrottlesWithZooKeeper",
	// kafka-kit 85: the throttle is removed in ZooKeeper.
	"A broker with a throttle does not answer": "" +
		"planner/internal/jobs.TestJobRemovesThrottlesThatItsPredecessorLeft planner/internal/jobs.TestJobTakesBackWhenAReceiverDies",
	// kafka-kit 192: they are no steps.
	"A plan has unchanged partitions": "" +
		"internal/capacity/balance.TestUnchangedPartitionsAreNoSteps",
	// kafka-kit 23: `balance` refuses, and names `empty-broker`.
	"A broker with replicas is offline": "" +
		"internal/capacity/balance.TestRefusals",
	// CMAK 488, kafka-tools 56: no partition loses a rack.
	"A plan puts two replicas into one rack": "" +
		"internal/capacity/balance.TestReviewRefusals internal/capacity/balance.TestSmallClusters",
	// CMAK 583: `empty-broker` uses the sizes of the other replicas.
	"A dead broker has to be replaced": "" +
		"internal/capacity/balance.TestReplacementGetsExactlyTheReplicas planner/internal/jobs.TestJobReplacesADeadBroker",
	// Kafka 1894: the proposal names the racks as the cause.
	"A broker that is alone in its rack is overloaded": "" +
		"internal/capacity/balance.TestCausesAreNamed",
	// Redpanda 29241: these count with their full size.
	"Sizes are older than the running copies": "" +
		"planner/internal/jobs.TestJobCountsRunningCopiesWithTheirFullSize planner/internal/jobs.TestJobCountsFreedSpaceLate",
	// Redpanda 15270: space comes first, and the rack is reported.
	"The repair of a rack would fill a disk": "" +
		"internal/capacity/balance.TestRacksAreRepairedIfThereIsRoom",
	// Redpanda 5894: drained brokers receive nothing.
	"A broker is in maintenance": "" +
		"internal/capacity/balance.TestWhatStays internal/capacity/balance.TestReviewRefusals planner/internal/jobs.TestJobStartConditions",
	// Redpanda 8397, LinkedIn's Kafka 442: its complete copies stay.
	"A move is cancelled while an old replica is offline": "" +
		"planner/internal/jobs.TestJobCancelKeepsCompleteCopies",
	// AutoMQ 867: each partition has one step.
	"One plan moves a partition several times": "" +
		"internal/capacity/balance.TestPlansAreCheckedAgain internal/capacity/balance.TestEachPartitionHasOneStep",
	// AutoMQ 527: the others are balanced, and this one is named.
	"One broker is too small for any partition": "" +
		"internal/capacity/balance.TestSmallBrokerDoesNotStopTheOthers",
	// Confluent's manual: `empty-broker` moves the rest, lists these, and exits with 4.
	"Offline partitions or excluded topics are on a broker to empty": "" +
		"internal/capacity/balance.TestEmptyBrokerMovesNothingElse cmd/controller.TestWhenAJobStarts",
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
