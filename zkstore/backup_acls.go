package zkstore

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"baton/jute"
	"baton/zkstore/internal/client"
)

// readACLs returns the ACLs of znodes that were just read. ZooKeeper needs a request for each ACL, which would be most of the time of a
// backup. But only controllers create the znodes of partitions. So among those of a topic whose ACL was never changed, the oldest and the
// newest stand for all, if they agree.
func readACLs(ctx context.Context, r *client.BulkReader, paths []string, read []znode) ([][]jute.ACL, error) {
	acls := make([][]jute.ACL, len(paths))
	ask := func(indexes []int) error {
		slices.Sort(indexes)
		found, err := r.ACLs(ctx, mapped(indexes, func(i int) string { return paths[i] }))
		for k, i := range indexes {
			acls[i] = found[k]
		}
		return err
	}
	var first, second []int
	unchanged := map[string][]int{} // by topic
	for i, n := range read {
		topic, _, ofPartition := strings.Cut(paths[i], "/partitions/")
		if ofPartition && isBelow(topic, pathTopics) && n.Exists && n.Stat.Aversion == 0 {
			unchanged[topic] = append(unchanged[topic], i)
		} else {
			first = append(first, i)
		}
	}
	for _, all := range unchanged {
		slices.SortStableFunc(all, func(a, b int) int { return cmp.Compare(read[a].Stat.Czxid, read[b].Stat.Czxid) })
		first = append(first, slices.Compact([]int{all[0], all[len(all)-1]})...)
	}
	if err := ask(first); err != nil {
		return nil, err
	}
	for _, all := range unchanged {
		oldest := acls[all[0]]
		if oldest == nil || !slices.Equal(oldest, acls[all[len(all)-1]]) {
			second = append(second, all...)
			continue
		}
		for _, i := range all {
			acls[i] = oldest
		}
	}
	return acls, ask(second)
}
