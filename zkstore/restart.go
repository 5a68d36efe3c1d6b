package zkstore

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"baton/cluster/restart"
	"baton/zkstore/internal/client"
)

func decodeRestart(data []byte) (restart.Record, error) {
	r, err := decodeRecord[restart.Record](data)
	return r, cmp.Or(err, r.Check())
}

// ReadRestart reads /baton/restart.
func (s *Session) ReadRestart(ctx context.Context) (restart.Record, error) {
	return s.readRestart(ctx, s.conn.Read)
}

func (s *Session) readRestart(ctx context.Context, read func(context.Context, string) (znode, error)) (r restart.Record, _ error) {
	n, err := client.OrRefused(read(ctx, pathRestart))
	if err == nil {
		r, err = decodeOwnZnode(pathRestart, n, decodeRestart)
	}
	if err == nil && n.Exists {
		r.Age = time.Duration(s.age(n.Stat.Mtime)) * time.Millisecond
	}
	return r, err
}

// WatchRestart calls callback with /baton/restart: now, after each change, and when the process of a run has become silent. It returns
// when ctx is done, the session has ended or the znode cannot be read.
func (s *Session) WatchRestart(ctx context.Context, callback func(restart.Record)) error {
	wake, cancel := s.conn.WakeOn(pathRestart, false)
	defer cancel()
	silence := time.AfterFunc(restart.SilentAfter, func() { client.Signal(wake) })
	defer silence.Stop()
	return s.conn.WatchLoop(ctx, wake, 0, func(bool) error {
		r, err := s.readRestart(ctx, s.conn.Watch)
		if err != nil {
			return err
		}
		if silence.Stop(); r.Runs() {
			silence.Reset(restart.SilentAfter - r.Age)
		}
		callback(r)
		return nil
	})
}

// SaveRestart writes /baton/restart, or returns restart.ErrReplaced. It works under any controller, so it has no fence.
func (s *Session) SaveRestart(ctx context.Context, next restart.Record) error {
	for {
		old, n, err := readOwn(ctx, s, pathRestart, decodeRestart)
		if err != nil {
			return err
		}
		if !old.Accepts(next) {
			return restart.ErrReplaced
		}
		if again, err := s.replace(ctx, pathRestart, n, mustJSON(record[restart.Record]{1, next})); !again {
			return err
		}
	}
}

// PrepareRestart lets a command without a Baton use SaveRestart. If the brokers protect their znodes, it needs their login, and the
// session then protects its znodes, too. No other call of the session may run meanwhile.
func (s *Session) PrepareRestart(ctx context.Context) error {
	topics, err := s.findACL(ctx, pathTopics)
	if err != nil {
		return err
	}
	s.cfg.ProtectACLs = topics.protected() && s.identifies()
	switch why, fix, err := s.readProtection(ctx); {
	case err != nil:
		return err
	case why != "":
		return fmt.Errorf("cannot write %s: %s; %s", pathRestart, why, fix)
	}
	s.sameLogin.Store(true)
	if exists, err := s.conn.Has(ctx, pathBaton); exists || err != nil {
		return err
	}
	return s.ensure(ctx, s.abs(pathBaton))
}
