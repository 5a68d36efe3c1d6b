package api

import (
	"baton/cluster"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ConfirmMarker checks that both a topic and its marker under /admin/delete_topics exist. If not, the result is a Conflict. It changes
// nothing.
type ConfirmMarker struct{ Topic string }

func (ConfirmMarker) write() {}

// DropMarker deletes a marker, if it exists. Without Known the topic must not exist, otherwise the result is a Conflict; a configuration
// that remains from the topic is deleted too. With Known the topic exists.
type DropMarker struct {
	Topic string
	Known bool
}

func (DropMarker) write() {}

// DeleteTopic deletes some of a topic's znodes: first those of partitions and their states, and after all of these, in one transaction, the
// topic's, its configuration and its marker. The Result has More while znodes remain. If the topic znode has another version, the result is
// a Conflict. If it does not exist, that is no error.
type DeleteTopic struct {
	Name    string
	Version int32
	// Partitions is how many the topic has. It only helps to guess the znodes.
	Partitions int
}

func (DeleteTopic) write() {}

// DeleteTopics is a request to delete topics (API key 20, versions 0–6).
type DeleteTopics struct {
	Caller  Caller
	Topics  []TopicToDelete
	Timeout Millis
}

func (DeleteTopics) call() {}

// TopicToDelete is one topic to delete: by ID, or by Name where ID is zero.
type TopicToDelete struct {
	Name string
	ID   cluster.TopicID
}

// DeleteTopicsReply has one entry for each topic of the request, in the same order.
type DeleteTopicsReply struct {
	Topics   []DeletedTopic
	Throttle Millis // how long the client has to pause for its mutation quota
}

func (DeleteTopicsReply) reply() {}

// DeletedTopic is the result for one topic. Name is empty if no topic has the requested ID. ID is zero if the request has the name.
type DeletedTopic struct {
	Name string
	ID   cluster.TopicID
	Err  *kerr.Error
}

// MarkTopic creates the deletion marker of a topic, if it does not exist yet. If the topic does not exist, the result is a Conflict.
type MarkTopic struct{ Topic string }

func (MarkTopic) write() {}

// DeletionProgress is a topic that is being deleted or marked for deletion.
type DeletionProgress struct {
	Topic             string
	Replicas, Deleted int
	WaitsFor          string // what the deletion waits for, empty if it does not wait
}
