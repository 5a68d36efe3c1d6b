package zkstore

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

// encodeTopic encodes version 3. Brokers that only know version 2 can read it, too.
func encodeTopic(id cluster.TopicID, parts []api.PartitionRead, wanted int) []byte {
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
	return mustJSON(t)
}

// decodeTopic decodes an assignment. It has a fast path for the format that Kafka and Baton write.
func decodeTopic(data []byte) (id cluster.TopicID, parts []api.PartitionRead, err error) {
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
	replicas := required[object](d, "partitions", kindObject)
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
	lists := optional[object](d, key, kindObject, nil)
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
	n, ok := parseID(name)
	if !ok {
		d.expected("partition numbers as keys of %q, found %s", key, excerpt([]byte(name)))
	}
	return n
}

func parseTopicID(text string) (id cluster.TopicID, err error) {
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil || len(b) != len(id) {
		return id, fmt.Errorf("expected \"topic_id\" to be 22 characters of base64url, found %s", excerpt([]byte(text)))
	}
	copy(id[:], b)
	return id, nil
}

// freshTopicID returns a random id that Kafka's tools accept: it is not zero or another reserved id (all zero but the last byte),
// and its text does not look like a command-line option.
func freshTopicID() cluster.TopicID {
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

// wantedReplicas returns the value of baton_replicas, 0 if a topic's znode does not have it at its end, where only Baton writes it.
func wantedReplicas(data []byte) int {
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
