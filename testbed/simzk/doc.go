// Package simzk is an in-memory server for ZooKeeper 3.8's wire protocol, for `baton dev` and for tests.
//
// It is one process with one copy of the data, without a log and without a quorum. Data that has to survive belongs on a real ensemble.
//
// # Supported
//
//   - Sessions: negotiated timeouts, expiry in ticks, reconnection with the password, ephemeral znodes.
//   - SASL DIGEST-MD5 for the users in Options, and Options.RequireLogin.
//   - TLS: serve a listener of crypto/tls. Options.CertificateID makes client certificates identities for ACLs.
//   - create in all its forms, delete, exists, getData, setData, getChildren, getAllChildrenNumber, getEphemerals, getACL, setACL, auth (digest
//     and ip), sync, whoAmI, multi and multiRead.
//   - One-shot, persistent and recursive watches; checkWatches, removeWatches, setWatches and setWatches2.
//   - Containers. Empty ones are deleted once a minute.
//   - The limit of jute.maxbuffer.
//   - The four-letter words ruok, srvr, stat, mntr and isro.
//
// Errors and their precedence, zxids, and the order of events and replies are the same as in ZooKeeper. Package conformance tests this against
// three of its versions.
//
// # Not supported
//
//   - TTL znodes: the response is Unimplemented, as without extendedTypesEnabled.
//   - reconfig: the response is ReconfigDisabled, as from a standalone server. /zookeeper/config is empty.
//   - Kerberos, unless Options.GSSAPI checks the tickets; the super user, local sessions, read-only mode and throttling.
//   - Quotas: the znodes below /zookeeper/quota limit nothing.
//   - check outside of a multi, to which a real server does not respond, and deleteContainer, which only servers send: the connection is closed.
//   - Persistence, except for the snapshot in Options.SnapshotFile. Only Snapshot and Close write it, so a crash loses all later changes.
//
// # Order
//
// One goroutine owns the state. Each connection has one goroutine that reads and one that writes. The requests of a session are served and answered
// in their order. A watch event is written before the first reply that shows the change. The server gets the time only from package time, so it also
// works in testing/synctest with net.Pipe.
//
// # Faults
//
// Inject, Freeze, Lag and the other functions in faults.go and follower.go simulate failures of a real server, its network or a follower. They only
// cause what these can cause: output is never reordered, and no bytes are missing in the middle of a connection.
package simzk
