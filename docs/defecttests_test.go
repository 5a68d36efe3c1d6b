package docs_test

// defectTests has the tests that check Baton for each bug in defects.md. A key is the bug without its source.
var defectTests = map[string]string{
	"Partition states with a higher controller epoch, as after a rolled-back migration, get no leader": "" +
		"testbed/sim.TestAfterARolledBackMigration controller.TestStatesOfAHigherEpoch",
	"A claim whose reply is lost leaves `/controller` without a controller": "" +
		"node.TestNoGhostController zkstore.TestClaimWithLostReply",
	"A deletion hangs if a broker fails during it": "" +
		"controller/planner/internal/deletion/testdata/topic_deletion_sends_stop_replica_again " +
		"controller/planner/internal/deletion/testdata/topic_deletion_waits_for_an_offline_broker " +
		"controller/planner/internal/outbox.TestDeleteReplicaIsSentAgainUntilAnswered",
	"A topic on brokers that do not exist cannot be deleted": "" +
		"controller/planner/internal/deletion/testdata/topic_deletion_of_brokers_that_never_existed " +
		"controller/planner/internal/deletion/testdata/delete_topic_that_never_had_a_leader",
	"One bad entry in `/admin/reassign_partitions` blocks all others": "" +
		"controller/planner/internal/reassign/testdata/legacy_reassignment " +
		"controller/planner/internal/reassign/testdata/reassignment_of_a_deleted_topic " +
		"zkstore/znode.TestOneInvalidReassignmentBlocksNoOther zkstore.TestLegacyReassignmentsShrink zkstore.TestNothingIsLostOverAReconnect",
	"ISR notifications above `jute.maxbuffer` keep every controller from starting": "" +
		"zkstore.TestISRChangeBacklog zkstore.TestBatchesAreBoundedInBytes",
	"The controller can deadlock when its session expires": "" +
		"node.TestASessionThatEndsWhileAWriteWaits zkstore.TestExpiry controller.TestAHangingCommitDoesNotHoldUpOthers",
	"AlterPartition gets UNKNOWN_SERVER_ERROR when the controller has lost the role": "" +
		"controller.TestAFencedWriteIsAnsweredAndEndsTheTerm controller/planner/testdata/role_lost_answers_everything " +
		"controller/planner/internal/elections/testdata/elect_role_lost",
	"Queued requests of brokers get no reply when the session expires, so the brokers wait for their time-out": "" +
		"controller.TestEveryCallIsAnsweredAtTheEnd node.TestASessionThatEndsWhileAWriteWaits " +
		"kafka/server.TestUpdateFeaturesRefusesInKafkasWords",
	"An exception in ElectLeaders leaves the client without a reply": "" +
		"controller/planner/internal/elections/testdata/elect_preferred_answers_after_the_brokers " +
		"controller/planner/internal/elections.TestElectionsWithoutALeader",
	"ControlledShutdown of a broker that the controller has not seen yet fails with UNKNOWN_SERVER_ERROR": "" +
		"controller/planner/internal/brokers/testdata/controlled_shutdown_moves_leaders_before_answering",
	"A broker that restarts during a failover of the controller stays in the ISR": "" +
		"controller/planner/testdata/restart_loses_leadership_and_isr_membership " +
		"controller/planner/testdata/restart_missed_by_the_broker_list_is_detected",
	"A request that a broker rejects before it knows its own epoch is never sent again": "" +
		"controller/planner/testdata/stale_broker_epoch_rereads controller/planner.TestAPartitionMissingInTheResponseIsSentAgain",
	"After a failover, the old controller can still command a broker that has not heard from the new one": "" +
		"node/internal/term.TestTheGateNeedsTermAndLease zkstore.TestLeaseEndsBeforeTheSession zkstore.TestFencedCommit",
	"If the reply to an ISR change is lost, the leader cannot change the ISR until the next leader epoch": "" +
		"zkstore.TestUnknownOutcomes zkstore.TestCommitWithLostReply controller/planner/testdata/alter_behind_gets_current_state",
	"An existing `state` znode keeps a new partition offline until the next failover": "" +
		"controller/planner/internal/topics/testdata/existing_state_of_a_new_partition_is_used zkstore.TestCreateStates",
	"A lost reply to an election costs one more leader epoch": "" +
		"zkstore.TestUnknownOutcomes",
	"An ISR change that is newer than the controller's cache gets NOT_CONTROLLER again and again": "" +
		"controller/planner/testdata/alter_ahead_rereads controller/planner/testdata/leader_below_27_is_faster_than_the_election",
	"One request that cannot be built blocks all later ones": "" +
		"controller/planner/internal/kernel/testdata/failed_write_waits_before_it_is_tried_again zkstore.TestConflictInTheMiddleIsTakenOut",
	"One unreadable broker registration hides all changes of brokers": "" +
		"controller/planner/testdata/bad_broker_keeps_last_good controller/planner.TestUnreadableBrokerIsKept zkstore.TestLoadAndRun " +
		"kafka/channel.TestBrokerWithoutTheListenerHarmsNobody",
	"A new topic with the id of another one keeps all topics that were created with it from starting": "" +
		"controller/planner/internal/topics/testdata/topic_with_the_id_of_another controller/planner/internal/topics.TestTheOlderTopicKeepsTheID",
	"A partition with an empty replica list breaks the auto leader rebalance": "" +
		"controller/planner/internal/topics.TestInvalidManualAssignments zkstore/znode.TestDecodeTopic " +
		"controller/planner/internal/topics/testdata/bad_topic_keeps_last_good",
	"A LeaderAndIsr that a broker answers with an error is not sent again": "" +
		"controller/planner/internal/outbox/testdata/unanswered_request_is_sent_again_with_newest_state " +
		"controller/planner/internal/outbox/testdata/known_leader_epoch_counts_as_delivered " +
		"controller/planner.TestStopReplicaIsSentAgainAfterAnError",
	"A follower can be sent a leader that it does not know yet. It ignores that, and reports success": "" +
		"controller/planner/internal/outbox/testdata/follower_gets_the_live_list_before_its_new_leader " +
		"controller/planner/internal/outbox/testdata/unanswered_live_list_is_sent_again",
	"StopReplica with a stale epoch hangs a deletion until the broker restarts": "" +
		"controller/planner/internal/outbox.TestDeleteReplicaIsSentAgainUntilAnswered " +
		"controller/planner/internal/deletion/testdata/topic_deletion_sends_stop_replica_again",
	"If the controller fails during a deletion, the topic's configuration can stay for the next topic with that name": "" +
		"zkstore.TestConfigurationOfADeletedTopicGoesWithItsMarker zkstore.TestMarkerGoesLast " +
		"controller/planner/internal/deletion/testdata/topic_deletion_is_resumed",
	"A topic that was removed in ZooKeeper and is created again, automatically or by CreateTopics, does not start": "" +
		"testbed/e2e/stories.TestATopicIsRemovedByHand testbed/sim.TestARemovedTopicContinuesWhenAClientAsksForIt " +
		"controller/planner/internal/topics/testdata/topic_removed_by_hand_and_recreated testbed/sim.TestARemovedTopicIsCreatedByRequest " +
		"controller/planner/internal/topics/testdata/topic_removed_by_hand_and_created_by_request",
	"A topic that is deleted and created again between two reads keeps its old id": "" +
		"zkstore.TestRecreatedTopic controller/planner/internal/topics.TestARecreatedTopicIgnoresEarlierWrites",
	"A partition whose `state` znode was removed gets no new leader": "" +
		"controller/planner/internal/topics/testdata/state_removed_by_hand",
	"Partitions that are added during a deletion are removed without a version check": "" +
		"controller/planner/internal/deletion/testdata/topic_deletion_reverts_added_partitions",
	"Old tools remove a topic's id, and brokers refuse the next one": "" +
		"testbed/sim.TestAnOldToolRewritesATopic controller/planner/internal/topics/testdata/topic_rewritten_by_an_old_tool",
	"A reassignment loses the topic's id": "" +
		"zkstore.TestTopicsAndProducerIDs controller/planner/internal/topics/testdata/auto_created_topic_with_baton_is_repaired_before_init",
	"Brokers are not told that a broker without replicas is offline": "" +
		"controller/planner/internal/deletion/testdata/topic_deletion_waits_for_an_offline_broker " +
		"controller/planner/testdata/broker_without_replicas",
	"Offline replicas enter the ISR": "" +
		"controller/planner/testdata/alter_errors controller/planner/testdata/restarted_follower_is_unproven",
	"Restarted followers enter the ISR without their records": "" +
		"controller/planner/testdata/restarted_follower_is_unproven controller/planner/testdata/restarted_follower_and_a_leader_up_to_31",
	"A late StopReplica deletes a replica that was assigned again": "" +
		"controller/planner/internal/outbox.TestDeleteReplicaReturnsTheBrokersErrorCode " +
		"controller/planner/internal/reassign/testdata/reassignment_cancelled",
	"Replicas of a reassignment are not created while a log directory is offline": "" +
		"controller/planner/internal/reassign/testdata/reassignment_moves_one_replica",
	"Metadata has an old leader epoch after a reassignment": "" +
		"controller/planner/internal/reassign/testdata/reassignment_moves_one_replica",
	"Leaders that write their ISR themselves delay a reassignment": "" +
		"controller/planner/internal/reassign/testdata/reassignment_reads_isr_changes_of_leaders_below_27",
	"Elections treat a restarted replica as in sync": "" +
		"controller/planner/internal/elections/testdata/elect_restarted_and_stopping_replicas_are_not_elected partition.TestElectExhaustively",
	"The controller keeps using the old address of a broker that has changed it without a restart": "" +
		"controller/planner/testdata/endpoint_change_opens_a_new_channel",
	"A reassignment writes the topic's znode once for each partition": "" +
		"controller/planner/internal/reassign/testdata/reassignments_share_a_write",
	"Elections send ZooKeeper one request for each partition": "" +
		"zkstore.TestSetStatesAreBatched controller.TestAHangingCommitDoesNotHoldUpOthers",
	"Many requested elections delay all other work": "" +
		"controller/planner/internal/elections.TestElectionsRunInBatches " +
		"controller/planner/internal/elections.TestRebalanceChecksPartitionsInBatches",
	"Each failover raises the leader epoch of offline partitions": "" +
		"controller/planner/testdata/offline_partition_keeps_its_epoch_at_a_takeover",
}
