package zkstore

import (
	"bytes"
	"context"
	"slices"
	"time"

	"baton/cluster/crashloop"
	"baton/partition/loss"
)

// The znodes of this file have what operators must still know after all Batons have restarted. No decision about a partition depends on
// them, so their writes do not check the controller epoch: a Baton that has just lost the role still records what its last elections
// have cost.

// ReadLosses reads /baton/losses.
func (s *Session) ReadLosses(ctx context.Context) (loss.Record, error) {
	l, _, err := readOwn(ctx, s, PathLosses, decodeRecord[loss.Record])
	return l, err
}

// ChangeLosses changes /baton/losses; see changeRecord. The last losses of the list are left out if it is too long.
func (s *Session) ChangeLosses(ctx context.Context, change func(*loss.Record)) error {
	return changeRecord(ctx, s, PathLosses, func(l *loss.Record) {
		change(l)
		for len(l.Restarts) > 1 && len(mustJSON(l.Restarts)) > maxZnode/4 { // very long topic names must not displace the losses
			l.Restarts = l.Restarts[1:]
		}
		size := 200 + len(mustJSON(l.Unlisted)) + len(mustJSON(l.Restarts)) // around the list
		for i := range l.List {
			if size += len(mustJSON(l.List[i])) + 1; size > maxZnode {
				l.List, l.Incomplete = l.List[:i], true
				return
			}
		}
	})
}

// Host says where a broker ran last. ZooKeeper forgets that with the broker's registration.
type Host struct {
	Name string `json:"host"`
	Rack string `json:"rack,omitempty"`
	// Address is that of its inter-broker listener.
	Address string `json:"address,omitempty"`
	// Listeners are the sorted names of those that it has had, as long as any broker has them.
	Listeners []string `json:"listeners,omitempty"`
}

// WithListeners returns the host with some more listeners, and without those that are not in use.
func (h Host) WithListeners(more []string, inUse map[string]bool) Host {
	all := slices.DeleteFunc(slices.Concat(h.Listeners, more), func(name string) bool { return !inUse[name] })
	h.Listeners = slices.Compact(slices.Sorted(slices.Values(all)))
	return h
}

// ReadHosts reads /baton/hosts: the hosts by broker id.
func (s *Session) ReadHosts(ctx context.Context) (map[int32]Host, error) {
	hosts, _, err := readOwn(ctx, s, pathHosts, decodeRecord[map[int32]Host])
	return hosts, err
}

// maxHosts limits /baton/hosts in clusters whose brokers get a new id with each start.
const maxHosts = 2000

// AddHosts adds the hosts of registered brokers to /baton/hosts.
func (s *Session) AddHosts(ctx context.Context, registered map[int32]Host) error {
	return changeRecord(ctx, s, pathHosts, func(hosts *map[int32]Host) {
		if *hosts == nil || len(*hosts) > maxHosts {
			*hosts = map[int32]Host{}
		}
		inUse := map[string]bool{}
		for _, h := range registered {
			for _, name := range h.Listeners {
				inUse[name] = true
			}
		}
		for id, h := range registered {
			(*hosts)[id] = h.WithListeners((*hosts)[id].Listeners, inUse)
		}
	})
}

// ReadCrashes reads /baton/crashes.
func (s *Session) ReadCrashes(ctx context.Context) (crashloop.Log, error) {
	l, _, err := readOwn(ctx, s, pathCrashes, decodeRecord[crashloop.Log])
	return l, err
}

// AddCrashes adds the ends of registrations to /baton/crashes, and drops old ones.
func (s *Session) AddCrashes(ctx context.Context, ends crashloop.Log) error {
	return changeRecord(ctx, s, pathCrashes, func(l *crashloop.Log) { *l = l.With(time.Now(), ends...) })
}

// Returns is the content of /baton/returns: how often in a row Batons have taken the role back from a broker, and when they did last.
type Returns struct {
	Count int       `json:"count"`
	Last  time.Time `json:"last"`
}

// ReadReturns reads /baton/returns.
func (s *Session) ReadReturns(ctx context.Context) (Returns, error) {
	r, _, err := readOwn(ctx, s, pathReturns, decodeRecord[Returns])
	return r, err
}

// PutReturns writes /baton/returns.
func (s *Session) PutReturns(ctx context.Context, r Returns) error {
	return changeRecord(ctx, s, pathReturns, func(old *Returns) { *old = r })
}

type record[T any] struct {
	Version int `json:"version"`
	Data    T   `json:"data"`
}

func decodeRecord[T any](data []byte) (T, error) {
	var r record[T]
	err := decodeOwn(data, &r, &r.Version)
	return r.Data, err
}

// changeRecord reads, changes and writes a znode. After a conflict or a lost reply it begins again, so change must have no effect on its own result.
func changeRecord[T any](ctx context.Context, s *Session, path string, change func(*T)) error {
	for {
		value, n, err := readOwn(ctx, s, path, decodeRecord[T])
		if err != nil {
			return err
		}
		before := mustJSON(record[T]{1, value})
		change(&value)
		data := mustJSON(record[T]{1, value})
		if bytes.Equal(before, data) {
			return nil
		}
		if again, err := s.replace(ctx, path, n, data); !again {
			return err
		}
	}
}
