package zkstore

import (
	"context"
	"slices"

	"baton/cluster"
	"baton/zkstore/znode"
)

// WatchBrokers calls callback with the registered brokers, now and after every change, from one goroutine. It returns when ctx is
// done, the session has ended or /brokers/ids cannot be read. If a broker registers with an id that is in /baton/ids, it removes
// that entry. It does so now, because an offline broker's id is harder to tell from a Baton's.
func (s *Session) WatchBrokers(ctx context.Context, callback func([]cluster.Broker)) error {
	wake, cancel := s.conn.WakeOn(znode.PathBrokerIDs, true)
	defer cancel()
	seen := map[int32]bool{}
	return s.conn.WatchLoop(ctx, wake, 0, func(bool) error {
		brokers, _, err := s.Reader.ReadBrokers(ctx)
		if err != nil {
			return err
		}
		before := len(seen)
		for _, b := range brokers {
			seen[b.ID] = true
		}
		if len(seen) > before {
			ids, err := s.Reader.ReadBatons(ctx)
			if err == nil && slices.ContainsFunc(ids, func(id int32) bool { return seen[id] }) {
				err = s.Batons.reviewIDs(ctx, nil)
			}
			if err != nil {
				return err
			}
		}
		callback(brokers)
		return nil
	})
}
