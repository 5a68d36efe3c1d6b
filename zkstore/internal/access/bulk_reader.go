package access

import (
	"context"
	"fmt"
	"runtime"

	"baton/controller/api"
	"baton/internal/parallel"
	"baton/partition"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// These limit the number of znodes in one request. Larger requests are not faster.
const (
	ReadsOfBatch = 1000
	// TopicsOfBatch is the limit for topics. A topic of ten thousand partitions has half a megabyte, and no znode has more than one.
	TopicsOfBatch = 15
)

// BulkReader adds topics and partition states to what a client.BulkReader reads.
type BulkReader struct {
	*client.BulkReader
	tree *Tree
}

func (tr *Tree) NewBulkReader(least int) *BulkReader {
	return &BulkReader{tr.Conn.NewBulkReader(least), tr}
}

// ReadStates reads state znodes; the result has the order of ids.
func (tr *Tree) ReadStates(ctx context.Context, ids []partition.ID) ([]api.StateRead, error) {
	r := tr.NewBulkReader(client.ManyReads)
	defer r.Close()
	return r.States(ctx, ids)
}

// States reads state znodes; the result has the order of ids.
func (r *BulkReader) States(ctx context.Context, ids []partition.ID) ([]api.StateRead, error) {
	out, written := make([]api.StateRead, len(ids)), make([]int64, len(ids))
	var cache znode.StateCache
	err := r.Read(ctx, znode.StatePaths(ids), ReadsOfBatch, func(i int, n jute.Znode) {
		out[i], written[i] = znode.ReadState(ids[i], n, &cache), n.Stat.Mtime
	})
	if err != nil {
		return nil, fmt.Errorf("reading partition states: %w", err)
	}
	now := r.tree.Conn.Now() // once, because it takes as long as decoding a state
	for i, mtime := range written {
		if mtime != 0 {
			out[i].Age = znode.StateAge(mtime, now)
		}
	}
	return out, nil
}

// Age returns how long ago a znode was written.
func (tr *Tree) Age(mtime int64) api.Millis { return znode.StateAge(mtime, tr.Conn.Now()) }

// Topics reads the znodes of topics; the result has the order of names.
func (r *BulkReader) Topics(ctx context.Context, names []string) ([]znode.FoundTopic, error) {
	topics := make([]znode.FoundTopic, len(names))
	nodes, err := r.Znodes(ctx, convert.All(names, znode.TopicPath), TopicsOfBatch)
	if err == nil { // parsing takes longer than reading, and ZooKeeper has nothing to do meanwhile
		err = parallel.Do(ctx, len(names), runtime.GOMAXPROCS(0), func(_ context.Context, i int) error {
			topics[i] = znode.ReadTopic(names[i], nodes[i])
			return nil
		})
	}
	if err != nil {
		return nil, fmt.Errorf("reading topics: %w", err)
	}
	return topics, nil
}
