// Package entry defines the entries of the journal. It creates them from the controller's decisions, requests and log,
// selects those about a partition, and finds the decisions behind the partition's leader and ISR. It does no I/O: the
// files are in package journal.
package entry

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"baton/cluster/news"
	"baton/controller/api"
	"baton/partition"
)

// Kind is the type of an Entry. Each kind uses some of the Entry's fields.
type Kind string

// The kinds.
const (
	Decided  Kind = "decided"  // partition states that the controller is about to write
	Learned  Kind = "written"  // the results of these writes
	Sent     Kind = "told"     // a request to a broker
	Answered Kind = "answered" // the broker's response
	Noted    Kind = "noted"    // other lines of the controller's log
	Role     Kind = "role"     // a change of the active controller
	Command  Kind = "command"  // an operator's command to this Baton, and its result
	Compared Kind = "compared" // decisions of Kafka's controller that were compared with Baton's
	Dropped  Kind = "dropped"  // the number of steps that are missing here, because the queue was full or the disk failed
)

// Entry is one record of a journal. The files have its JSON form without Origin, which is the name of the directory.
type Entry struct {
	Origin string    `json:"origin,omitempty"` // the name of its journal: Baton id and start time
	Seq    uint64    `json:"seq"`              // from 1, without gaps in a complete journal
	At     time.Time `json:"at"`
	Kind   Kind      `json:"kind"`
	Epoch  int32     `json:"epoch,omitempty"` // controller epoch
	// About is what Text or Detail means. Entries of earlier releases do not have it.
	About *news.About `json:"about,omitempty"`

	// Decided: the event that led to all the Decisions, and the request for them, if there was one.
	Trigger string `json:"trigger,omitempty"`
	Detail  string `json:"detail,omitempty"`
	Cause   string `json:"cause,omitempty"`
	Who     string `json:"who,omitempty"` // who sent the request; for a Command, the operator
	Why     string `json:"why,omitempty"`
	// Considered has the lists of replicas that Decisions refer to by index, because many decisions have the same list.
	Considered [][]Replica `json:"considered,omitempty"`
	Decisions  []Decision  `json:"decisions,omitempty"`
	Outcomes   []Outcome   `json:"outcomes,omitempty"`
	Alike      []Alike     `json:"alike,omitempty"` // only on disk: more Decisions or Outcomes, in a short form

	// Sent and Answered: Request is Kafka's name of the request. The response has the same ID as the request.
	Broker     int32             `json:"broker,omitempty"`
	Request    string            `json:"request,omitempty"`
	ID         uint64            `json:"id,omitempty"`
	Partitions map[string]string `json:"partitions,omitempty"` // by topic, such as 0-3,7
	topics     []api.TopicStates // Append writes Partitions from it
	Delete     bool              `json:"delete,omitempty"`  // StopReplica: the broker also deletes the logs
	Code       int16             `json:"code,omitempty"`    // Kafka's error code
	Refused    map[string]int16  `json:"refused,omitempty"` // error codes of rejected partitions
	MS         int64             `json:"ms,omitempty"`      // duration of the request, the command or the gap

	Notes []Note `json:"notes,omitempty"`
	Text  string `json:"text,omitempty"`
	Error string `json:"error,omitempty"` // Command: why it failed
	Count int    `json:"count,omitempty"` // Dropped: the number of steps

	Compared json.RawMessage `json:"compared,omitempty"` // for `baton compare`
}

// State is a partition's state. Version is the version of its znode. In Decision.To, it is the version that the znode must have
// for the write to succeed.
type State struct {
	Leader     int32   `json:"leader"`
	Epoch      int32   `json:"leaderEpoch"`
	ISR        []int32 `json:"isr"`
	Version    int32   `json:"version"`
	Recovering bool    `json:"recovering,omitempty"`
}

// Decision is a partition state that the controller is about to write. The Outcome of the write has the same number Write.
type Decision struct {
	Partition string `json:"partition"` // topic-number
	Write     uint64 `json:"write"`
	Strategy  string `json:"strategy"`
	New       bool   `json:"new,omitempty"` // the partition had no state
	From      State  `json:"from"`
	To        State  `json:"to"`
	Unclean   string `json:"unclean,omitempty"`
	Replicas  int    `json:"replicas"` // index in Entry.Considered
	// Measured are the online replicas whose logs were compared to choose the leader.
	Measured []Measured `json:"measured,omitempty"`
	// Lost is how many acknowledged records the leader lacks at least; 0: it may lack some; absent: nothing points to a loss.
	Lost *int64 `json:"lost,omitempty"`
}

// Measured is the log of an online replica when the leader was chosen. The last record's leader epoch is between EpochMin and EpochMax.
type Measured struct {
	ID       int32 `json:"id"`
	Start    int64 `json:"logStart"`
	End      int64 `json:"logEnd"`
	EpochMin int32 `json:"lastEpochMin"`
	EpochMax int32 `json:"lastEpochMax"`
}

// Replica is a replica that was considered as leader, and why it was elected or not.
type Replica struct {
	ID      int32  `json:"id"`
	InISR   bool   `json:"inIsr"` // before the decision
	Stood   string `json:"stood"`
	Verdict string `json:"verdict"`
}

// The results of a write.
const (
	Applied  = "applied"
	Conflict = "conflict" // the znode had another version, which is in Version; the controller decided again
	Failed   = "failed"   // the write is tried again later
)

// Outcome is the result of the Decision with the same Write. Version is the znode's version after it.
type Outcome struct {
	Partition string `json:"partition"`
	Write     uint64 `json:"write"`
	Result    string `json:"result"`
	Version   int32  `json:"version"`
	MS        int64  `json:"ms"`
	Reason    string `json:"reason,omitempty"`
}

// Note is a line of the controller's own log.
type Note struct {
	Kind      string `json:"kind"`
	Partition string `json:"partition,omitempty"`
	Text      string `json:"text"`
	// About is what Text means. Notes of earlier releases do not have it.
	About *news.About `json:"about,omitempty"`
}

// ParseID parses a partition in the form TOPIC-NUMBER.
func ParseID(s string) (partition.ID, error) {
	i := strings.LastIndexByte(s, '-')
	if i > 0 {
		if n, err := strconv.ParseInt(s[i+1:], 10, 32); err == nil && n >= 0 {
			return partition.ID{Topic: s[:i], Number: int32(n)}, nil
		}
	}
	return partition.ID{}, fmt.Errorf("invalid partition %q: expected TOPIC-NUMBER", s)
}

// containsNumber reports whether ranges such as 0-3,7 contain a number.
func containsNumber(ranges string, number int32) bool {
	for r := range strings.SplitSeq(ranges, ",") {
		from, to, both := strings.Cut(r, "-")
		a, err := strconv.ParseInt(from, 10, 32)
		b := a
		if both && err == nil {
			b, err = strconv.ParseInt(to, 10, 32)
		}
		if err == nil && int64(number) >= a && int64(number) <= b {
			return true
		}
	}
	return false
}

// Result says how a command has ended: with its error, as done, or as started if its work goes on.
func (e *Entry) Result() string {
	switch {
	case e.Error != "":
		return e.Error
	case e.about().What == news.Started:
		return "started"
	}
	return "done"
}
