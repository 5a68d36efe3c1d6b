package zkstore

import (
	"maps"
	"slices"
	"strings"
	"time"

	"baton/isr"
	"baton/partition"
	"baton/whatif/observed"
)

// While the active Baton promises to log its writes (write_log.go), a standby removes its watch on topics and states, and reads only the log. When the
// large change is over, or for a claim, it sets the watch again. What has changed in the pause is found in three ways:
//
//   - The log has the states that the controller has written. If the promise has ended in the pause, another controller has claimed, or an entry
//     cannot be read, all states are read again before the image is used.
//   - Brokers and tools write topics. So all topics are read again before the image is used.
//   - Nothing but a person writes states beside the controller. So all states are checked, but a claim does not wait for that (check_states.go).

const (
	// watchAgainAfter is the time without a promise after which a large change counts as over.
	watchAgainAfter = 500 * time.Millisecond
	// readLogEvery is how long entries wait in a pause. Most changes are over by then.
	readLogEvery = 2 * time.Second
)

// logEntry is the partition number that stands for an entry of the write log. The topic is the entry's name.
const logEntry = -2

// watchState is the state of the watch on topics and states. Each leads to the next, and the last to the first.
type watchState int

const (
	watching  watchState = iota
	removing             // the watch has to be removed
	paused               // the request for that was sent
	restoring            // the requests to set it and to list the topics were sent
)

// pause is what an image needs for the time without a watch.
type pause struct {
	watch      watchState
	promisedAt time.Time // of the last promise
	entries    marks
	// claims counts the changes of /controller_epoch from the first one in a pause. It is 0 again when they are dealt with.
	claims int
	// unchecked are the topics whose states were not marked since the last pause began.
	unchecked []string
	lastISR   isr.Set // from an entry; states share it, as it is never changed in place
}

// logEvent handles an event outside of the topics. mayPause is false while a claim waits.
func (m *image) logEvent(path string, deleted, mayPause bool, now time.Time) {
	switch name, isEntry := strings.CutPrefix(path, pathWrites+"/"); {
	case path == pathControllerEpoch && (m.watch != watching || m.claims > 0):
		m.claims++
	case path == pathWrites && m.watch != watching:
		m.markAllStates()
	case !isEntry || deleted:
	case m.watch != watching:
		m.mark(partition.ID{Topic: name, Number: logEntry})
		if strings.HasSuffix(name, promiseSuffix) {
			m.promisedAt = now
		}
	case mayPause && strings.HasSuffix(name, promiseSuffix): // the watch still reports all of this transaction
		m.watch, m.promisedAt, m.unchecked = removing, now, slices.Collect(maps.Keys(m.topics))
		if m.reporter != nil {
			m.reporter.end(observed.Takeover)
			m.reporter.completeAt = 0
		}
	}
}

// nextWatch advances the state of the watch if a request is due, and returns the new state. Otherwise it returns when to ask again, zero: after the next
// frame.
func (m *image) nextWatch(claimWaits bool, now time.Time) (next watchState, due bool, again time.Time) {
	switch again = m.promisedAt.Add(watchAgainAfter); {
	case m.watch == watching, m.watch == restoring:
		return m.watch, false, time.Time{}
	case m.watch == paused && !claimWaits && now.Before(again):
		return m.watch, false, again
	}
	m.watch++
	return m.watch, true, time.Time{}
}

// resume ends a pause: the watch is set, and the topics were listed after that.
func (m *image) resume(claimWaits bool) {
	m.watch = watching
	for name := range m.topics {
		m.mark(partition.ID{Topic: name, Number: topicItself})
	}
	if !claimWaits {
		m.settleClaims(0)
	}
}

// settleClaims marks all states if there was a claim in a pause, apart from a number of this Baton's own. Another controller has promised nothing.
func (m *image) settleClaims(own int) {
	if m.claims > own {
		m.markAllStates()
	}
	m.claims = 0
}

func (m *image) markAllStates() {
	for _, t := range m.topics {
		m.markStates(t)
	}
	m.unchecked = nil
}

func (m *image) markStates(t *topicImage) {
	for i := range t.read.Partitions {
		m.mark(partition.ID{Topic: t.read.Name, Number: t.read.Partitions[i].Number})
	}
}

// markUnchecked marks the states of some unchecked topics, enough for one request.
func (m *image) markUnchecked() {
	for len(m.unchecked) > 0 && len(m.states.queue) < readsOfBatch {
		if t := m.topics[m.unchecked[0]]; t != nil {
			m.markStates(t)
		}
		m.unchecked = m.unchecked[1:]
	}
}

// uncheckedStates returns how many states are still to be checked.
func (m *image) uncheckedStates() (n int) {
	for _, name := range m.unchecked {
		if t := m.topics[name]; t != nil {
			n += len(t.states)
		}
	}
	return n
}

// mergeEntry stores the states of an entry. Like event, it ignores unknown partitions.
func (m *image) mergeEntry(n node) {
	err := decodeEntry(n.data, func(id partition.ID, state *partition.State) {
		switch t, i := m.find(id); {
		case t == nil, n.stat.Czxid < t.read.Created, n.stat.Czxid < t.states[i].mzxid:
		case state == nil:
			m.mark(partition.ID{Topic: t.read.Name, Number: id.Number})
		default:
			if !slices.Equal(m.lastISR, state.ISR) {
				m.lastISR = slices.Clip(slices.Clone(state.ISR))
			}
			t.states[i] = stateImage{state: *state, mzxid: n.stat.Czxid, time: n.stat.Ctime}
			t.states[i].state.ISR = m.lastISR
		}
	})
	if err != nil || n.stat.Version != 0 { // also if it was deleted already, or refused
		m.markAllStates()
	}
}
