package zkstore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// These znodes have what operators must still know after all Batons have restarted. No decision about a partition depends on them, so writes depend on the
// znode's version only: a Baton that has just lost the role still records what its last elections have cost.
const (
	// PathLosses has the losses of records that no operator has confirmed.
	PathLosses  = "/baton/losses"
	pathHosts   = "/baton/hosts"
	pathReturns = "/baton/returns"
)

// ErrInvalid marks the error for one of these znodes whose content is invalid. It is never overwritten.
var ErrInvalid = errors.New("invalid content")

// Losses is the content of /baton/losses.
type Losses struct {
	List []Loss `json:"losses"`
	// Incomplete: there were more losses than a znode has room for. The journal has the others.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Loss is one loss of a partition's records. Topic, Partition and When identify it.
type Loss struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	When      time.Time `json:"when"`
	Records   int64     `json:"records"` // at least, unless Exact
	Exact     bool      `json:"exact,omitempty"`
	Unclean   bool      `json:"unclean,omitempty"` // by an unclean election; otherwise no replica had the records any more
	Who       string    `json:"who,omitempty"`
	Why       string    `json:"why,omitempty"`
}

// ReadLosses reads /baton/losses.
func (s *Session) ReadLosses(ctx context.Context) (Losses, error) {
	l, _, err := readRecord[Losses](ctx, s, PathLosses)
	return l, err
}

// ChangeLosses changes /baton/losses; see changeRecord. The last losses of the list are left out if it is too long.
func (s *Session) ChangeLosses(ctx context.Context, change func(*Losses)) error {
	return changeRecord(ctx, s, PathLosses, func(l *Losses) {
		change(l)
		size := 100 // around the list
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
}

// ReadHosts reads /baton/hosts: the hosts by broker id.
func (s *Session) ReadHosts(ctx context.Context) (map[int32]Host, error) {
	hosts, _, err := readRecord[map[int32]Host](ctx, s, pathHosts)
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
		for id, h := range registered {
			(*hosts)[id] = h
		}
	})
}

// Returns is the content of /baton/returns: how often in a row Batons have taken the role back from a broker, and when they did last.
type Returns struct {
	Count int       `json:"count"`
	Last  time.Time `json:"last"`
}

// ReadReturns reads /baton/returns.
func (s *Session) ReadReturns(ctx context.Context) (Returns, error) {
	r, _, err := readRecord[Returns](ctx, s, pathReturns)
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

// readRecord returns the zero value if the znode does not exist.
func readRecord[T any](ctx context.Context, s *Session, path string) (zero T, n node, err error) {
	if n, err = orRefused(s.get(ctx, path)); n.refused != nil {
		return zero, n, fmt.Errorf("%s: %w: %w", path, ErrInvalid, n.refused)
	}
	if err != nil || !n.exists {
		return zero, n, err
	}
	var r record[T]
	if err := json.Unmarshal(n.data, &r); err != nil || r.Version != 1 {
		return zero, n, fmt.Errorf("%s: %w: expected JSON with \"version\" 1, found %s", path, ErrInvalid, excerpt(n.data))
	}
	return r.Data, n, nil
}

// changeRecord reads, changes and writes a znode. After a conflict or a lost reply it begins again, so change must have no effect on its own result.
func changeRecord[T any](ctx context.Context, s *Session, path string, change func(*T)) error {
	for {
		value, n, err := readRecord[T](ctx, s, path)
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
