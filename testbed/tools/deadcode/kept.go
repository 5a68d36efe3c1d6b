package main

// kept are the functions of the product that Baton never calls, but that cannot move to the tests, which are in other packages.
// None of them may have a rule of its own that a test could take for Baton's.
var kept = []string{
	// The invariants, which the simulations check after each step.
	"(*baton/controller/planner.Machine).Verify",

	// Copies of tables, from which the reference pages are written, and by which tests and benchmarks cover every row.
	"baton/admin.Routes",
	"baton/config.Settings",
	"baton/kafka/server.Served",
	"baton/kafka/wire.Served",

	// Ways into the product's own code without a socket or a file, because fake time stands still while one is open.
	"(*baton/admin.Server).Client",
	"(*baton/admin.Server).Handler",
	"(*baton/kafka/server.Server).Handle",
	"baton/kafka/channel.Encode",
	"baton/controller/journal.Read",

	// The conformance tests of ZooKeeper check with it that a response has no further bytes.
	"(*baton/zkstore/jute.Decoder).Rest",

	// The ZooKeeper library demands it in an interface, and never calls it.
	"(*baton/zkstore/internal/client.hostProvider).Len",
}
