package znode

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/partition"
	"baton/zkstore/jute"
)

type topicJSON struct {
	Version    int                `json:"version"`
	TopicID    string             `json:"topic_id,omitempty"`
	Partitions map[string][]int32 `json:"partitions"`
	Adding     map[string][]int32 `json:"adding_replicas"`
	Removing   map[string][]int32 `json:"removing_replicas"`
	// Wanted is a key of Baton's, see cluster.Topic. Brokers ignore it, and it is the last one.
	Wanted int `json:"baton_replicas,omitempty"`
}

// EncodeTopic encodes version 3. Brokers that only know version 2 can read it, too.
func EncodeTopic(id cluster.TopicID, parts []api.PartitionRead, wanted int) []byte {
	t := topicJSON{Version: 3, Wanted: wanted, Partitions: map[string][]int32{}, Adding: map[string][]int32{}, Removing: map[string][]int32{}}
	if !id.IsZero() {
		t.TopicID = id.String()
	}
	for _, p := range parts {
		key := strconv.Itoa(int(p.Number))
		t.Partitions[key] = append([]int32{}, p.Assignment.Replicas...)
		if len(p.Assignment.Adding) > 0 {
			t.Adding[key] = p.Assignment.Adding
		}
		if len(p.Assignment.Removing) > 0 {
			t.Removing[key] = p.Assignment.Removing
		}
	}
	return MustJSON(t)
}

// DecodeTopic decodes an assignment. It has a fast path for the format that Kafka and Baton write.
func DecodeTopic(data []byte) (id cluster.TopicID, parts []api.PartitionRead, err error) {
	if id, parts, ok := parseTopicFast(data); ok {
		return id, parts, nil
	}
	return parseTopic(data)
}

// parseTopic decodes an assignment in any layout, and says what is wrong with an invalid one.
func parseTopic(data []byte) (id cluster.TopicID, parts []api.PartitionRead, err error) {
	d := versioned(data, 1, 3)
	if text, ok := field[string](d, "topic_id", kindString); ok {
		id, err = parseTopicID(text)
		d.fail(err)
	}
	replicas := required[Object](d, "partitions", kindObject)
	adding, removing := replicaLists(d, "adding_replicas"), replicaLists(d, "removing_replicas")
	parts = make([]api.PartitionRead, 0, len(replicas))
	for key, raw := range replicas {
		n, list := d.partitionNumber("partitions", key), d.ids(raw, "partition "+key)
		d.expect(len(list) > 0, "replicas of partition %s, found an empty list", key)
		parts = append(parts, api.PartitionRead{Number: n, Assignment: partition.Assignment{Replicas: list, Adding: adding[n], Removing: removing[n]}})
	}
	slices.SortFunc(parts, byNumber)
	parts, err = decoded(d, parts)
	return id, parts, err
}

func byNumber(a, b api.PartitionRead) int { return cmp.Compare(a.Number, b.Number) }

// replicaLists decodes the lists of a key by partition, without the empty ones.
func replicaLists(d *decoder, key string) map[int32][]int32 {
	lists := optional[Object](d, key, kindObject, nil)
	out := make(map[int32][]int32, len(lists))
	for _, name := range ordered.Keys(lists) {
		n := d.partitionNumber(key, name)
		if list := d.ids(lists[name], key+" of partition "+name); len(list) > 0 {
			out[n] = list
		}
	}
	return out
}

// partitionNumber parses a name in the object of a key.
func (d *decoder) partitionNumber(key, name string) int32 {
	n, ok := ParseID(name)
	if !ok {
		d.expected("partition numbers as keys of %q, found %s", key, Excerpt([]byte(name)))
	}
	return n
}

func parseTopicID(text string) (id cluster.TopicID, err error) {
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil || len(b) != len(id) {
		return id, fmt.Errorf("expected \"topic_id\" to be 22 characters of base64url, found %s", Excerpt([]byte(text)))
	}
	copy(id[:], b)
	return id, nil
}

// FreshTopicID returns a random id that Kafka's tools accept: it is not zero or another reserved id (all zero but the last byte),
// and its text does not look like a command-line option.
func FreshTopicID() cluster.TopicID {
	var reserved [15]byte
	for {
		var id cluster.TopicID
		rand.Read(id[:]) // never fails
		id[6] = id[6]&0x0f | 0x40
		id[8] = id[8]&0x3f | 0x80
		if [15]byte(id[:15]) != reserved && !strings.HasPrefix(id.String(), "-") {
			return id
		}
	}
}

// WantedReplicas returns the value of baton_replicas, 0 if a topic's znode does not have it at its end, where only Baton writes it.
func WantedReplicas(data []byte) int {
	i := bytes.LastIndexByte(data, ',')
	if i < 0 {
		return 0
	}
	text, ours := strings.CutPrefix(string(data[i:]), `,"baton_replicas":`)
	n, err := strconv.Atoi(strings.TrimSuffix(text, "}"))
	if !ours || err != nil || n < 0 || n > math.MaxInt16 {
		return 0
	}
	return n
}

// withoutReassignments reports whether a tool from before Kafka 2.4, which does not know reassignments, has written a topic's znode.
func withoutReassignments(data []byte) bool {
	return !bytes.Contains(data, []byte(`"adding_replicas"`)) && !bytes.Contains(data, []byte(`"removing_replicas"`))
}

// FoundTopic is a topic as it was read.
type FoundTopic struct {
	api.TopicRead
	Exists    bool
	Childless bool // it is known to have no states yet
}

// ReadTopic decodes a topic's znode. The result does not refer to its data.
func ReadTopic(name string, n jute.Znode) FoundTopic {
	t := api.TopicRead{Name: name, FreshID: FreshTopicID(), Version: n.Stat.Version, Created: n.Stat.Czxid, Zxid: n.Stat.Mzxid,
		Bad: ErrorText(n.Refused)}
	if n.Exists && n.Refused == nil {
		var err error
		if t.ID, t.Partitions, err = DecodeTopic(n.Data); err != nil {
			t.ID, t.Bad = cluster.TopicID{}, err.Error()
		}
		t.WithoutReassignments, t.Wanted = withoutReassignments(n.Data), WantedReplicas(n.Data)
	}
	return FoundTopic{t, n.Exists, n.Stat.NumChildren == 0}
}
