// Package planner makes all decisions of the controller: [Machine.Step] takes one [api.Event] and returns an [api.Plan], which describes
// writes, requests and replies as data. It does no I/O, reads no clock and starts no goroutine. The same events always give the same
// plans.
//
// A change reaches ZooKeeper first, then the image, then the brokers. The writes of a Plan are made under the Fence. Their results arrive
// as an [api.Committed] event, which changes the image. Brokers are sent the difference between the image and what they have
// acknowledged.
//
// # Messages
//
// Package api declares them. An [api.Claimed] event activates a machine. Other events bring what ZooKeeper has, such as
// [api.BrokersChanged] and [api.TopicsChanged], what brokers have answered, such as [api.BrokerReplied] and [api.Measured], and the time,
// [api.Tick]. An [api.Call] is a request of a broker, a client or an operator, and gets exactly one [api.Reply].
//
// # Layers
//
// This package is the top layer, and its areas keep no state. It passes each event to the areas that it concerns, and asks them in order
// for a partition's next state. Begin with machine.go and settle.go, then read rules.go and results.go. Each package in internal imports
// only those after it in this list, and wire.go gives it what it can reach:
//
//	clients    SCRAM credentials, producer ids
//	insync     the ISR changes of leaders, stuck ISRs, replicas without their oldest records
//	forget     forget-broker, and the return of a forgotten broker
//	restore    restores of ZooKeeper, unknown logs and their adoption
//	topics     topic znodes, new topics and partitions, topics that were removed by hand
//	jobs       the steps and throttles of a job
//	elections  requested elections, the auto leader rebalance, drains
//	reassign   reassignments, and the deletion of removed replicas
//	deletion   topic deletion
//	logs       elections by a comparison of logs, unclean recovery
//	brokers    suspected, stalled, stopping and forgotten brokers
//	kernel     the image, the plan, the scheduler, reads and writes in flight, and what the next Baton has to know
//	outbox     what each broker still has to be sent
//
// A package has one or a few areas, and its Env is all that they can reach. wire.go also has the order in which areas are called. The
// outbox alone knows what brokers have been sent. The Verify method of an area has what holds between any two steps, and the scenarios and
// the planner's simulation check it after each one. Tests lie beside their package, and scenarios in its testdata.
//
//	event → image → rules → writes        what should the partition's state be?
//	          ↓
//	        outbox → requests             what does each broker still have to be sent?
//	          ↓
//	        responses → facts → areas     what have brokers said?
//
// Brokers with a protocol below 2.7-IV2 write ISRs themselves. So the image may be behind ZooKeeper, and every write depends on a version.
//
// # Debugging
//
//   - No leader, or the wrong one: rules.go and package partition. `baton explain` and `baton why` show the decision.
//   - The wrong leader or wait after an outage: partition/election/rules.go. internal/logs/comparison_facts.go gathers its input.
//   - A preferred election, a drain or the end of a step waits after a failover or a restart: internal/kernel/log_starts.go, and
//     node/internal/logstart/awaited.go.
//   - Leaders do not move to a broker that is in sync: internal/kernel/successors.go.
package planner
