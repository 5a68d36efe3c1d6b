// Package election decides which replica leads a partition after an outage, from what is known of the replicas' logs.
//
// log.go compares two logs, and ranking.go ranks all online ones.
package election
