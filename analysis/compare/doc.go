// Package compare judges the decisions that Kafka's controller writes to ZooKeeper: would Baton have decided the same? It has no election rules of its
// own, but asks the planner. Equal decisions do not prove that either controller is right.
//
// A decision is a partition's first state, or a write with a higher leader epoch. Two decisions are the same if leader and ISR are. ZooKeeper does not
// show everything that a controller knows, so a decision counts as the same if one of these explains it:
//
//   - The controller has acted on the registrations of a moment ago.
//   - Kafka's controller needs several writes where Baton needs one: after a failover, and for a reassignment.
//   - An operator has requested the election.
//   - A broker has reported a failed log directory.
//   - A broker has requested a controlled shutdown. That is known when its registration has ended.
//
// The package does no I/O and reads no clock. A Watcher turns observed changes into Records, which the journal keeps, and Summarize adds these up.
package compare
