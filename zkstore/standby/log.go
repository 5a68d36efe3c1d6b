package standby

import (
	"maps"
	"slices"
	"strings"
	"time"

	"baton/cluster/observed"
	"baton/isr"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// While the active Baton promises to log its writes (zkstore/write_log.go), a standby removes its watch on topics and states, and reads
// only the log. It removes its other recursive watches, too: as long as a server has any, it looks up all parents of each znode that is
// written, and takes a tenth longer. So the standby lists the entries instead. When the large change is over, or for a claim, it sets the
// watches again. What has changed in the pause is found in three ways:
//
//   - The log has the states that the controller has written. If the promise has ended in the pause, another controller has claimed, or
//     an entry was missed or cannot be read, all states are read again before the image is used.
//   - Brokers and tools write topics. So all topics are read again before the image is used.
//   - Only the controller and manual edits change states. So all states are checked, but a claim does not wait for that
//     (zkstore/check_states.go).

const (
	// watchAgainAfter is the time without a promise after which a large change counts as over.
	watchAgainAfter = 500 * time.Millisecond
	// readLogEvery is how long entries wait in a pause. Most changes are over by then.
	readLogEvery = 2 * time.Second
	// listLogEvery is how often the entries are listed in a pause, to see whether promises are still given.
	listLogEvery = watchAgainAfter / 2
	// checkQuiet is the time without a promise before all states are checked. One large change often follows another, and the check would
	// slow it down.
	checkQuiet = 5 * time.Second
)

// logEntry is the partition number that stands for an entry of the write log. The topic is the entry's name.
const logEntry = -2

// watchState is the state of the watch on topics and states. Each leads to the next, and the last to the first.
type watchState int

const (
	watching  watchState = iota
	removing             // the watch has to be removed
	paused               // the requests to list the entries and to remove it were sent
	restoring            // the requests to set it, and to list the entries and the topics, were sent
)

// pause is what an image needs for the time without a watch.
type pause struct {
	watch      watchState
	promisedAt time.Time // when the last promise was seen
	entries    marks
	listedAt   time.Time // when the entries were last asked for
	lastList   *logList  // the last list of this pause; nil before the first one
	// claims counts the changes of /controller_epoch from the first one in a pause. It is 0 again when they are dealt with.
	claims int
	// unchecked are the topics whose states were not marked since the last pause began.
	unchecked []string
	lastISR   isr.Set // the last ISR of an entry; states share it, as it is never changed in place
}

// logList is the answer to a request for the entries. It is empty if the server had an error.
type logList struct {
	names []string // sorted
	stat  jute.Stat
}

// created returns how many entries were ever created: cversion counts creations and deletions.
func (l *logList) created() int32 { return (l.stat.Cversion + l.stat.NumChildren) / 2 }

// logEvent handles an event outside of the topics. mayPause is false while a claim waits.
func (m *image) logEvent(path string, deleted, mayPause bool, now time.Time) {
	switch name, isEntry := strings.CutPrefix(path, znode.PathWrites+"/"); {
	case path == znode.PathControllerEpoch && (m.watch != watching || m.claims > 0):
		m.claims++
	case path == znode.PathWrites && m.watch != watching:
		m.markAllStates()
	case !isEntry || deleted:
	case m.watch != watching:
		m.newEntry(name, now)
	case mayPause && strings.HasSuffix(name, znode.PromiseSuffix): // the watch still reports all of this transaction
		m.watch, m.promisedAt, m.lastList, m.unchecked = removing, now, nil, slices.Collect(maps.Keys(m.topics))
		if m.reporter != nil {
			m.reporter.end(observed.Takeover)
			m.reporter.completeAt = 0
		}
	}
}

func (m *image) newEntry(name string, now time.Time) {
	m.mark(partition.ID{Topic: name, Number: logEntry})
	if strings.HasSuffix(name, znode.PromiseSuffix) {
		m.promisedAt = now
	}
}

// logListed handles a list of the entries. The first one of a pause is made before the watches are removed, and the last one after they
// are set again. So the differences between the lists have all that no event has reported.
func (m *image) logListed(l *logList, now time.Time) {
	slices.Sort(l.names)
	before := m.lastList
	if m.lastList = l; before == nil {
		return
	}
	seen := int32(0)
	for _, name := range l.names {
		if _, old := slices.BinarySearch(before.names, name); !old {
			m.newEntry(name, now)
			seen++
		}
	}
	// A write of the parent ends a promise. An entry that was created and deleted between two lists is in neither.
	if l.stat.Mzxid == 0 || l.stat.Mzxid != before.stat.Mzxid || l.created()-before.created() != seen {
		m.markAllStates()
	}
}

// nextList reports whether the entries have to be listed again. Otherwise it returns when to ask again, zero: not in this state of the
// watch.
func (m *image) nextList(now time.Time) (due bool, again time.Time) {
	if m.watch != paused {
		return false, time.Time{}
	}
	if again = m.listedAt.Add(listLogEvery); now.Before(again) {
		return false, again
	}
	m.listedAt = now
	return true, time.Time{}
}

// nextWatch advances the state of the watch if a request is due, and returns the new state. Otherwise it returns when to ask again, zero:
// after the next frame.
func (m *image) nextWatch(claimWaits bool, now time.Time) (next watchState, due bool, again time.Time) {
	switch again = m.promisedAt.Add(watchAgainAfter); {
	case m.watch == watching, m.watch == restoring:
		return m.watch, false, time.Time{}
	case m.watch == paused && !claimWaits && now.Before(again):
		return m.watch, false, again
	}
	m.watch, m.listedAt = m.watch+1, now
	return m.watch, true, time.Time{}
}

// resume ends a pause: the watch is set, and the topics were listed after that.
func (m *image) resume(claimWaits bool) {
	m.watch = watching
	m.reporter.listAgain()
	for name := range m.topics {
		m.mark(partition.ID{Topic: name, Number: znode.TopicItself})
	}
	if !claimWaits {
		m.settleClaims(0)
	}
}

// settleClaims marks all states if there was a claim in a pause, apart from a number of this Baton's own. Another controller has promised
// nothing.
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

// markUnchecked marks the states of some unchecked topics, enough for one request. If it is too early for that, it returns when to call
// it again.
func (m *image) markUnchecked(now time.Time) (again time.Time) {
	if again = m.promisedAt.Add(checkQuiet); len(m.unchecked) > 0 && now.Before(again) {
		return again
	}
	for len(m.unchecked) > 0 && len(m.states.queue) < access.ReadsOfBatch {
		if t := m.topics[m.unchecked[0]]; t != nil {
			m.markStates(t)
		}
		m.unchecked = m.unchecked[1:]
	}
	return time.Time{}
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
func (m *image) mergeEntry(n jute.Znode) {
	err := znode.DecodeEntry(n.Data, func(id partition.ID, state *partition.State) {
		switch t, i := m.find(id); {
		case t == nil, n.Stat.Czxid < t.read.Created, n.Stat.Czxid < t.states[i].mzxid:
		case state == nil:
			m.mark(partition.ID{Topic: t.read.Name, Number: id.Number})
		default:
			if !slices.Equal(m.lastISR, state.ISR) {
				m.lastISR = slices.Clip(slices.Clone(state.ISR))
			}
			t.states[i], t.started = stateImage{state: *state, mzxid: n.Stat.Czxid, time: n.Stat.Ctime}, true
			t.states[i].state.ISR = m.lastISR
		}
	})
	if err != nil || n.Stat.Version != 0 { // also if it was deleted already, or refused
		m.markAllStates()
	}
}

// UncheckedState is a state that a claim has taken from the standby cache.
type UncheckedState struct {
	ID    partition.ID
	Mzxid int64 // 0: it did not exist
}

// StateCheck is the rest of a check.
type StateCheck struct {
	States []UncheckedState
	Rate   int // states per second
}

// RemainingCheck returns what a verified image has not checked.
func (m *image) RemainingCheck() StateCheck {
	c := StateCheck{States: make([]UncheckedState, 0, m.uncheckedStates()), Rate: m.rate}
	for _, name := range m.unchecked {
		if t := m.topics[name]; t != nil {
			for i := range t.states {
				c.States = append(c.States, UncheckedState{partition.ID{Topic: name, Number: t.read.Partitions[i].Number}, t.states[i].mzxid})
			}
		}
	}
	return c
}
