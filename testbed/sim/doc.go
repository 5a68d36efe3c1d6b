// Package sim runs real Batons (node.Node) with the embedded ZooKeeper and simulated brokers, with in-memory connections and the fake
// time of testing/synctest: a minute of faults takes milliseconds.
//
// All families of seeds share one world (world.go, cluster.go) and its judges (run.go). A family has a layout, and events with weights
// (events.go). Brokers, the network and ZooKeeper record the condition of each broker (conditions.go), and the judges read that record.
//
// In the ordinary seeds (schedule.go, faults.go), brokers and Batons crash, stop, pause and restart. Connections are cut, freeze or are
// slow. ZooKeeper loses responses, delays them, lags or expires sessions. A Baton misses changes of a broker, or is still connected to
// brokers after its session has expired.
//
// In half of the seeds, an operator creates, expands and deletes topics, starts and cancels reassignments, and elects leaders
// (operations.go).
//
// In seven of eight seeds, an operator starts a job, and pauses, resumes or cancels it, or hands the role back (jobs.go). Another tool sets
// throttles meanwhile (job_throttles.go). No copy may take a disk beyond its limit (job_disks.go), and after the faults the job has to end,
// or to name a true cause (job_end.go). In two of five seeds, a broker or disk then fails for good during a job, and another job
// follows (job_failures.go).
//
// The seed also chooses what real clusters differ in (variety.go): the brokers' releases, also mixed, the size of records, and idle and
// empty partitions. In one situation, brokers need minutes for their first LeaderAndIsr. The brokers' cluster-wide settings change under
// the running Batons (settings.go).
//
// In other runs, an operator only obeys the verdict (operator.go, operator_steps.go), after up to three lasting failures among jobs,
// drains and failovers (operator_events.go). The end has to be as good as the hardware allows (operator_judge.go). TestObeyingOperator in
// cmd/controller runs these seeds, with the real command line.
//
// The files *_seeds_test.go have the other families: Baton's own mechanisms meet, automatic repair works without an operator, a broker
// stalls, brokers with hundreds of partitions are slow, ZooKeeper is restored from a backup, and verdicts are compared with a producer.
//
// conflicts.go tests batches of writes in which some states were changed by others.
//
// At a crash point (crash.go, crash_faults.go), one operation runs, and one fault hits the active Baton at one of its writes to
// ZooKeeper or requests to a broker. TestCrashPoints runs all of them, also those of a job, its cancellation and a hand-back
// (crash_jobs.go).
//
// images.go tests takeovers by a standby whose cache of topics and partition states lags, is slow or is cut off while states are
// written, in some runs 10,000 of them. large.go has the faults of crash points hit a large change, during which standbys do not watch states.
//
// TestBudget counts the requests, bytes and allocations of one fixed change.
//
// In some seeds there is a situation (situations.go), a combination of faults that lasts: everything restarts while a broker had been dead for
// long, the active Baton reaches ZooKeeper but no broker, and others. The yardstick (yardstick.go) checks all the time that no partition waits
// longer for a leader, or for an in-sync replica, than under Kafka's own controller. moves.go checks that the role
// does not move while the active Baton can do all that its successor could. leaderless.go bounds each outage, also beside flapping brokers
// and over failovers. reports.go compares Baton's reports of losses with the logs. writes.go and oldest_records.go have the other judges,
// and failures.go says which of their messages end a run.
//
// Package zkhistory checks each ZooKeeper transaction. network.go checks each control request when it is sent: the session that claimed
// its controller epoch must still exist, and no state in it may have been replaced before that claim (sent_states.go). After the faults
// end, the cluster must become healthy (settle.go): every partition has a leader and a full ISR, all operations are complete, and each
// broker has the metadata that is in ZooKeeper and exactly the logs of its replicas. All records that an idempotent producer got
// acknowledged can be read once and in order.
//
// Brokers lose unflushed records or whole disks (losses.go), but never the last copy of an acknowledged record, whether that is in the ISR
// or not. Some runs end with a disaster (disaster.go), which spares no copy: brokers lose any disks, register long before they answer, or
// never return. In the other runs, a broker that is out of sync is the only one online at the end. lost_records.go judges each record that
// a leader lacks. Package exemption has the table of what the checks allow.
//
// # Repeating a run
//
// The schedule depends only on the seed. The rest of a run also depends on the order in which goroutines run. Three measures keep this
// effect small. The delay of a message depends only on the seed, the connection and the message's number (simbroker.Memory.Delay), so
// hardly any two messages arrive at the same moment. Each seed runs in a process with one thread. Random choices in the code itself are
// derived from the clock. The order of map keys, of timers with the same time and of the ready cases of a select still varies.
//
// A failed run writes a trace (trace.go) and prints the command that repeats it. The trace has the faults and ZooKeeper's transactions.
// If only one seed runs, it also has requests to brokers and the logs of Batons and brokers.
package sim
