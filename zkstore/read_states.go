package zkstore

import (
	"context"
	"fmt"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/internal/client"
)

// These limit the number of znodes in one request. Larger requests are not faster.
const (
	readsOfBatch = 1000
	// topicsOfBatch is the limit for topics. A topic of ten thousand partitions has half a megabyte, and no znode has more than one.
	topicsOfBatch = 15
	// entriesOfBatch is the limit for entries of the write log. One has some kilobytes, and never more than 300.
	entriesOfBatch = 50
)

// bulkReader adds partition states to what a client.BulkReader reads.
type bulkReader struct {
	*client.BulkReader
	s *Session
}

func (s *Session) newBulkReader(least int) *bulkReader {
	return &bulkReader{s.conn.NewBulkReader(least), s}
}

// ReadStates reads state znodes; the result has the order of ids.
func (st *Store) ReadStates(ctx context.Context, ids []partition.ID) ([]api.StateRead, error) {
	r := st.s.newBulkReader(client.ManyReads)
	defer r.Close()
	return r.states(ctx, ids)
}

// states reads state znodes; the result has the order of ids.
func (r *bulkReader) states(ctx context.Context, ids []partition.ID) ([]api.StateRead, error) {
	out, written := make([]api.StateRead, len(ids)), make([]int64, len(ids))
	var cache stateCache
	err := r.Read(ctx, statePaths(ids), readsOfBatch, func(i int, n znode) { out[i], written[i] = stateRead(ids[i], n, &cache), n.Stat.Mtime })
	if err != nil {
		return nil, fmt.Errorf("reading partition states: %w", err)
	}
	now := r.s.conn.Now() // once, because it takes as long as decoding a state
	for i, mtime := range written {
		if mtime != 0 {
			out[i].Age = stateAge(mtime, now)
		}
	}
	return out, nil
}

// stateRead decodes a state znode. The caller sets the age.
func stateRead(id partition.ID, n znode, cache *stateCache) api.StateRead {
	state, err := content(n, func(data []byte) (partition.State, error) { return cache.state(data, n.Stat.Version) })
	return api.StateRead{ID: id, Exists: n.Exists, State: state, Zxid: n.Stat.Mzxid, Bad: errorText(err)}
}

// age returns how long ago a znode was written.
func (s *Session) age(mtime int64) api.Millis { return stateAge(mtime, s.conn.Now()) }

// stateAge is age for a given time of the server. A time in the future is from a clock that ran ahead, and counts as now.
func stateAge(mtime int64, now time.Time) api.Millis {
	return api.Millis(max(0, now.Sub(time.UnixMilli(mtime)).Milliseconds()))
}
