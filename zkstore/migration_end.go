package zkstore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/internal/parallel"
	"baton/internal/sensitive"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
)

// MigrationFacts matter only for a migration to KRaft.
type MigrationFacts struct {
	// BadQuotas are quotas that are not numbers. A KRaft controller stops at the first one.
	BadQuotas []api.Bad
	// Requests are znodes with requests that only ZooKeeper-based controllers read.
	Requests []string
	// Passwords are znodes of brokers' dynamic settings with encrypted passwords.
	Passwords []string
	// Job is nil if there is none, or if BadJob says why it cannot be read.
	Job       *job.Head
	BadJob    string
	Throttled Throttled
}

const (
	pathIPConfigs     = "/config/ips"
	pathBrokerConfigs = "/config/brokers"
)

// ReadMigrationFacts needs no claim and sets no watches.
func (s *Session) ReadMigrationFacts(ctx context.Context) (out MigrationFacts, err error) {
	for _, path := range []string{pathReassign, pathPreferred} {
		n, err := s.conn.Read(ctx, path)
		if err != nil {
			return out, fmt.Errorf("reading %s: %w", path, err)
		}
		if n.Exists {
			out.Requests = append(out.Requests, path)
		}
	}
	if out.Job, err = s.ReadJobHead(ctx); errors.Is(err, ErrInvalid) {
		out.BadJob = err.Error()
	} else if err != nil {
		return out, err
	}
	if out.Throttled, err = s.ReadThrottled(ctx, true); err != nil {
		return out, err
	}
	err = s.eachConfig(ctx, []string{pathBrokerConfigs}, func(path string, config object) {
		for _, key := range ordered.Keys(config) {
			if sensitive.Name(key) {
				out.Passwords = append(out.Passwords, path)
				return
			}
		}
	}, nil)
	if err != nil {
		return out, err
	}
	bad := func(path, reason string) {
		out.BadQuotas = append(out.BadQuotas, api.Bad{Path: path, Reason: reason})
	}
	err = s.eachConfig(ctx, []string{pathUserConfigs, pathClientConfigs, pathIPConfigs}, func(path string, config object) {
		for _, key := range ordered.Keys(config) {
			if strings.HasPrefix(key, "SCRAM-") {
				continue
			}
			text := optional(&decoder{object: config}, key, kindString, "")
			if _, err := strconv.ParseFloat(strings.TrimSpace(text), 64); err != nil && !errors.Is(err, strconv.ErrRange) {
				bad(path, fmt.Sprintf("expected %s to be a number, found %s", key, excerpt([]byte(text))))
			}
		}
	}, bad)
	return out, err
}

// eachConfig reads the configurations below some directories, and those of a user's clients. unreadable may be nil.
func (s *Session) eachConfig(ctx context.Context, dirs []string, take func(path string, config object), unreadable func(path, reason string)) error {
	for len(dirs) > 0 {
		dir := dirs[0]
		dirs = dirs[1:]
		names, err := s.children(ctx, dir)
		if err != nil {
			return fmt.Errorf("reading %s: %w", dir, err)
		}
		nodes, err := parallel.Collect(ctx, s.cfg.reads(), childPaths(dir, names), s.conn.Read)
		if err != nil {
			return fmt.Errorf("reading %s: %w", dir, err)
		}
		for i, n := range nodes {
			path := childPath(dir, names[i])
			if dir == pathUserConfigs && n.Stat.NumChildren > 0 {
				dirs = append(dirs, path+"/clients")
			}
			if !n.Exists || len(n.Data) == 0 { // a user who has no settings, but clients with some
				continue
			}
			if config, err := decodeConfig(n.Data); err == nil {
				take(path, config)
			} else if unreadable != nil {
				unreadable(path, err.Error())
			}
		}
	}
	return nil
}

// Rollback is what remains in ZooKeeper of a migration to KRaft that was rolled back, as it was read.
type Rollback struct {
	Controller   *Registration // nil: there is no /controller
	Epoch        int32         // value of /controller_epoch
	EpochVersion int32
	Migration    *Migration       // nil: /migration was removed already
	Highest      epoch.Controller // of all partition states
}

// NewEpoch returns the value that /controller_epoch gets: the next controller has a higher one, and so accepts each partition state.
func (r Rollback) NewEpoch() int32 {
	top := max(r.Epoch, int32(min(r.Highest, math.MaxInt32)))
	if r.Migration != nil {
		top = max(top, r.Migration.ControllerEpoch)
	}
	return top
}

// Replaces reports whether the brokers have to elect a controller: a KRaft controller is the last one, or a higher epoch is needed.
func (r Rollback) Replaces() bool {
	return r.NewEpoch() > r.Epoch || r.Controller != nil && r.Controller.KRaftEpoch > 0
}

// ErrChanged says that znodes have changed since they were read.
var ErrChanged = errors.New("ZooKeeper has changed since it was read")

// FinishRollback raises /controller_epoch and deletes /controller and /migration in one transaction, so that no controller can be elected
// with a low epoch in between. If the active controller can stay, it only deletes /migration. It returns ErrChanged if one of the znodes
// has changed: then, nothing was written.
func (s *Session) FinishRollback(ctx context.Context, r Rollback) error {
	if epoch.Controller(r.NewEpoch()) > epoch.MaxController {
		return fmt.Errorf("a partition state or %s has controller epoch %d, which is too high: a new controller needs a higher one", pathMigration, r.NewEpoch())
	}
	// A write of /controller_epoch makes the active controller resign, even if the value stays.
	ops := []jute.MultiOp{s.opCheck(pathControllerEpoch, r.EpochVersion)}
	if r.Replaces() {
		ops = []jute.MultiOp{s.opSet(pathControllerEpoch, strconv.AppendInt(nil, int64(r.NewEpoch()), 10), r.EpochVersion)}
		if r.Controller != nil {
			ops = append(ops, s.opDelete(pathController, r.Controller.Version))
		}
	}
	if r.Migration != nil {
		ops = append(ops, s.opDelete(pathMigration, r.Migration.Version))
	}
	_, err := s.conn.Transact(ctx, "finishing the rollback", ops)
	switch client.Classify(err) {
	case client.NoNode, client.BadVersion:
		return fmt.Errorf("%w: %w", ErrChanged, err)
	}
	return err
}
