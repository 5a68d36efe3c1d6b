package simbroker

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/partition"
)

// Before protocol 2.7 there is no AlterPartition. A leader writes the partition's state itself, if the znode still has the version that it
// knows. It notifies the controller later, of all its changes at once.
const (
	notifyEvery   = 2500 * ms        // between two checks
	notifyQuiet   = 5 * time.Second  // without a change, before a notification
	notifyAtLeast = 60 * time.Second // between two notifications, if the changes do not end
)

// isrWrites has the changes that the controller was not notified of.
type isrWrites struct {
	changed              map[partition.ID]bool
	lastChange, notified time.Time
}

// writeISR writes the pending change of a replica. After a failure, the next fetch or check of the ISR tries again.
func (p *process) writeISR(r *replica) {
	it := r.pending
	members, _ := json.Marshal(it.isr)
	state := fmt.Appendf(nil, `{"controller_epoch":%d,"leader":%d,"version":1,"leader_epoch":%d,"isr":%s}`,
		r.controllerEpoch, p.opts.ID, it.leaderEpoch, members)
	p.spawn(func() {
		version, ok := p.zk.replaceState(it.id, state, it.partitionEpoch)
		p.post(func() {
			if ok {
				p.written.changed[it.id], p.written.lastChange = true, time.Now()
			}
			if r.pending != it {
				return // the broker has processed a newer LeaderAndIsr
			}
			if r.pending = nil; ok {
				r.isr, r.partitionEpoch = it.isr, version
			}
			p.advance(r)
			p.settleProduces(r)
		})
	})
}

// replaceState writes a state znode that has a version, and returns the new version. Like Kafka, it repeats the write after a lost
// connection, and then counts it as done if the znode has this state.
func (s *session) replaceState(id partition.ID, state []byte, version int32) (int32, bool) {
	path := s.path(fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", id.Topic, id.Number))
	for {
		stat, err := s.conn.Set(path, state, version)
		stored := state
		if errors.Is(err, zk.ErrBadVersion) {
			stored, stat, err = s.conn.Get(path)
		}
		if err == nil {
			return stat.Version, bytes.Equal(stored, state)
		}
		if errors.Is(err, zk.ErrNoNode) || !s.p.sleep(registerPause) {
			return 0, false
		}
	}
}

// notifyISRChanges creates a notification for the controller when it is due.
func (p *process) notifyISRChanges() {
	w := &p.written
	if len(w.changed) == 0 || time.Since(w.lastChange) <= notifyQuiet && time.Since(w.notified) <= notifyAtLeast {
		return
	}
	var all []map[string]any
	for _, id := range slices.SortedFunc(maps.Keys(w.changed), partition.Compare) {
		all = append(all, map[string]any{"topic": id.Topic, "partition": id.Number})
	}
	clear(w.changed)
	w.notified = time.Now()
	data, _ := json.Marshal(map[string]any{"version": 1, "partitions": all})
	p.spawn(func() { p.notify("/isr_change_notification/isr_change_", data) })
}
