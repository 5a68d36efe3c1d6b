package zkstore

import (
	"context"
	"maps"
	"slices"
)

// After a claim, and in each reconciliation, Run reads all lists, which takes dozens of round trips. An election must not wait for that.
// So before each of the other lists, Run reads what elections depend on.

const (
	// electionLists is how many of watchedLists an election depends on: the brokers, and the defaults of the settings.
	electionLists = 2
	defaultsList  = 1 // the index of the latter
)

// readUrgent reads the changes of these lists since the step began, and then the configurations that the planner has asked for.
func (r *runner) readUrgent(ctx context.Context) error {
	d := r.st.takeUrgent()
	if d.role {
		if err := r.st.checkRole(ctx, r.st.s.conn.Watch); err != nil {
			return err
		}
	}
	r.reading.rereadBrokers = d.rereadBrokers
	for i, changed := range d.lists {
		if !changed {
			continue
		}
		if _, err := r.st.lists[i].read(r, ctx); err != nil {
			return err
		}
	}
	if moveRequested(r.reading.configs, d.configs); len(d.configs) == 0 {
		return nil
	}
	maps.Copy(r.configs, d.configs)
	return r.readConfigs(ctx)
}

// takeUrgent is takePending for the reads of readUrgent. After a reconnect it takes none, because the next step reads everything.
func (st *Store) takeUrgent() pendingReads {
	st.mu.Lock()
	defer st.mu.Unlock()
	urgent, d := pendingReads{configs: map[string]need{}}, &st.pending
	if !d.resync {
		urgent.role, urgent.rereadBrokers, urgent.lists = d.role, d.rereadBrokers, slices.Clone(d.lists[:electionLists])
		d.role, d.rereadBrokers = false, false
		clear(d.lists[:electionLists])
		moveRequested(d.configs, urgent.configs)
	}
	return urgent
}

// moveRequested moves the configurations that the planner has asked for.
func moveRequested(from, to map[string]need) {
	for topic, n := range from {
		if n == needRequested {
			to[topic] = n
			delete(from, topic)
		}
	}
}
