package usage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/analysis/snapshot"
	"baton/internal/phrase"
)

// TopicList is the table of topics, for the command and the web page.
type TopicList struct {
	Taken time.Time `json:"taken"` // the time of the cluster state
	// When the brokers were last asked for their sizes; absent if they were not.
	Measured time.Time   `json:"measured,omitzero"`
	Total    int         `json:"total"`    // the number of topics in the cluster state
	Matching int         `json:"matching"` // the number of those that the search finds, also beyond the limit
	Topics   []TopicLoad `json:"topics"`
}

// TopicLoad is the load and the state of a topic.
type TopicLoad struct {
	Name      string `json:"name"`
	Bytes     int64  `json:"bytes"`     // of one replica of each partition; -1: unknown
	DiskBytes int64  `json:"diskBytes"` // of all replicas that brokers have reported; -1: unknown
	// The number of partitions whose size is unknown, and which `bytes` and `bytesIn` leave out.
	Unmeasured int   `json:"unmeasured,omitempty"`
	BytesIn    int64 `json:"bytesIn"` // a second, as a moving average with a time constant of five minutes; -1: unknown
	Partitions int   `json:"partitions"`
	// The lowest one of its partitions, without the replicas that a reassignment is adding.
	ReplicationFactor    int `json:"replicationFactor"`
	MaxReplicationFactor int `json:"maxReplicationFactor"` // the highest one
	// The first that applies of offline, under-min-isr, under-replicated, invalid, deleting, unknown, reassigning, not-preferred and ok.
	State    string `json:"state"`
	Affected int    `json:"affected,omitempty"` // the number of partitions in that state; absent if it is a state of the whole topic

	lastBytesIn int64 // see WithLastTraffic
}

// The states of a topic that are no snapshot.PartitionState.
const (
	topicInvalid     = "invalid" // its znode
	topicDeleting    = "deleting"
	topicReassigning = "reassigning"
	topicOK          = "ok"
)

// TopicUnknown is the state of a topic with partitions that are in doubt; see snapshot.Document.InDoubt.
const TopicUnknown = "unknown"

// topicStates are all states of a topic, the most urgent first.
var topicStates = []string{string(snapshot.Offline), string(snapshot.UnderMinISR), string(snapshot.UnderReplicated),
	topicInvalid, topicDeleting, TopicUnknown, topicReassigning, string(snapshot.NotPreferred), topicOK}

func compareStates(a, b string) int {
	return cmp.Compare(slices.Index(topicStates, a), slices.Index(topicStates, b))
}

// urgency is 0 for the worst state. It is the same for all states that need no operator.
func (r *TopicLoad) urgency() int {
	return min(slices.Index(topicStates, r.State), slices.Index(topicStates, topicDeleting))
}

// ListTopics returns all topics of a snapshot by name, the internal ones last.
func ListTopics(d *snapshot.Document) TopicList {
	l := TopicList{Taken: d.Taken, Total: len(d.Topics), Matching: len(d.Topics), Topics: make([]TopicLoad, len(d.Topics))}
	if d.Load != nil {
		l.Measured = d.Load.Taken
	}
	for i := range d.Topics {
		l.Topics[i] = loadOfTopic(d, &d.Topics[i])
	}
	slices.SortStableFunc(l.Topics, func(a, b TopicLoad) int { return phrase.UsersFirst(a.Name, b.Name) })
	return l
}

func loadOfTopic(d *snapshot.Document, t *snapshot.Topic) TopicLoad {
	row := TopicLoad{Name: t.Name, Partitions: len(t.Partitions), State: topicOK}
	row.addLoad(d.Load, t)
	row.addFactors(t)
	row.addState(d, t)
	return row
}

func (r *TopicLoad) addLoad(load *snapshot.Load, t *snapshot.Topic) {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		size := sizeOf(p)
		if size == snapshot.UnknownSize {
			r.Unmeasured++
			continue
		}
		r.Bytes, r.BytesIn = addBytes(r.Bytes, size), addBytes(r.BytesIn, p.RecentBytesIn)
		r.lastBytesIn = addBytes(r.lastBytesIn, p.LastBytesIn)
		for _, size := range p.Sizes {
			r.DiskBytes = addBytes(r.DiskBytes, size)
		}
	}
	if r.Unmeasured == r.Partitions {
		r.Bytes, r.DiskBytes, r.BytesIn = snapshot.UnknownSize, snapshot.UnknownSize, snapshot.UnknownSize
	}
	if load == nil || !load.Taken.After(load.Since) { // traffic is the difference between two measurements
		r.BytesIn = snapshot.UnknownSize
	}
}

// addBytes adds a figure unless it is unknown. The sum stays at most 1 EB, because a file may have any figures.
func addBytes(sum, n int64) int64 {
	const most = 1e18
	return min(sum+min(max(n, 0), most), most)
}

func (r *TopicLoad) addFactors(t *snapshot.Topic) {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		factor := len(p.Replicas) - len(p.Adding)
		if i == 0 || factor < r.ReplicationFactor {
			r.ReplicationFactor = factor
		}
		r.MaxReplicationFactor = max(r.MaxReplicationFactor, factor)
	}
}

func (r *TopicLoad) addState(d *snapshot.Document, t *snapshot.Topic) {
	count := func(state string, partitions int) {
		switch c := compareStates(state, r.State); {
		case c < 0:
			r.State, r.Affected = state, partitions
		case c == 0:
			r.Affected += partitions
		}
	}
	if t.Unreadable != "" {
		count(topicInvalid, 0)
	}
	if t.Marked || t.Deleting {
		count(topicDeleting, 0)
	}
	for i := range t.Partitions {
		if state := stateOf(d, t, &t.Partitions[i]); state != topicOK && state != topicDeleting {
			count(state, 1)
		}
	}
}

// WithLastTraffic returns the list with the traffic between the last two measurements, instead of the moving averages.
func (l TopicList) WithLastTraffic() TopicList {
	l.Topics = slices.Clone(l.Topics)
	for i := range l.Topics {
		if t := &l.Topics[i]; t.BytesIn != snapshot.UnknownSize {
			t.BytesIn = t.lastBytesIn
		}
	}
	return l
}

// TopicQuery selects and orders topics.
type TopicQuery struct {
	Search  string // words that a name has to contain, in any order and in upper or lower case
	Sort    string // one of TopicColumns; empty: the name
	Reverse bool
	Limit   int // at most this number of topics
	// UnhealthyFirst orders by urgency before Sort applies, so that Limit cuts off healthy topics first.
	UnhealthyFirst bool
}

// TopicColumns are the columns by which topics can be sorted.
var TopicColumns = []string{"name", "size", "traffic", "partitions", "replication-factor", "state"}

// topicOrders put the largest or the most urgent topic first. Equal topics keep the order of their names.
var topicOrders = map[string]func(a, b *TopicLoad) int{
	"name":       func(_, _ *TopicLoad) int { return 0 },
	"size":       func(a, b *TopicLoad) int { return cmp.Compare(b.Bytes, a.Bytes) },
	"traffic":    func(a, b *TopicLoad) int { return cmp.Compare(b.BytesIn, a.BytesIn) },
	"partitions": func(a, b *TopicLoad) int { return cmp.Compare(b.Partitions, a.Partitions) },
	"replication-factor": func(a, b *TopicLoad) int {
		return cmp.Or(cmp.Compare(b.ReplicationFactor, a.ReplicationFactor), cmp.Compare(b.MaxReplicationFactor, a.MaxReplicationFactor))
	},
	"state": func(a, b *TopicLoad) int {
		return cmp.Or(compareStates(a.State, b.State), cmp.Compare(b.Affected, a.Affected))
	},
}

// maxSearch limits a search in bytes, because each of its words is compared with each name. A name has at most 249.
const maxSearch = 500

// Check returns an error if Select cannot answer the query.
func (q TopicQuery) Check() error {
	if q.Sort != "" && topicOrders[q.Sort] == nil {
		return fmt.Errorf("cannot sort by %q: expected one of %s", phrase.Shorten(q.Sort, 40), strings.Join(TopicColumns, ", "))
	}
	if len(q.Search) > maxSearch {
		return fmt.Errorf("the search has %d bytes: expected at most %d", len(q.Search), maxSearch)
	}
	return nil
}

// Select answers a query that has passed Check from the result of ListTopics, which it does not change.
func (l TopicList) Select(q TopicQuery) TopicList {
	words := strings.Fields(strings.ToLower(q.Search))
	var found []int // indexes, which are faster to sort than rows
	for i := range l.Topics {
		name := strings.ToLower(l.Topics[i].Name)
		if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(name, word) }) {
			found = append(found, i)
		}
	}
	order := topicOrders[cmp.Or(q.Sort, "name")]
	slices.SortFunc(found, func(a, b int) int { return cmp.Or(order(&l.Topics[a], &l.Topics[b]), a-b) })
	if q.Reverse {
		slices.Reverse(found)
	}
	if q.UnhealthyFirst {
		slices.SortStableFunc(found, func(a, b int) int { return l.Topics[a].urgency() - l.Topics[b].urgency() })
	}
	rows := make([]TopicLoad, min(len(found), q.Limit))
	for i := range rows {
		rows[i] = l.Topics[found[i]]
	}
	l.Matching, l.Topics = len(found), rows
	return l
}
