package snapshot

import (
	"fmt"

	"baton/internal/phrase"
)

// InternalTopic is a topic that a broker creates when a client first needs it. That fails with fewer brokers than its replication factor.
type InternalTopic struct {
	Name, FactorKey string
	Users           string // what needs it
}

// The internal topics.
var (
	OffsetsTopic      = InternalTopic{"__consumer_offsets", "offsets.topic.replication.factor", "consumer groups"}
	TransactionsTopic = InternalTopic{"__transaction_state", "transaction.state.log.replication.factor", "transactions"}
	InternalTopics    = []InternalTopic{OffsetsTopic, TransactionsTopic}
)

// Shortage says why the topic cannot be created.
func (t InternalTopic) Shortage(factor, brokers int) string {
	return fmt.Sprintf("%s cannot work: %s does not exist, and %s=%d needs more than the %s online", t.Users, t.Name, t.FactorKey, factor,
		phrase.Many(brokers, "broker"))
}

// Fix says how it can be.
func (t InternalTopic) Fix(brokers int) string {
	return fmt.Sprintf("start more brokers, or set %s=%d on all brokers and restart them", t.FactorKey, brokers)
}
