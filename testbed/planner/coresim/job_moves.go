package coresim

import (
	"strconv"

	"baton/cluster/job"
	"baton/partition"
	"baton/testbed/judge"
)

// In a run with moves, the brokers are of Kafka 3.9, and jobs also move replicas between their two disks. A broker fills a future log at
// the rate of its throttle, continues that after a restart, and then swaps the two logs.

// withMoves needs a run with jobs.
func (s *sim) withMoves() { s.jobs.moves = true }

// moveOf returns a move for one replica of a partition, or nil.
func (j *jobs) moveOf(id partition.ID) *job.DiskMove {
	if !j.moves {
		return nil
	}
	b := pick(&j.r, j.zk.replicas(id))
	if b >= firstBaton || j.broker(b).proc == nil || j.broker(b).logs[id] == nil {
		return nil
	}
	m := &job.DiskMove{Broker: b, From: j.broker(b).logs[id].dir, To: logDirs[0]}
	if m.To == m.From {
		m.To = logDirs[1]
	}
	return m
}

// startMove reports whether AlterReplicaLogDirs concerns a replica that the broker has. Kafka would cancel a move that gets another
// target, and stop the retention of that log.
func (b *broker) startMove(id partition.ID, dir string) bool {
	l := b.logs[id]
	switch {
	case l == nil || b.proc.parts[id] == nil || b.failed[id]:
		return false
	case l.future != "" && l.future != dir:
		b.s.failf(judge.C, "a Baton cancels the move of %v to %s on broker %d", id, l.future, b.id)
	case l.future == "" && l.dir != dir:
		b.s.trace("broker %d begins to move %v to %s", b.id, id, dir)
		b.s.mark("move-started")
		l.future = dir
	}
	return true
}

// moveLogs is one round of copying. The moves of a broker share its rate.
func (p *process) moveLogs() {
	b, s := p.b, p.b.s
	if s.jobs == nil || !s.jobs.moves {
		return
	}
	var moving []partition.ID
	for id, l := range b.logs {
		switch {
		case l.future == "":
		case l.future == b.disks.dead || l.dir == b.disks.dead:
			s.mark("move-lost-disk")
			l.future, l.moved = "", 0
		case p.parts[id] != nil && !b.failed[id]:
			moving = append(moving, id)
		}
	}
	for _, id := range moving { // in any order
		rate, err := strconv.ParseInt(s.zk.throttles[job.MovesID(job.BrokerEntity(b.id))], 10, 64)
		if err != nil {
			rate = networkRate
		} else {
			s.mark("move-throttled")
		}
		l := b.logs[id]
		if l.moved += rate / fetchesPerSecond / int64(len(moving)); l.moved >= s.sizeOf(id) {
			s.mark("move-done")
			l.dir, l.future, l.moved = l.future, "", 0
		}
	}
}

// movesWork returns how far the moves of the job are, and those of an earlier job that its steps have to wait for.
func (j *jobs) movesWork() (out []segments) {
	for _, s := range j.zk.job.Steps {
		for _, b := range j.brokers {
			if l := b.logs[s.ID()]; l != nil && (l.future != "" || s.Kind() == job.MovesLog && s.Move.Broker == b.id) {
				out = append(out, l.segments)
			}
		}
	}
	return out
}
