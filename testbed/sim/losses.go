package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"baton/partition"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simbroker"
)

// Brokers restart with lost data: a power loss removes unflushed records, or a disk is replaced. The damage is chosen just before a
// broker starts again. It spares only the last copy of an acknowledged record, whether that is in the ISR or not.

// loss is the data that a broker loses while it is stopped.
type loss int

const (
	noLoss    loss = iota
	logEnds        // records that were not flushed
	directory      // one of its log directories is replaced
	wholeDisk
)

var lossNames = [...]string{"nothing", "the ends of its logs", "a log directory", "its disk"}

func (l loss) String() string { return lossNames[l] }

// startsAfter is how long a host needs to start after a power failure.
// It is longer than the session time-out of a Baton plus the longest pause of ZooKeeper.
const startsAfter = 10 * time.Second

// directories is the number of log directories of a broker.
const directories = 2

// records has the acknowledged records of each partition, and what the judge of a loss needs.
type records struct {
	mu   sync.Mutex
	last map[partition.ID]simbroker.Record
	at   map[partition.ID]time.Time // when it was acknowledged

	all       map[partition.ID][]simbroker.Record // the last one of each acknowledged batch, until it is given up
	givenUp   map[partition.ID]bool               // it has lost records within a limit of the manual
	sampled   map[partition.ID]simbroker.Record   // the newest one that the active Baton has certainly seen committed
	offline   map[partition.ID]offlineTime
	begunIn   map[partition.ID]int32 // the leader epoch in which a broker has last begun to lead
	states    map[partition.ID]zkhistory.State
	elections map[partition.ID]pastElection // the last one
	misled    map[partition.ID]bool         // a former leader has rejected a batch for its sequence number
	requested map[partition.ID][]time.Time  // when an operator has asked for an unclean election
	// readmitted has the followers that a restore has put back into the ISR without changing the leader epoch, and that epoch.
	readmitted map[replicaOn]int32

	damaged   atomic.Bool // a broker may have lost its newest records
	truncated atomic.Bool // likewise for its oldest ones
}

func newRecords() *records {
	return &records{last: map[partition.ID]simbroker.Record{}, at: map[partition.ID]time.Time{},
		all: map[partition.ID][]simbroker.Record{}, readmitted: map[replicaOn]int32{},
		givenUp: map[partition.ID]bool{}, offline: map[partition.ID]offlineTime{},
		states: map[partition.ID]zkhistory.State{}, elections: map[partition.ID]pastElection{}, requested: map[partition.ID][]time.Time{},
		misled: map[partition.ID]bool{}, begunIn: map[partition.ID]int32{}}
}

func (r *records) acknowledged(id partition.ID, last simbroker.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all[id] = append(r.all[id], last)
	if was, ok := r.last[id]; !ok || last.After(was) {
		r.last[id], r.at[id] = last, time.Now()
	}
}

func (r *records) newest(id partition.ID) (last simbroker.Record, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, ok = r.last[id]
	return last, ok
}

// lastWrite returns when a partition has last acknowledged a record.
func (r *records) lastWrite(id partition.ID) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.at[id]
}

// idle reports whether a partition gets no records. The producer also pauses while another partition is offline.
func (r *records) idle(id partition.ID) bool {
	return time.Since(r.lastWrite(id)) > writeEvery+time.Second
}

// forgetSamples is called when the Baton ends that has sampled the leaders.
func (r *records) forgetSamples() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.sampled)
}

// damage removes data of a stopped broker, as far as no acknowledged record is lost on all replicas.
func (w *world) damage(ctx context.Context, m *machine, l loss, dir int) {
	// While the old registration exists, the controller may still write an ISR with only this broker.
	for _, exists := w.history.Brokers()[m.b.ID()]; exists; _, exists = w.history.Brokers()[m.b.ID()] {
		if ctx.Err() != nil {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	select {
	case <-time.After(startsAfter):
	case <-ctx.Done():
		return
	}
	w.logs.Lock()
	defer w.logs.Unlock()
	w.records.damaged.Store(true)
	disk := m.b.Disk()
	logs := disk.Logs()
	may := map[partition.ID]bool{}
	for _, id := range slices.Concat(logs...) {
		may[id] = !exemption.LastCopySpared.If(!w.mayLose(m.b.ID(), id))
	}
	keeps := func(id partition.ID) bool { return !may[id] }
	disk.LoseTail(func(id partition.ID) bool { return may[id] })
	var replaced []int
	for i, ids := range logs {
		if (l == wholeDisk || l == directory && i == dir%len(logs)) && !slices.ContainsFunc(ids, keeps) {
			disk.Replace(i)
			replaced = append(replaced, i)
		}
	}
	w.trace.add("%s lost %v; replaced directories: %v", m.host, l, replaced)
}

// mayLose reports whether a replica may lose records, because another one has them all. A forgotten broker is no replica any more.
func (w *world) mayLose(broker int32, id partition.ID) bool {
	last, ok := w.records.newest(id)
	p, exists := w.history.Partition(id)
	if !ok || !exists || !slices.Contains(p.Replicas, broker) && !slices.Contains(p.State.ISR, broker) {
		return true
	}
	return slices.ContainsFunc(slices.Concat(p.Replicas, p.State.ISR), func(other int32) bool {
		return other != broker && w.has(other, id, last) && !w.forgetting.isNoCopy(other, id)
	})
}

// has reports whether a replica has a record. It is unknown, so false, for a paused broker.
func (w *world) has(broker int32, id partition.ID, r simbroker.Record) bool {
	m := w.machine(broker)
	return m != nil && !w.isPaused(broker) && m.b.Has(id, r)
}

// blackout makes several brokers lose power, at once or one after another. Some lose unflushed records, and one may get a new disk.
// They restart in any order.
func (w *world) blackout(ctx context.Context, rng *rand.Rand) {
	some := rng.Perm(len(w.brokers))[:2+rng.IntN(len(w.brokers)-1)]
	apart := []int{1, 500, 5000}[rng.IntN(3)] // ms
	replaced := rng.IntN(len(some) + 1)
	w.trace.add("step: a power loss of %d brokers", len(some))
	for i, at := range some {
		l := loss(rng.IntN(int(logEnds) + 1))
		if i == replaced {
			l = directory + loss(rng.IntN(2))
		}
		w.crash(w.brokers[at], l)
		time.Sleep(time.Duration(rng.IntN(apart)) * time.Millisecond)
	}
	for _, i := range rng.Perm(len(some)) {
		m, back := w.brokers[some[i]], time.Duration(rng.IntN(12_000))*time.Millisecond
		if rng.IntN(4) == 0 {
			continue // until a later step starts it
		}
		w.wg.Go(func() {
			time.Sleep(back)
			w.restart(ctx, m)
		})
	}
}

// expireAll expires all sessions. No process stops.
func (w *world) expireAll() {
	w.trace.add("step: all sessions expire")
	for _, id := range w.zk.Sessions() {
		w.expireSession(id)
	}
}
