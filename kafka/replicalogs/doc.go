package replicalogs

// Requests, and the replicas that support them:
//
//	log end                    ListOffsets v5, replica id -2, timestamp -1    every replica whose log is open, also above the high watermark
//	log start                  the same with timestamp -2
//	epoch of the last record   from 2.7 on: Fetch v12, replica id -3, with LastFetchedEpoch: a binary search in the leader epoch cache
//	                           before, or if the cache lacks it: Fetch v10, replica id -3, at log end - 1: the header of the last batch
//	who leads a growing log    OffsetForLeaderEpoch v3, which only the leader answers
//
// Replica id -2 is Kafka's debugging consumer. Replica id -3 is a future replica, which copies the replica of its own broker to another log directory.
// Brokers limit a Fetch to the high watermark for consumers (ids -1 and -2), but not for id -3, which also works without a leader. With an authorizer,
// the requests need the permissions of a consumer: DESCRIBE and READ on the topic. The quotas of consumers apply, too.
//
// A thousand logs share each request. From 2.7 on they need two ListOffsets and about one Fetch for each binary digit of their range of
// epochs, with some 50 bytes for each log, and the broker reads no disk. An older broker reads and sends each last batch once, in responses
// of 16 MiB.
//
// The next table has the responses of each release. They come from one broker that was leader, follower or without a leader, with no committed records,
// and also after kill -9. TestReplicasAreMeasuredAboveTheHighWatermark in testbed/e2e/stories prints all responses; BATON_KAFKA selects the release.
//
//	                                            2.4.1, 2.8.2, 3.3.2, 3.9.1
//	ListOffsets -2, latest                      the log end, from leaders and followers
//	its leader epoch                            the last one that the broker has received; -1 after a restart
//	ListOffsets -2, earliest                    the log start, with the epoch of the records there (-1 if unknown)
//	ListOffsets -2, a timestamp                 the first record at or after it, also above the high watermark, with its epoch
//	ListOffsets -2, greatest timestamp (v7)     2.4.1 and 2.8.2 do not have it; 3.3.2: the offset of the greatest, with the epoch of the last log entry,
//	                                            even if that is another record; 3.9.1: offset and epoch of the first record of its batch with that timestamp
//	Fetch -2 above the high watermark           no records; NOT_LEADER_OR_FOLLOWER from followers
//	Fetch -3 at log end - 1                     the last batch; from 3.8 on OFFSET_MOVED_TO_TIERED_STORAGE if it is only in remote storage
//	Fetch -3 with LastFetchedEpoch (v12)        2.4.1 does not have it; the others and 2.7.0: where that epoch ends, and no records
//	after a restart, before any request         UNKNOWN_TOPIC_OR_PARTITION
//	then LeaderAndIsr with leader -1, or an     the log is open, complete and measurable; the epoch is rejected
//	old epoch and an offline leader
//	then LeaderAndIsr with the same epoch       accepted
//	and a leader
//
// The test logs had three epochs; the greatest timestamp in an earlier epoch than the last record; a transaction marker as the last record; no records; a
// start above 0; only deleted records; a later epoch in which the leader wrote nothing; a batch of equal timestamps. Compacted logs were not tested.
//
// Timestamps do not identify the last epoch: the record with the greatest timestamp need not be the last one, equal timestamps are ambiguous, and 3.3
// returns an epoch that is not the one of the record. Fetch with replica id -3 is exact on all four releases.
//
// Limits:
//   - A log whose records are all deleted has no last batch. Its last epoch is between the epoch at its start and the partition's.
//   - A batch in a format before 0.11 has no epoch.
//   - The leader epoch cache is trusted as far as Kafka's followers trust it when they truncate their logs.
//   - The broker must have received an UpdateMetadata for the topic and a LeaderAndIsr for the replica since its start.
//   - A killed broker may have lost the start offset of a log, which it writes once a minute. Then deleted records exist again.
//   - The last batch does not show a later epoch in which the leader wrote nothing. This has no consequences: two logs whose last records have the same epoch
//     come from the same leader, so the longer one has all records of the shorter one.
//
// If a broker registers again and still returns a leader epoch in ListOffsets, it has only lost its ZooKeeper session, and its logs are intact.
//
// Two logs diverge at the end of the last leader epoch that both have (parted.go). The leader returns the end of an epoch in its own log
// (OffsetForLeaderEpoch v3). The request has the epoch of the other log's last record. If the leader has no records of it, it returns an earlier epoch. The end
// of that epoch in the other log is found with Fetch -3, because only leaders support OffsetForLeaderEpoch. The records after it are
// lost; the number is exact. TestReturnedLeader compares it with a copy of the failed leader's log, and passed on 2.4.1, 2.8.2 and 3.9.1. The comparison fails,
// and this is reported, if it times out, if the log grows (a broker that was not offline acts as leader until it receives the new state), if the epoch of
// its last record is unknown, if the leader changes meanwhile, or if another Baton was active at the election.
