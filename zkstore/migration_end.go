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
	"baton/zkstore/znode"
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

// ReadMigrationFacts needs no claim and sets no watches.
func (s *Session) ReadMigrationFacts(ctx context.Context) (out MigrationFacts, err error) {
	for _, path := range []string{znode.PathReassign, znode.PathPreferred} {
		n, err := s.conn.Read(ctx, path)
		if err != nil {
			return out, fmt.Errorf("reading %s: %w", path, err)
		}
		if n.Exists {
			out.Requests = append(out.Requests, path)
		}
	}
	if out.Job, err = s.Jobs.ReadJobHead(ctx); errors.Is(err, znode.ErrInvalid) {
		out.BadJob = err.Error()
	} else if err != nil {
		return out, err
	}
	if out.Throttled, err = s.Configs.ReadThrottled(ctx, true); err != nil {
		return out, err
	}
	err = s.Configs.eachConfig(ctx, []string{znode.PathBrokerConfigs}, func(path string, config znode.Object) {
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
	err = s.Configs.eachConfig(ctx, []string{znode.PathUserConfigs, znode.PathClientConfigs, znode.PathIPConfigs},
		func(path string, config znode.Object) {
			for _, key := range ordered.Keys(config) {
				if strings.HasPrefix(key, "SCRAM-") {
					continue
				}
				text, _ := config.Text(key) // another type is no number, either
				if _, err := strconv.ParseFloat(strings.TrimSpace(text), 64); err != nil && !errors.Is(err, strconv.ErrRange) {
					bad(path, fmt.Sprintf("expected %s to be a number, found %s", key, znode.Excerpt([]byte(text))))
				}
			}
		}, bad)
	return out, err
}

// eachConfig reads the configurations below some directories, and those of a user's clients. unreadable may be nil.
func (cs *Configs) eachConfig(ctx context.Context, dirs []string, take func(path string, config znode.Object),
	unreadable func(path, reason string)) error {
	for len(dirs) > 0 {
		dir := dirs[0]
		dirs = dirs[1:]
		names, err := cs.tree.Children(ctx, dir)
		if err != nil {
			return fmt.Errorf("reading %s: %w", dir, err)
		}
		nodes, err := parallel.Collect(ctx, cs.tree.Reads, znode.ChildPaths(dir, names), cs.tree.Conn.Read)
		if err != nil {
			return fmt.Errorf("reading %s: %w", dir, err)
		}
		for i, n := range nodes {
			path := znode.ChildPath(dir, names[i])
			if dir == znode.PathUserConfigs && n.Stat.NumChildren > 0 {
				dirs = append(dirs, path+"/clients")
			}
			if !n.Exists || len(n.Data) == 0 { // a user who has no settings, but clients with some
				continue
			}
			if config, err := znode.DecodeConfig(n.Data); err == nil {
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
	Controller   *znode.Registration // nil: there is no /controller
	Epoch        int32               // value of /controller_epoch
	EpochVersion int32
	Migration    *znode.Migration // nil: /migration was removed already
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
func (ro *Role) FinishRollback(ctx context.Context, r Rollback) error {
	if epoch.Controller(r.NewEpoch()) > epoch.MaxController {
		return fmt.Errorf("a partition state or %s has controller epoch %d, which is too high: a new controller needs a higher one",
			znode.PathMigration, r.NewEpoch())
	}
	// A write of /controller_epoch makes the active controller resign, even if the value stays.
	ops := []jute.MultiOp{ro.tree.OpCheck(znode.PathControllerEpoch, r.EpochVersion)}
	if r.Replaces() {
		ops = []jute.MultiOp{ro.tree.OpSet(znode.PathControllerEpoch, strconv.AppendInt(nil, int64(r.NewEpoch()), 10), r.EpochVersion)}
		if r.Controller != nil {
			ops = append(ops, ro.tree.OpDelete(znode.PathController, r.Controller.Version))
		}
	}
	if r.Migration != nil {
		ops = append(ops, ro.tree.OpDelete(znode.PathMigration, r.Migration.Version))
	}
	_, err := ro.tree.Conn.Transact(ctx, "finishing the rollback", ops)
	switch client.Classify(err) {
	case client.NoNode, client.BadVersion:
		return fmt.Errorf("%w: %w", ErrChanged, err)
	}
	return err
}
