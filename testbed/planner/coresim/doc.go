// Package coresim runs the planner's Machine in a world that is a function of its
// seed: a model ZooKeeper, model brokers with logs, a network that loses and delays,
// several Batons and a broker's own controller as competitor. There is no goroutine, no
// real clock and no map whose order matters; the same seed gives the same trace.
//
// After every write and every request the invariants are checked, and
// when the faults have stopped, that everything has become well again (check.go).
// Runs with jobs also have brokers and disks that stay dead (jobs.go). Other runs add a
// situation, such as stalls.go or gaps.go; fingerprint.go lists the kinds of runs. Package judge has the rules for losses, for
// their reports and for waits, and the classes of failures.
//
// What is modelled only as far as decisions depend on it: znodes are typed values and
// not bytes; brokers handle the controller's requests as Kafka 3.x does; a log is a list
// of (epoch, record) pairs.
package coresim
