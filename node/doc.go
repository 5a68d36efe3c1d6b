// Package node runs one Baton process from start to stop. It only wires: each duty is a package below node/internal that owns its state and
// its lock, and is given only what it needs (wire.go). A part imports only those before it:
//
//	process     the configuration, log, metrics and network that all parts use
//	session     a ZooKeeper session, and what it shows of the role
//	record      alarms, journal entries, lost records
//	security    key stores, Kerberos tickets, secured connections
//	ensemble    the servers of ZooKeeper
//	batons      how this Baton presents itself, and how it reaches the others
//	brokers     one record for each broker: registration, host, settings, versions
//	backups     which cluster ZooKeeper had, and copies of its data
//	crashes     how the registrations of brokers have ended
//	access      what clients may do
//	liveness    which brokers and Batons are alive, and how well this one is connected
//	history     the journals of all Batons
//	comparison  Kafka's decisions beside Baton's
//	logstart    replicas that lack their oldest records
//	term        one claim of the controller role
//	role        the campaign, which alone changes the role
//	load        sizes and traffic of the brokers' logs
//	view        the cluster, in any role
//	lastday     the timeline of the web page
//	repair      automatic repair, and the replacement of a job
//	relay       requests that a standby passes to the active Baton through ZooKeeper
//	endpoint    the server for brokers and clients
//	report      health, status and verdict
//	operate     operators' commands
//
// Facts go up as values: a part returns copies, and signals a change on a channel. What starts and ends with the process is listed in
// processDuties, with a session in sessionDuties, and with a term in term.Term.Start.
//
// The tests use the embedded ZooKeeper and fake time. Those of the campaign run in a world (world_test.go), whose brokers only register.
// The stories run whole Batons with simulated brokers (site_test.go).
//
// # Lifetimes
//
//   - The process begins with `baton run`. It has the endpoint, the journal and its copies, key stores, Kerberos, the comparison with
//     Kafka's controller, the load monitor and the page's timeline.
//   - A session begins when ZooKeeper accepts it, and after its end the next one follows. It has the watches on brokers, ACLs and the
//     active Baton, heartbeats, connection tests, commands from other Batons, and automatic repair.
//   - A term begins with a claim of /controller, and never outlives its session. It has the term loop, the channels, the sampler, the
//     registration for old brokers, and the expiry of tokens.
//
// # Goroutines
//
//   - The campaign (role) owns the decision to claim or give up the role. It gets the role's znodes, facts about brokers and connections,
//     and the requests of commands.
//   - The term loop (controller) owns planner.Machine: the image, pending decisions, and what brokers still have to be sent. Its queue has
//     three priorities.
//   - The executor (controller) owns the writes and reads in flight, by priority. Other goroutines of that package ask about logs, and send
//     DescribeLogDirs and AlterReplicaLogDirs. All get their work from plans.
//   - Each broker's channel (channel) owns a connection, with one request of a plan in flight.
//   - The watch loop (zkstore) owns the watches, and the znodes that have to be read again. Beside it, the job reader reads the steps of
//     each new version of /baton/job.
//   - Each connection of a broker or a client (server) owns its requests, in order.
//   - The sampler (leaderends) follows where the leaders' logs end, on a timer and also on a standby. Its book outlives the term.
//   - Part logstart knows which late starts of logs retention has explained, also in /baton/log-starts. The others go into the image as
//     partition.Gap. It works on a timer, and for elections that wait.
//   - The load monitor (load) owns the history of sizes and traffic in every role, and replaces it as a whole. It works on a timer, and
//     after new registrations.
//   - The standby cache (zkstore) is kept for the next claim, from a recursive watch and the write log.
//   - The journal writer (journal) owns the journal's files. Its queue is bounded, and drops instead of blocking.
package node
