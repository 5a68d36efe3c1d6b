package zkhistory

import (
	"encoding/base64"
	"fmt"

	"baton/partition"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// sentStates records when states and topics were replaced or deleted, to check requests to brokers.
type sentStates struct {
	states  map[partition.ID]*versions // of existing topics
	ids     map[string][16]byte        // of existing topics
	deleted map[[16]byte]int32         // ids of deleted topics, with the controller epoch of the deletion
	names   map[string]int32           // the same by name, for the last deletion
}

// versions is the history of a state znode.
type versions struct {
	replaced  []int32 // by version: the controller epoch in which the next version was written
	exists    bool
	deletedIn int32 // if it was deleted: the controller epoch of the deletion
}

func newSentStates() sentStates {
	return sentStates{states: map[partition.ID]*versions{}, ids: map[string][16]byte{}, deleted: map[[16]byte]int32{},
		names: map[string]int32{}}
}

// state processes a change of a state znode in a controller epoch.
func (t *sentStates) state(id partition.ID, c *simzk.Change, epoch int32) {
	v := t.states[id]
	switch {
	case v == nil || c.Op == jute.OpCreate:
		t.states[id] = &versions{exists: true}
	case c.Op == jute.OpDelete:
		v.exists, v.deletedIn = false, epoch
	default:
		v.replaced = append(v.replaced, epoch)
	}
}

// topic processes a change of a topic's znode. text is the topic id in it.
func (t *sentStates) topic(name, text string, removed bool, epoch int32) {
	if removed {
		t.deleted[t.ids[name]], t.names[name] = epoch, epoch
		delete(t.ids, name)
		return
	}
	var id [16]byte
	if b, err := base64.RawURLEncoding.DecodeString(text); err == nil && len(b) == len(id) {
		id = [16]byte(b)
	}
	t.ids[name] = id
}

// CheckSent checks a partition state in a request to a broker. The state must have been written, and must not have been replaced or
// deleted before the request's controller epoch was claimed. topic is the topic id in the request. The result is the reason why the
// state is invalid, "" if it is valid.
func (h *History) CheckSent(epoch int32, id partition.ID, topic [16]byte, version int32) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if topic == ([16]byte{}) && h.sentStates.names[id.Topic] >= epoch {
		return "" // without ids, a topic that this controller has deleted cannot be told from a new one
	}
	now, exists := h.sentStates.ids[id.Topic]
	if !exists || now != topic {
		if e, deleted := h.sentStates.deleted[topic]; !deleted {
			return "there has never been a topic with this id"
		} else if e < epoch {
			return fmt.Sprintf("the topic was deleted in controller epoch %d", e)
		}
		return ""
	}
	switch v := h.sentStates.states[id]; {
	case v == nil:
		return "the partition has no state"
	case !v.exists && v.deletedIn < epoch:
		return fmt.Sprintf("the state was deleted in controller epoch %d", v.deletedIn)
	case int(version) > len(v.replaced):
		return fmt.Sprintf("the current version is %d", len(v.replaced))
	case int(version) < len(v.replaced) && v.replaced[version] < epoch:
		return fmt.Sprintf("this version was replaced in controller epoch %d, the current one is %d", v.replaced[version], len(v.replaced))
	}
	return ""
}
