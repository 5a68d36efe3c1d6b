package zkhistory

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// operations has the requested deletions, reassignments and elections, as far as they are in ZooKeeper.
type operations struct {
	reassignments  map[partition.ID]reassignment
	created        map[string]int64      // czxids of topics
	configs        map[string]bool       // topics with a znode in /config/topics
	markers        map[string]int64      // in /admin/delete_topics, with the czxid of the topic, 0 if it did not exist
	legacy         map[string]bool       // the znodes that old command-line tools write
	deletedMarkers []string              // markers that the current transaction deletes
	removed        map[replicaOf]removal // replicas that are no longer in the assignment
	deletions      map[partition.ID]deletion
	wasInSync      map[replicaOf]bool // since the replica was assigned
	neverJoined    map[replicaOf]bool // see NeverJoined
}

// deletion is the last deletion of a partition. A topic that is created again may have fewer partitions.
type deletion struct {
	epoch   int32           // controller epoch
	brokers map[int32]int64 // brokers that the controller could reach, with their broker epochs
	stored  map[int32]bool  // brokers that a Baton had to store the deletion for, if they have missed it
}

// replicaOf is a replica of a partition.
type replicaOf struct {
	id     partition.ID
	broker int32
}

// removal describes when a replica was removed from the assignment.
type removal struct {
	epoch      int32 // controller epoch
	created    int64 // the czxid of the topic
	mayRemain  bool  // ZooKeeper does not show that the broker still has to delete the log
	at         time.Time
	endedEarly bool // a job has removed it without waiting for the broker's answer
}

// unregistered notes that a broker may have been dead already at its last removals: a registration outlives its process.
func (w *operations) unregistered(broker int32) {
	for replica, r := range w.removed {
		if replica.broker == broker && r.endedEarly && time.Since(r.at) < decisionAge {
			r.mayRemain = true
			w.removed[replica] = r
		}
	}
}

// reassignment is a reassignment in progress.
type reassignment struct{ adding, removing []int32 }

func newOperations() operations {
	return operations{reassignments: map[partition.ID]reassignment{}, created: map[string]int64{}, configs: map[string]bool{}, markers: map[string]int64{},
		legacy: map[string]bool{}, removed: map[replicaOf]removal{}, deletions: map[partition.ID]deletion{},
		wasInSync: map[replicaOf]bool{}, neverJoined: map[replicaOf]bool{}}
}

func (w *operations) change(c *simzk.Change, removed bool) {
	switch dir, name := c.Path[:strings.LastIndexByte(c.Path, '/')+1], c.Path[strings.LastIndexByte(c.Path, '/')+1:]; {
	case dir == "/admin/delete_topics/" && removed:
		if zxid := w.markers[name]; zxid != 0 && zxid == w.created[name] {
			w.deletedMarkers = append(w.deletedMarkers, name)
		}
		delete(w.markers, name)
	case dir == "/admin/delete_topics/" && c.Op == jute.OpCreate:
		w.markers[name] = w.created[name]
	case dir == "/config/topics/" && removed:
		delete(w.configs, name)
	case dir == "/config/topics/":
		w.configs[name] = true
	case c.Path == "/admin/reassign_partitions", c.Path == "/admin/preferred_replica_election":
		w.legacy[c.Path] = !removed
	}
}

// assign processes a change of a topic's znode.
func (h *History) assign(x *simzk.Txn, c *simzk.Change, topic string, removed bool) {
	var v struct {
		ID         string `json:"topic_id"`
		Partitions map[string][]int32
		Adding     map[string][]int32 `json:"adding_replicas"`
		Removing   map[string][]int32 `json:"removing_replicas"`
	}
	if !removed && json.Unmarshal(c.Data, &v) != nil {
		return
	}
	h.sentStates.topic(topic, v.ID, removed, h.role.Epoch)
	switch {
	case removed:
		if _, marked := h.operations.markers[topic]; h.fenced && !marked {
			h.violate(x, judge.A, "topic %s was deleted without a marker", topic)
		}
		delete(h.operations.created, topic)
		h.deletePartitions(topic)
	case c.Op == jute.OpCreate:
		h.operations.created[topic] = x.Zxid
	}
	of := func(id partition.ID) bool { return id.Topic == topic }
	was, moved := map[partition.ID][]int32{}, map[partition.ID]reassignment{}
	for id, replicas := range h.replicas {
		if of(id) {
			was[id], moved[id] = replicas, h.operations.reassignments[id]
		}
	}
	maps.DeleteFunc(h.replicas, func(id partition.ID, _ []int32) bool { return of(id) })
	maps.DeleteFunc(h.operations.reassignments, func(id partition.ID, _ reassignment) bool { return of(id) })
	for number, replicas := range v.Partitions {
		if n, err := strconv.Atoi(number); err == nil {
			id := partition.ID{Topic: topic, Number: int32(n)}
			h.replicas[id], h.operations.reassignments[id] = replicas, reassignment{v.Adding[number], v.Removing[number]}
			for _, added := range without(replicas, was[id]) {
				delete(h.operations.wasInSync, replicaOf{id, added})
				delete(h.operations.neverJoined, replicaOf{id, added})
			}
			h.checkReassignment(x, id, was[id], moved[id])
			if h.jobs.checked {
				h.checkJobAssignment(x, id, was[id], moved[id])
			}
		}
	}
}

// deletePartitions records the deletion of a topic's partitions.
func (h *History) deletePartitions(topic string) {
	d := deletion{h.role.Epoch, map[int32]int64{}, map[int32]bool{}}
	for id, b := range h.brokers {
		d.stored[id] = h.role.Baton
		if !h.isCutOff(id) {
			d.brokers[id] = b.Epoch
		}
	}
	for id, replicas := range h.replicas {
		for _, b := range replicas {
			d.stored[b] = h.role.Baton
		}
		if id.Topic == topic {
			h.operations.deletions[id] = d
		}
	}
}

// checkReassignment checks that a replica has left the ISR before it is removed from the assignment. A step of a job that ends
// without its target is judged by the in-sync replicas that it keeps.
func (h *History) checkReassignment(x *simzk.Txn, id partition.ID, was []int32, m reassignment) {
	ofJob := h.stepOf(id) != nil || h.jobs.inherited[id] != nil
	unwanted := ofJob && (h.jobs.job.State != "running" || h.jobs.inherited[id] != nil) // a member of the target may be in sync, and silent
	lacksTarget := func(inSync []int32) bool { return len(without(without(was, m.removing), inSync)) > 0 }
	hasJustLacked := func(s replacedState) bool {
		return h.states[id].ByLeader && time.Since(s.at) < decisionAge && lacksTarget(s.ISR)
	}
	endsEarly := unwanted || ofJob && (lacksTarget(h.states[id].ISR) || slices.ContainsFunc(h.jobs.replaced[id], hasJustLacked))
	adopted := slices.Equal(h.replicas[id], h.jobs.adopted[id]) // it drops the members of a restored ISR that have no log
	for _, b := range was {
		if slices.Contains(h.replicas[id], b) {
			continue
		}
		if slices.Contains(m.removing, b) && slices.Contains(h.states[id].ISR, b) && !endsEarly && !adopted {
			h.violate(x, judge.A, "%v: replica %d was removed from %v while it was in the ISR %v", id, b, was, h.states[id].ISR)
		}
		// A broker that has just registered may have been offline when the controller decided on this write.
		registration, exists := h.brokers[b]
		offline := !exists || time.Since(registration.Since) < decisionAge
		h.operations.removed[replicaOf{id, b}] = removal{epoch: h.role.Epoch, created: h.operations.created[id.Topic],
			mayRemain: offline || slices.Contains(m.adding, b), at: time.Now(), endedEarly: endsEarly}
	}
}

// checkDeletions checks that a marker is deleted after its topic. Otherwise nothing shows that the topic still has to be deleted.
func (h *History) checkDeletions(x *simzk.Txn) {
	for _, topic := range h.operations.deletedMarkers {
		if h.fenced && h.operations.created[topic] != 0 {
			h.violate(x, judge.B, "the marker of topic %s was deleted before the topic", topic)
		}
	}
	h.operations.deletedMarkers = nil
}

// MayHaveOrphanedLog reports whether a broker may have a log of a partition without being a replica. This is allowed if the broker was
// offline when it was removed from the assignment, or a reassignment that added it was cancelled, and the controller has changed since.
func (h *History) MayHaveOrphanedLog(id partition.ID, broker int32) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	p, ok := h.operations.removed[replicaOf{id, broker}]
	return ok && p.mayRemain && p.epoch < h.role.Epoch
}

// WasRemoved reports whether a reassignment has removed a replica under an earlier controller.
func (h *History) WasRemoved(id partition.ID, broker int32) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	p, ok := h.operations.removed[replicaOf{id, broker}]
	return ok && p.epoch < h.role.Epoch
}

// WasOfflineAtRemoval reports whether a broker was offline when its replica was removed, or its reassignment was cancelled.
func (h *History) WasOfflineAtRemoval(id partition.ID, broker int32) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.operations.removed[replicaOf{id, broker}].mayRemain
}

// WasDeleted reports whether a partition of that name has been deleted.
func (h *History) WasDeleted(id partition.ID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, ok := h.operations.deletions[id]
	return ok
}

// MayHaveOlderLog reports whether a broker may have an orphaned log of an earlier topic with the partition's name. That is not allowed
// while a job copies the partition to it.
func (h *History) MayHaveOlderLog(id partition.ID, broker int32) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	p, step := h.operations.removed[replicaOf{id, broker}], h.stepOf(id)
	return p.mayRemain && p.epoch < h.role.Epoch && p.created != h.operations.created[id.Topic] &&
		(step == nil || !step.Copies(broker) || h.jobs.foreign[id])
}

// MayHaveMetadata reports whether a broker may still have metadata of a deleted partition. This is allowed if the broker was offline or
// unreachable at the deletion, or has registered again since, and the controller has changed since. Kafka's own controller never sends a
// broker the deletions that it has missed. A Baton stores them for the brokers that are registered or have replicas.
func (h *History) MayHaveMetadata(id partition.ID, broker int32) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	d, ok := h.operations.deletions[id]
	return ok && !d.stored[broker] && d.epoch < h.role.Epoch && (d.brokers[broker] == 0 || d.brokers[broker] != h.brokers[broker].Epoch)
}

// Topic returns the czxid of a topic, 0 if it does not exist.
func (h *History) Topic(name string) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.operations.created[name]
}

// MarkedForDeletion reports whether a topic has a deletion marker.
func (h *History) MarkedForDeletion(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, ok := h.operations.markers[name]
	return ok
}

// Unfinished lists what must not exist in ZooKeeper once all operations are complete.
func (h *History) Unfinished() (unfinished []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for name := range h.operations.markers {
		unfinished = append(unfinished, "/admin/delete_topics/"+name)
	}
	for path, exists := range h.operations.legacy {
		if exists {
			unfinished = append(unfinished, path)
		}
	}
	for name := range h.operations.configs {
		if h.operations.created[name] == 0 {
			unfinished = append(unfinished, "/config/topics/"+name+" without a topic")
		}
	}
	for id := range h.states {
		if h.replicas[id] == nil {
			unfinished = append(unfinished, fmt.Sprintf("the state of %v, which is not in the assignment", id))
		}
	}
	for id, m := range h.operations.reassignments {
		if m.runs() {
			unfinished = append(unfinished, fmt.Sprintf("%v: %v adding %v removing %v", id, h.replicas[id], m.adding, m.removing))
		}
	}
	slices.Sort(unfinished)
	return unfinished
}
