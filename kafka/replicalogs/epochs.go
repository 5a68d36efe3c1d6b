package replicalogs

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
	"baton/partition/election"
)

// This file reads a replica's leader epoch cache, which has the first offset of each epoch. The broker answers from memory and sends no
// records, so it does not matter how large the batches are, or whether they are on a cold disk or in remote storage.
//
// For an epoch up to the newest one in its cache, the broker returns the newest cached epoch that is not above it, and where the next
// cached epoch starts. If no cached epoch is that low, it returns the requested one. For a higher epoch, it returns OFFSET_OUT_OF_RANGE.

// servesEpochs reports whether the broker has the version of Fetch that reads the cache.
func (c *conn) servesEpochs() (bool, error) {
	if c.newestFetch == 0 {
		resp, err := c.ask(kmsg.NewPtrApiVersionsRequest())
		if err != nil {
			return false, err
		}
		c.newestFetch = batchFetchVersion
		for _, k := range resp.(*kmsg.ApiVersionsResponse).ApiKeys {
			if k.ApiKey == kmsg.Fetch.Int16() {
				c.newestFetch = k.MaxVersion
			}
		}
	}
	return c.newestFetch >= epochFetchVersion, nil
}

// epochEnd is where the epochs up to a requested one end in a log, and the newest of them.
type epochEnd struct {
	epoch int32
	end   int64
}

// cachedEnd returns where the epochs up to one end in a log. If known is false, only the batches can tell.
func (c *conn) cachedEnd(id partition.ID, upTo int32) (e epochEnd, known bool, err error) {
	if served, err := c.servesEpochs(); !served || upTo < 0 {
		return epochEnd{epoch: election.NoEpoch}, served, err
	}
	p, err := c.fetchOne(epochFetchVersion, endOfEpoch(id, upTo))
	if err != nil {
		return e, false, err
	}
	e, known = diverging(p)
	return e, known, nil
}

func diverging(p *kmsg.FetchResponseTopicPartition) (e epochEnd, known bool) {
	e = epochEnd{p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset}
	return e, p.ErrorCode == 0 && e.epoch >= 0 && e.end >= 0
}

// epochSearch finds the epoch of a log's last record: the lowest one that ends at the log's end. A later one has no records.
type epochSearch struct {
	lo, hi int64 // the epoch is in this range; lo is -1 until the cache has shown that it covers a record
	likely int64 // the epoch is hardly ever above this value
	hits   int   // how many epochs were found to end at the log's end; hi is the last of them
}

// epochsOfARestart is how many leader epochs may pass while all replicas stop. The last record of a busy partition is within these, so the
// search looks there first.
const epochsOfARestart = 4

// newEpochSearch starts with the epoch at the log's start, -1 if that is unknown, and the partition's leader epoch.
func newEpochSearch(first, current int32) epochSearch {
	return epochSearch{lo: max(int64(first), -1), hi: math.MaxInt32, likely: int64(current)}
}

// next returns the epoch to ask for.
func (s *epochSearch) next() int32 {
	if s.hits == 1 { // most logs have records of their newest epoch
		return int32(s.hi - 1)
	}
	lo, top := max(s.lo, 0), s.likely
	if lo > top {
		top = 2 * lo
	}
	middle := (lo + min(top, s.hi)) / 2
	if s.hi == math.MaxInt32 {
		middle = max(middle, s.likely-epochsOfARestart)
	}
	return int32(middle)
}

// aboveCache takes the answer that the cache does not have an epoch as high as next.
func (s *epochSearch) aboveCache() {
	if s.hi = int64(s.next()) - 1; s.hits > 0 {
		s.hi = -1 // it had a higher one before, so the log was truncated
	}
}

// endsEarlier takes the answer that next ends before the log does.
func (s *epochSearch) endsEarlier() { s.lo = int64(s.next()) + 1 }

// endsAtEnd takes the answer that an epoch up to next ends at the log's end.
func (s *epochSearch) endsAtEnd(epoch int32) { s.hi, s.hits = int64(min(epoch, s.next())), s.hits+1 }

// found reports whether hi is the epoch.
func (s *epochSearch) found() bool { return s.hits > 0 && s.lo == s.hi }

// failed reports whether the cache does not cover the last record: its file was deleted, the batches have no epochs, or the log was
// truncated.
func (s *epochSearch) failed() bool {
	return s.hi < max(s.lo, 0) || s.hits > 0 && s.hi == 0 && s.lo < 0
}

func (r *row) epochRead() read { return endOfEpoch(r.ID, r.search.next()) }

// takeEpochEnd advances the search. If the cache has no answer, the last batch is read instead.
func (r *row) takeEpochEnd(p *kmsg.FetchResponseTopicPartition) {
	switch e, known := diverging(p); {
	case p.ErrorCode == kerr.OffsetOutOfRange.Code:
		r.search.aboveCache()
	case !known:
		r.needs = lastBatch
		return
	case e.end > r.log.End:
		r.endMoved(e.end)
		return
	case e.end < r.log.End:
		r.search.endsEarlier()
	default:
		r.search.endsAtEnd(e.epoch)
	}
	switch {
	case r.search.found():
		r.needs = nothing
		r.lastEpochIs(int32(r.search.hi))
	case r.search.failed():
		r.needs = lastBatch
	}
}
