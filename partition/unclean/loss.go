package unclean

import (
	"fmt"
	"slices"

	"baton/partition/election"
)

// Sample is the last measurement of the failed leader's log.
type Sample struct {
	End int64 // log end offset at the measurement
	// Most is the highest possible log end offset at the leader's failure, if the log did not grow faster than in the
	// PaceMS before the sample. It is Unbounded if the growth is not known, and equals End if the log did not grow.
	Most   int64
	PaceMS int64
	AgeMS  int64 // age of the sample when the leader failed; 0 means that this is the log itself
	Epoch  int32 // the leader epoch at the leader's failure
	// History has the newest leader epochs of the log, newest first, as far as they are known. It can be older than
	// the sample, but it includes the epoch in which this leader was elected.
	History []Span
	// Committed: End is only the last known high watermark, because this Baton has not seen the leader fail.
	Committed bool
}

// Span is the start of one leader epoch. The epoch ends where the next one starts.
type Span struct {
	Epoch int32
	Start int64 // Unbounded if not known, which can only be in the oldest epoch
}

// Unbounded stands for an offset or a number of offsets without an upper bound.
const Unbounded int64 = -1

// Loss estimates how many offsets of the most complete log are missing from a candidate's log, or have other records
// there.
type Loss struct {
	Min, Max int64
	// Known is false if there is no other log to compare with. Min is 0 then, and Max is Unbounded.
	Known bool
	From  string // the log that it was compared with
}

// String returns the loss for messages.
func (l Loss) String() string {
	switch {
	case !l.Known:
		return "unknown"
	case l.Max == Unbounded:
		return fmt.Sprintf("at least %d", l.Min)
	case l.Min == l.Max:
		return fmt.Sprint(l.Min)
	}
	return fmt.Sprintf("%d…%d", l.Min, l.Max)
}

// EstimateLoss estimates the loss if c becomes the leader. It compares c with the sample of the failed leader's log
// and with the logs of the other live replicas, which may have newer records than the sample. Min counts only offsets
// that are certainly lost.
//
// The histories show where the log of c and that of another live replica diverge.
func EstimateLoss(c Candidate, live []Candidate, leader *Sample) Loss {
	if c.Log == nil {
		return Loss{Max: Unbounded}
	}
	out := Loss{Max: Unbounded}
	if leader != nil {
		lo, hi := leader.divergesWithin(*c.Log)
		out = Loss{Min: max(0, leader.End-hi), Max: Unbounded, Known: true, From: leader.String()}
		if leader.Most != Unbounded {
			out.Max = max(out.Min, leader.Most-lo)
		}
	}
	logs := logsWith(c, live)
	for _, other := range live {
		if other.Log == nil || other.ID == c.ID || logs.Order(c.ID, other.ID) != election.Behind {
			continue
		}
		missing := max(0, other.Log.End-c.Log.End)
		if divergence, known := DivergesAt(c, other); known {
			missing = other.Log.End - divergence
		}
		switch {
		case !out.Known || missing > out.Min && out.Max == Unbounded:
			out = Loss{Min: missing, Max: Unbounded, Known: true, From: fmt.Sprintf("replica %d", other.ID)}
		case missing > out.Min:
			out.Min, out.Max = missing, max(missing, out.Max)
			out.From = fmt.Sprintf("%v, and replica %d", leader, other.ID)
		}
	}
	return out
}

// CertainLoss returns how many committed records c lacks, at least: those below a sample of the high watermark, which may be nil, or below
// the high watermark of a better log. The other offsets that EstimateLoss counts may never have been acknowledged.
func CertainLoss(c Candidate, live []Candidate, sampled *election.HighWatermark) int64 {
	if c.Log == nil {
		return 0
	}
	lost, logs := c.Log.Lacks(sampled), logsWith(c, live)
	for _, other := range live {
		if other.Log == nil || other.ID == c.ID || other.Trust != election.Trusted || logs.Order(c.ID, other.ID) != election.Behind {
			continue
		}
		shared := c.Log.End
		if divergence, known := DivergesAt(c, other); known {
			shared = divergence
		}
		lost = max(lost, min(other.High, other.Log.End)-shared)
	}
	return lost
}

// divergesWithin returns the lowest and the highest possible offset up to which c has the leader's records.
//
// If the last epoch of c is in the leader's history, c has only records of the leader's log up to the end of that
// epoch, because both got them from the leader of that epoch. Otherwise c may diverge anywhere between its log start
// offset and the start of the leader's later epochs.
func (s *Sample) divergesWithin(c election.Log) (lo, hi int64) {
	hi = c.End
	if s.Most != Unbounded {
		hi = min(hi, s.Most)
	}
	for i, h := range s.History {
		if last := h.Epoch; c.Last.Known() && (c.Last.Min == last || i == 0 && last < c.Last.Min && c.Last.Min <= s.Epoch) {
			return hi, hi
		}
		if c.Last.Max < h.Epoch && h.Start != Unbounded {
			hi = min(hi, h.Start)
		}
	}
	if len(s.History) == 0 && c.Last == election.KnownEpoch(s.Epoch) {
		return hi, hi
	}
	return min(c.Start, hi), hi
}

// String names the log and the assumption about its growth.
func (s *Sample) String() string {
	if s.Committed {
		return "the last known high watermark"
	}
	if s.AgeMS == 0 && s.Most == s.End {
		return "the leader's log"
	}
	text := fmt.Sprintf("the leader's log %.1f s before it was lost", float64(s.AgeMS)/1000)
	if s.Most != Unbounded {
		text += fmt.Sprintf(", if it grew no faster than in the %.0f s before that", float64(s.PaceMS)/1000)
	}
	return text
}

// KeepsAcksAll reports whether c has all records that were acknowledged with acks=all, if the disks of the live replicas are intact. Each such record was on
// at least copies of the partition's replicas. If fewer replicas than that are missing, a live one has the newest of these records, and so has a log that
// is not behind any other. An empty log counts as missing, because it may be on a new disk, and so does a member of the ISR, which would lead otherwise.
func KeepsAcksAll(c Candidate, live []Candidate, inSync []int32, replicas, copies int) bool {
	missing := replicas
	for _, other := range live {
		if other.Log != nil && other.Log.End > 0 && !slices.Contains(inSync, other.ID) {
			missing--
		}
	}
	return c.Log != nil && missing < copies && len(doubts(live, &c)) == 0 && !logsWith(c, live).Contested(c.ID)
}
