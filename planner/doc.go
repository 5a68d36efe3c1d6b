// Package planner makes all decisions of the controller: [Machine.Step] takes one [Event] and returns a [Plan], which describes writes,
// requests and replies as data. It does no I/O, reads no clock and starts no goroutine. The same events always give the same plans.
//
// A change reaches ZooKeeper first, then the image, then the brokers. The writes of a Plan are made under the Fence. Their results arrive
// as a [Committed] event, which changes the image. Brokers are sent the difference between the image and what they have acknowledged.
//
// # Messages
//
// A [Claimed] event activates a machine. Other events bring what ZooKeeper has, such as [BrokersChanged] and [TopicsChanged], what brokers
// have answered, such as [BrokerReplied] and [Measured], and the time, [Tick]. A [Call] is a request of a broker, a client or an operator,
// and gets exactly one [Reply]. These types are aliases. Their fields are documented where they are declared:
//
//	go doc baton/planner/internal/api Plan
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
//	api        the messages
//	outbox     what each broker still has to be sent
package planner
