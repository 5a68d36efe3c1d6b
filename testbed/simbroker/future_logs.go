package simbroker

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	moveRateKey = "replica.alter.log.dirs.io.max.bytes.per.second"
	// moveEvery is how often a future log grows, and diskRate by how many bytes a second without a throttle.
	moveEvery = 250 * ms
	diskRate  = 100_000_000
)

// futureLog is the copy of a log that moves to another directory. It outlives the process, and the move continues after a restart.
type futureLog struct {
	dir   *logDir
	bytes int64
}

// logMover is what a process knows about its moves between directories.
type logMover struct {
	rate, fallback int64 // of this broker and of the default entity; 0: none
	started        bool
	unthrottled    int64 // the bytes that it has copied without a rate
	// pauses counts how often the cleaning of a log was paused and not resumed. Only the end of a move resumes it, once.
	pauses map[partition.ID]int
	epochs map[partition.ID]int32 // the leader epochs in which the moves have begun
}

// moveLog starts, redirects or cancels the move of a replica's log. A broker creates no future log while any of its directories has
// failed (LogManager.getOrCreateLog).
func (p *process) moveLog(r *replica, to *logDir) *kerr.Error {
	futures := p.opts.Disk.futures
	if f := futures[r.id]; f != nil && f.dir == to {
		return nil
	}
	delete(p.mover.epochs, r.id)
	switch delete(futures, r.id); {
	case r.dir == to:
	case p.opts.Disk.anyFailed():
		return kerr.KafkaStorageError
	default:
		futures[r.id] = &futureLog{dir: to}
		p.startMover()
		p.canMove(r.id)
	}
	return nil
}

// startMover lets future logs grow. Most brokers never have any, and need no timer.
func (p *process) startMover() {
	if m := &p.mover; !m.started && len(p.opts.Disk.futures) > 0 {
		m.started, m.pauses, m.epochs = true, map[partition.ID]int{}, map[partition.ID]int32{}
		p.spawn(func() { p.tick(moveEvery, p.growFutures) })
	}
}

// canMove pauses the cleaning for a move that is new to this process, and reports whether it advances. Before 3.9, a new leader epoch
// stops it.
func (p *process) canMove(id partition.ID) bool {
	r, m := p.parts[id], &p.mover
	if r == nil || r.log == nil || r.offline || p.opts.Disk.futures[id].dir.failed {
		return false
	}
	if _, begun := m.epochs[id]; !begun {
		m.epochs[id] = r.leaderEpoch
		m.pauses[id]++
	}
	return p.kafka >= v3_9 || m.epochs[id] == r.leaderEpoch
}

// growFutures copies one log after the other, as a broker's thread does.
func (p *process) growFutures() {
	m, futures := &p.mover, p.opts.Disk.futures
	rate := cmp.Or(m.rate, m.fallback)
	budget := min(cmp.Or(rate, diskRate), diskRate) / int64(time.Second/moveEvery)
	for _, id := range slices.SortedFunc(maps.Keys(futures), partition.Compare) {
		if !p.canMove(id) {
			continue
		}
		f, r := futures[id], p.parts[id]
		size := p.sizeOf(id, r.log)
		n := min(max(size-f.bytes, 0), budget)
		if f.bytes, budget = f.bytes+n, budget-n; rate == 0 {
			m.unthrottled += n
		}
		if f.bytes >= size {
			p.deleteLog(id)
			f.dir.logs[id], r.dir = r.log, f.dir
			m.pauses[id]--
		}
	}
}

// Moved returns the logs without retention and compaction, and the bytes that have moved between directories without a throttle, since the
// broker's start.
func (b *Broker) Moved() (uncleaned []partition.ID, unthrottled int64) {
	m, _ := inspect(b, func(p *process) logMover {
		return logMover{pauses: maps.Clone(p.mover.pauses), unthrottled: p.mover.unthrottled}
	})
	maps.DeleteFunc(m.pauses, func(_ partition.ID, n int) bool { return n == 0 })
	return slices.SortedFunc(maps.Keys(m.pauses), partition.Compare), m.unthrottled
}
