// Command powerfailures plays the same power failures on real brokers under Kafka's controller, under KRaft and under Baton, one cluster at
// a time, and prints a table of what was lost. The exit code is 1 if Baton has lost something that a timely broker had, or has not reported
// a loss although a broker had the records or some log was short. It is 2 if a seed could not be played to its end. The logs of such a seed
// stay in testbed/e2e/logs.
//
// # A failure
//
// Three brokers serve an idempotent producer, a transactional producer and three consumer groups. Then two or all brokers are killed at the
// same moment, in some failures with both Batons and always with the consumers. ZooKeeper and the producers keep running. Logs lose their
// ends, and a disk may be emptied. When the sessions have expired, the Batons start, and then one broker after the other. All but the
// first one may be slow: they start between the end of Baton's short wait, which has its default, and that of its long one. Or the last one
// is late: it starts after the long wait. The seed alone decides all of that (schedule.go).
//
// KRaft has one separate controller, which keeps running as ZooKeeper does, and eligible leader replicas. An emptied disk is formatted
// before the sessions have expired.
//
// If a controller leaves the decision to an operator although all brokers are online, this program asks for an unclean election, and counts
// that. Under Baton, it asks for the longest log.
//
// Two chosen failures have a cluster and rows of their own. All brokers and Batons lose power, and only a broker with short logs returns
// within the short wait. Then the last in-sync replica loses records after its peers have shut down.
//
// # What is counted
//
// The logs are read from the disks before the damage, after it, and when all replicas are in sync again. A record is lost if the leader's
// log lacks it then. The disks after the damage tell who had it (judge.go). A broker is timely if it has kept running, or has registered
// within Baton's long wait after the first one that returned.
//
// Clients get no offsets of transaction markers, or of the records in __consumer_offsets and __transaction_state. So these internal records
// count if all replicas had them before the damage.
//
// A transaction is broken if it is committed in only some of its partitions, or if its end there contradicts the producer's commit or
// abort. An offset went back if the coordinator returns a lower one than in the last commit that it has acknowledged. A partition is
// offline while no broker answers ListOffsets for it, which includes the time without power.
package main
