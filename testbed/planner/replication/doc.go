// Package replication is a model of how Kafka replicates one partition. It says which replica should lead after an outage, and shares no
// code with Baton.
//
// The model enumerates all histories up to a bound (partition.go), ends each with every possible outage (outage.go), and groups the results
// by what a controller can see (views.go). A choice of a leader is wrong if another one is never worse and sometimes better. The tests show
// each view to the planner.
//
// The model has no reassignment, no compaction, and no former leader that goes on beside a new one.
package replication
