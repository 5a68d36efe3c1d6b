// Package leaderends stores where the logs of leaders end. If a leader fails and a replica with fewer records replaces it, the loss can be estimated.
// After an outage, the sampled high watermarks show whether replicas have lost records. The package only reads from brokers.
//
// While a Baton is the active controller, a sampler reads the ends of all logs with a leader in rounds, with a limit per second. It sends each
// broker requests with many partitions over one connection. A broker that does not respond does not delay the others, and has no samples until
// it responds. A round waits up to two seconds while the controller sends brokers requests with many partitions: a failover has priority.
//
//   - ListOffsets v5 with replica id -2 and timestamp -1 returns the end of the leader's log, above the high watermark. The request has the leader
//     epoch, so only the leader of that epoch responds.
//
//   - OffsetForLeaderEpoch v3 returns where an epoch begins in its log. This is read for the leader's epoch and the two before, one in each round.
//     These offsets do not change while the same broker leads.
//
//   - ListOffsets v5 with the replica id of a consumer returns the high watermark. Records below it were acknowledged to producers with acks=all.
//
// If the log of a new leader ends before the high watermark that an earlier leader had, records are lost. The start offset of its epoch is the exact
// end, whatever was written since. If the leader does not know that offset, the end of its log is compared instead.
//
// The samples are in a Book, which belongs to the process. A standby fills it, too, with the leaders from its standby cache, so that a
// failover or a handover loses no samples. That costs ZooKeeper nothing, and the Batons exchange nothing. A standby reports no losses. What
// another controller may have made untrue is dropped (inherit.go): the samples of a recreated topic, and a high watermark from before an
// election that may have accepted a loss.
//
// The samples also show whether writes go on. Only if they may have stopped, followers are read, too (stalls.go). And they show
// whether a leader leads at all. Only if it may not, it is asked again (leaders.go). Some rounds also ask as a consumer (consumers.go).
//
// A partition takes at most 256 bytes (mark), and its number is the index. The mark of an offline leader is kept until the partition has a
// leader again.
package leaderends
