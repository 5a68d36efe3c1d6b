// Package search tries all schedules of a few faults against the real planner, for one partition and one thing that Baton starts.
//
// A run delivers writes, requests and answers one by one, and a fault can come between any two of them. The planner is deterministic and
// cannot be copied, so each schedule is played from the start. judge.go compares the end of a run with the end of the same faults without
// Baton's action. There are no exemptions. outage_test.go does the same for a failover during the election after an outage.
//
// The package uses only the exported API of the planner, so it also runs on other versions of it.
package search
