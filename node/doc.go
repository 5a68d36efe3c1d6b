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
package node
