package simbroker

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A log can be large without memory: Options.LogSize of an empty log is the size of its old records, which are only a number. A replica
// that is created later than its partition has to copy them before it can catch up.
//
// Meanwhile it adds copyMark to its fetch offset. The leader then responds at once with one batch, but never with the last committed one,
// and does not count the follower as caught up. Each such response stands for a piece of the old records. So a copy needs the leader, the
// network and the right leader epoch, its log end offset grows, and it continues after a restart.

const (
	copyMark int64 = -1 << 62
	// copyPause is the time between two pieces of a copy. A piece has at most the bytes of longestPiece.
	copyPause    = 250 * ms
	longestPiece = time.Second
)

// withoutCopyMark returns a partition of a Fetch with its real offset, and whether the follower is copying old records.
func withoutCopyMark(fp kmsg.FetchRequestTopicPartition) (_ *kmsg.FetchRequestTopicPartition, copying bool) {
	if copying = fp.FetchOffset < copyMark/2; copying {
		fp.FetchOffset -= copyMark
	}
	return &fp, copying
}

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
