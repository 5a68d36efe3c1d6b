// Package check checks before a first takeover whether Baton can control the cluster, and what would change for clients
// and operators.
//
// Gather collects Facts from ZooKeeper and from every broker, without changing anything. Evaluate derives the Findings
// from them. It does no I/O, so that tests can check each rule with facts of their own.
package check
