package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/cluster"
	"baton/cluster/restart"
	"baton/cmd/controller/internal/address"
	"baton/cmd/controller/internal/rolling"
	"baton/partition"
	"baton/zkstore"
)

// restartCluster returns how `restart` reaches the cluster.
func (r *rollingRestart) restartCluster() (rolling.Cluster, error) {
	if r.src.cluster != nil {
		return &restartFromAddress{src: r.src}, nil
	}
	cl, err := r.src.client() // only once: another Baton on this host may belong to another cluster
	req := r.op.request()
	req.Why = cmp.Or(req.Why, "rolling restart")
	return restartByBaton{r.src, cl, req, sync.OnceFunc(func() {
		r.term.warning("", "the Baton has an older release, so the run notices no empty disk, and after --resume no earlier harm")
	})}, err
}

// restartShell makes a directory for the output of the commands. A host without one can still restart brokers.
func (r *rollingRestart) restartShell() rolling.Shell {
	parent := cmp.Or(r.environ.stateRoot(), r.environ.tempDir())
	if r.local.demo != nil { // it leaves nothing behind
		parent = filepath.Dir(r.local.demo.Socket)
	}
	_ = os.MkdirAll(parent, 0o700) // the next line reports a failure
	dir, err := os.MkdirTemp(parent, "restart-"+time.Now().UTC().Format("20060102-150405-"))
	if err != nil {
		r.term.warning("the output of the commands is not kept: ", err.Error()+"; set XDG_STATE_HOME")
	} else {
		r.term.stderrf("The output of the commands is kept in %s.", dir)
	}
	show, _ := r.term.errs.(*os.File)
	return rolling.Shell{Env: r.environ, Dir: dir, Show: show}
}

// restartByBaton implements rolling.Cluster with a running Baton in any role.
type restartByBaton struct {
	src       *clusterSource
	cl        *admin.Client
	req       admin.Request
	warnOfAge func()
}

func (b restartByBaton) Look(ctx context.Context, stopping []int32) (*snapshot.Document, error) {
	return callWithTimeout(ctx, b.src, func(ctx context.Context) (*snapshot.Document, error) { return b.cl.SnapshotFor(ctx, stopping) })
}

func (b restartByBaton) Verdict(ctx context.Context) (*verdict.Report, error) {
	v, err := b.cl.Problems(ctx, true)
	return &v, err
}

func (b restartByBaton) ExpectRestart(ctx context.Context, _ []int32) {
	_, _ = callWithTimeout(ctx, b.src, b.cl.MeasuredSnapshot) // the looks report a Baton that does not answer
}

func (b restartByBaton) Record(ctx context.Context) (restart.Record, error) {
	return callWithTimeout(ctx, b.src, b.cl.Restart)
}

func (b restartByBaton) Save(ctx context.Context, r restart.Record) error {
	ctx, cancel := b.src.withTimeout(ctx)
	defer cancel()
	err := b.cl.SaveRestart(ctx, r)
	if err != nil && admin.KindOf(err) == admin.KindUsage { // release 1.0.0 rejects keys that it does not know
		b.warnOfAge()
		return b.cl.SaveRestart(ctx, r.WithoutNewKeys())
	}
	return err
}

func (b restartByBaton) Drain(ctx context.Context, ids []int32, drained bool) error {
	ctx, cancel := b.src.withTimeout(ctx)
	defer cancel()
	d := admin.Drain{Brokers: ids}
	if drained {
		d.PerSecond = defaultDrainPace
	}
	return b.cl.Drain(ctx, d, b.req)
}

func (b restartByBaton) ElectPreferred(ctx context.Context, ids []partition.ID) error {
	ctx, cancel := b.src.withTimeout(ctx)
	defer cancel()
	_, err := b.cl.ElectPreferred(ctx, questions(ids, ""), b.req) // the next look shows the outcomes
	return err
}

// restartFromAddress implements rolling.Cluster with a session of its own.
type restartFromAddress struct {
	src      *clusterSource
	prepared *zkstore.Session
}

func (c *restartFromAddress) Look(ctx context.Context, _ []int32) (*snapshot.Document, error) {
	l, err := callWithTimeout(ctx, c.src, func(ctx context.Context) (*address.Look, error) { return c.src.cluster.Look(ctx, nil) })
	if errors.Is(err, address.ErrKRaft) {
		return &snapshot.Document{Controller: snapshot.Controller{Watching: true, Kind: snapshot.KRaftController}}, nil
	}
	if err != nil {
		return nil, err
	}
	return l.Document, c.inSession(ctx, func(ctx context.Context, s *zkstore.Session) error { // the look may have taken many seconds
		now, _, err := s.Reader.ReadBrokers(ctx)
		l.Torn = slices.ContainsFunc(l.Brokers, func(b snapshot.Broker) bool {
			return !slices.ContainsFunc(now, func(n cluster.Broker) bool { return n.ID == b.ID && int64(n.Epoch) == b.Epoch })
		})
		return err
	})
}

func (c *restartFromAddress) Verdict(ctx context.Context) (*verdict.Report, error) {
	return callWithTimeout(ctx, c.src, func(ctx context.Context) (*verdict.Report, error) {
		l, err := c.src.cluster.Read(ctx, nil, address.Stopping)
		if err != nil {
			return nil, err
		}
		return l.Status().Verdict, nil
	})
}

func (c *restartFromAddress) ExpectRestart(ctx context.Context, ids []int32) {
	c.src.cluster.ExpectRestart(ctx, ids)
}

func (c *restartFromAddress) inSession(ctx context.Context, do func(context.Context, *zkstore.Session) error) error {
	ctx, cancel := c.src.withTimeout(ctx)
	defer cancel()
	s, err := c.src.cluster.ZooKeeper(ctx)
	if err != nil {
		return err
	}
	return do(ctx, s.Store)
}

func (c *restartFromAddress) Record(ctx context.Context) (r restart.Record, _ error) {
	err := c.inSession(ctx, func(ctx context.Context, s *zkstore.Session) (err error) {
		r, err = s.Records.ReadRestart(ctx)
		return err
	})
	return r, err
}

func (c *restartFromAddress) Save(ctx context.Context, r restart.Record) error {
	return c.inSession(ctx, func(ctx context.Context, s *zkstore.Session) error {
		if c.prepared != s {
			if err := s.Records.PrepareRestart(ctx); err != nil {
				return err
			}
			c.prepared = s
		}
		return s.Records.SaveRestart(ctx, r)
	})
}

func (*restartFromAddress) Drain(context.Context, []int32, bool) error {
	return admin.Refused("a drain needs a running Baton")
}

// ElectPreferred goes through ZooKeeper, so that it needs no permission at the brokers.
func (c *restartFromAddress) ElectPreferred(ctx context.Context, ids []partition.ID) error {
	return c.inSession(ctx, func(ctx context.Context, s *zkstore.Session) error {
		_, err := s.ElectPreferred(ctx, ids)
		return err
	})
}
