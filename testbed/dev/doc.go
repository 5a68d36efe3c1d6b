// Package dev is a demo cluster in one process, which needs only Go: an embedded ZooKeeper, simulated brokers, and real Batons
// (node.Node), on loopback ports, so that any Kafka client can connect.
//
// World (world.go) has the parts and makes them fail: actions.go brokers, baton.go Batons, elect.go elections, network.go
// connections. explain.go says why a partition is offline. Batons run with a Cluster (cluster.go): simulated (simulated.go), or real
// Kafka brokers from testbed/e2e/demo. Story (story.go) runs a scripted demo, Prompt (prompt.go) runs commands. Both end with Finish
// (finish.go), which checks what was written to ZooKeeper (testbed/judge/zkhistory) and which records can be read. Both can play the scenes
// (scene.go): a power failure (power.go), a rolling restart (rolling.go), and the restore of ZooKeeper (restore.go).
//
// This is not for production: the embedded ZooKeeper and the brokers keep their data only in memory.
package dev
