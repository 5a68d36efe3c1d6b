// Package simbroker simulates a Kafka broker in ZooKeeper mode, as a controller and simple clients see it. The broker registers and
// checks LeaderAndIsr, UpdateMetadata and StopReplica like a real one of the release in its Options, from 2.4 to 3.9. It leads and follows
// partitions, with logs that lag, catch up and are truncated by leader epoch. It sends AlterPartition, AllocateProducerIds and
// ControlledShutdown to the controller, and serves Produce and Fetch.
//
// One goroutine owns a broker's state (loop.go). Connections, fetchers and the channels to the controller have their own goroutines,
// which only do I/O and post the results to the loop. Time comes from package time, and connections from Network and a ZooKeeper
// dialer. So with Memory, a whole cluster runs in a testing/synctest bubble.
//
// NN_name.go implements the API with key NN. The checks of control requests are in 04_leader_and_isr.go, 05_stop_replica.go,
// 06_update_metadata.go and accept.go. internal/conformance compares the answers with those of real brokers, and lists the differences.
//
// LeaderAndIsr can take the time that its states and new logs cost a real broker (costs.go, control_queue.go).
//
// Listeners can use TLS and SASL (security.go), and the broker can log in to a protected ZooKeeper. Permissions and quotas come from its
// Options, not from ZooKeeper.
//
// Followers obey the throttles in ZooKeeper (throttle.go, config_changes.go). A log can stand for a large one, whose copy takes time and
// space (old_records.go). The files of a deleted replica stay for a minute (space.go).
//
// Not supported, because no decision of a controller depends on them: coordinators, quotas for other requests than Fetch, leaders'
// throttles, fetch sessions, message formats before v2, moves between log directories, KRaft. Tests on real brokers cover compaction,
// retention and remote storage. A search for an offset by timestamp finds the batch, not the exact record. Disk is in memory, but outlives
// the broker's process.
//
// The conformance suite does not cover the requests that a broker sends to the controller. They follow the rules of 3.9 in all releases,
// except that leaders write ISR changes to ZooKeeper before protocol 2.7. So even a broker with a protocol before 3.0 sends
// AllocateProducerIds, where a real one writes to ZooKeeper. Tests on real brokers cover that write.
package simbroker
