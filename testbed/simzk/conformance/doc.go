// Package conformance tests that simzk behaves like ZooKeeper: the same cases run on both.
//
// A case is a function of an Env, which has the server's address and version, and a root znode for this case. Cases use a connection without a client
// library (Raw), on which they see error codes, zxids and the order of events and replies, or the client of go-zookeeper, or the Java client. A case can
// require a version. On an older server its Older runs instead, so that the older behaviour is tested too.
//
// simzk behaves like 3.8.4. Where versions differ, a case asks Env.AtLeast and tests both behaviours.
package conformance
