// Package published has what Batons and commands say about the addresses at which clients find the active Baton.
//
// A Baton that is not active is in no metadata, so `baton check --reach` asks it for the address that it would publish. The question is
// DescribeConfigs for the broker Resource. That comes after the login, and brokers and older Batons answer it with an error.
package published

// Resource takes the place of a broker's id in the question.
const Resource = "baton"

// The keys of the answer. They are part of the protocol, so they do not change.
const (
	NodeID   = "node.id"
	Listener = "listener" // on which the question has arrived
	Address  = "address"  // host:port; empty if Baton does not publish that listener
)

// WithoutController says what it means for clients that Baton does not publish their listener, or closes their connections.
const WithoutController = "They can produce and consume, but cannot create, grow or delete topics, elect leaders or reassign partitions. " +
	"Kafka Connect and some admin clients do not start."

// Withdraw is the other way out for clients that cannot use the address of a Baton.
const Withdraw = "do not publish this listener: if neither brokers nor admin clients use it, remove it from listeners and " +
	"advertised.listeners of all Batons"
