// Package election decides which replica leads a partition after an outage, from what is known of the replicas' logs. It does no I/O and
// reads no clock.
//
// Begin with rules.go, which has the rules in their order. partition.go has what they are given, and decision.go what they return.
// log.go compares two logs, and ranking.go ranks all online ones, also for unclean elections. era.go says how leader epochs mark
// the elections that have given up records.
package election
