// Command realbrokers measures how long producers wait on three real brokers with thousands of replicas each. Kafka's controller and
// Baton control the same cluster in turns. It prints a table of medians, and which of Baton's goals hold.
//
// Every partition has three replicas and min.insync.replicas=2. All time-outs are Kafka's defaults. Broker 3 is the one that fails, and it
// is never the controller. Each Baton has a standby. The files are in memory.
//
// # The probe
//
// The probe writes one record with acks=all to each of 24 busy partitions, twice a second. After an error it waits 100 ms, as Kafka's
// producer does, reads the metadata and tries again. The wait of a partition is its longest write in a scenario, with all retries. An
// interruption can begin between two writes, so a wait can be short of it by up to -interval. A shorter interval has a price: each write
// makes the followers fetch all their partitions, and at 250 ms that takes most of two cores. The scenario calm reports this load.
//
// # The scenarios
//
//	auto-rebalance     the first check of a new controller returns the leaders of broker 3
//	calm               nothing happens: the processor time without and with the probe, and the probe's usual wait
//	creation           CreateTopics for one large topic, and straight after its response Metadata on every broker
//	crash              kill -9, and then one write to every partition
//	return             broker 3 starts after the crash and after the shutdown; the time runs from its registration
//	rebalance          ElectLeaders returns the leaders of broker 3
//	shutdown           SIGTERM
//	crash-in-creation  the same as crash, when broker 1 has created a quarter of the logs of a large topic
//	floor              see below; once in a round
//	slow-crash         the same as crash, while a proxy delays each request of the controller to broker 2 by 0.5 to 2.5 s (-delay)
//	slow-shutdown      the same as shutdown, with these delays; both have their rounds after all others
//
// # The floor
//
// After a crash, no write with acks=all succeeds until the leader has a state without the dead broker in the ISR, and the remaining
// follower fetches with the new leader epoch. So both remaining brokers need one state for each partition. To measure what that takes,
// this program becomes the controller. It writes the new states to ZooKeeper in advance, kills broker 3, and sends one LeaderAndIsr
// request to each of the others while the probe runs. The floor is the time until both have responded, plus the time that one write to
// every partition takes on these two brokers when they are idle again. It contains no detection, no ZooKeeper, no metadata and no back-off.
//
// Two more times are for comparison. One is that of states, metadata and writes in a row. The other is that of the same writes before the
// crash, which is longer, because a third broker copies the records on the same cores.
package main
