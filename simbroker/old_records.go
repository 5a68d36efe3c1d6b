package simbroker

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A log can be large without memory: Options.LogSize of an empty log is the size of its old records, which are only a number. A replica
// that is created later than its partition has to copy them before it fetches the first real record.
//
// It asks the leader for the offset oldRecords. A leader that would serve this follower responds with OFFSET_OUT_OF_RANGE, and does not
// count the follower as caught up. Each such response stands for a piece of the old records. So a copy needs the leader, the network and
// the right leader epoch, and continues after a restart.

const (
	oldRecords int64 = -1
	// copyPause is the time between two pieces of a copy. A piece has at most the bytes of longestPiece.
	copyPause    = 250 * ms
	longestPiece = time.Second
)

// missingAtCreation returns the old records that a new log lacks. The first in-sync replicas of a partition have them from the start.
func (p *process) missingAtCreation(r *replica, ps *kmsg.LeaderAndISRRequestTopicPartition) int64 {
	if slices.Contains(ps.ISR, p.opts.ID) && (ps.IsNew || ps.LeaderEpoch == 0) {
		return 0
	}
	return p.opts.LogSize(r.id, 0)
}

// copyPiece adds a piece of old records to a log. copies is the number of logs that get one with the same response. A directory that
// runs full fails, as in Kafka.
func (p *process) copyPiece(r *replica, copies int) {
	now := time.Now()
	piece := min(r.log.missing, int64(float64(p.opts.CopyRate)*min(now.Sub(r.copiedAt), longestPiece).Seconds()))
	if p.throttles.apply(r.id) {
		piece = min(piece, max(p.throttles.rate()/int64(copies), partitionFetchBytes))
	}
	if s := p.space(r.dir); s.Used+piece > s.Total {
		p.logf("%v: no space left in %s", r.id, r.dir.name)
		if p.failDir(r.dir) {
			p.halt()
		}
		return
	}
	p.throttles.record(r.id, piece)
	if r.log.missing -= piece; r.log.missing > 0 {
		r.copiedAt, r.notBefore = now, now.Add(copyPause)
	}
}
