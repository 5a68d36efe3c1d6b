package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/cluster"
	"baton/controller"
	"baton/epoch"
	"baton/internal/auth/acl"
	"baton/internal/model/restart"
	"baton/node/internal/session"
	"baton/partition"
	"baton/planner"
	"baton/whatif/observed"
	"baton/zkstore"
)

// fakeSession is one session with the world.
type fakeSession struct {
	w     *world
	id    int64
	done  chan struct{}
	once  sync.Once
	store chan error // ends the Run of stores
}

func (w *world) connect(ctx context.Context) (*fakeSession, error) {
	if err := w.reach(ctx, nil); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sessions++
	return &fakeSession{w: w, id: w.sessions, done: make(chan struct{}), store: make(chan error, 1)}, nil
}

// reach waits while ZooKeeper is offline, as zkstore does.
func (w *world) reach(ctx context.Context, s *fakeSession) error {
	for {
		w.mu.Lock()
		down, changed := w.down, w.changed
		w.mu.Unlock()
		var done chan struct{}
		if s != nil {
			done = s.done
		}
		select {
		case <-done:
			return zkstore.ErrSession
		case <-ctx.Done():
			return ctx.Err()
		default:
		}
		if !down {
			return nil
		}
		select {
		case <-changed:
		case <-done:
		case <-ctx.Done():
		}
	}
}

// do runs an operation under the world's lock.
func (s *fakeSession) do(ctx context.Context, op string, f func(v *zkstore.RoleView) error) error {
	if err := s.w.reach(ctx, s); err != nil {
		return err
	}
	s.w.mu.Lock()
	failing := s.w.fail[op] > 0
	if failing {
		s.w.fail[op]--
	}
	s.w.mu.Unlock()
	if failing {
		return fmt.Errorf("%s: %w", op, errTest)
	}
	var err error
	s.w.change(func(v *zkstore.RoleView) { err = f(v) })
	return err
}

func (s *fakeSession) fenced(ctx context.Context, op string, f epoch.Fence, g func(v *zkstore.RoleView)) error {
	return s.do(ctx, op, func(v *zkstore.RoleView) error {
		if v.EpochVersion != f.Version {
			return epoch.ErrFenced
		}
		g(v)
		return nil
	})
}

// expire ends a session as the servers do after its time-out.
func (s *fakeSession) expire() {
	s.once.Do(func() {
		close(s.done)
		s.w.change(func(v *zkstore.RoleView) {
			if v.Controller != nil && v.Controller.Owner == s.id {
				v.Controller = nil
			}
			for i, m := range v.Members {
				if m.Owner == s.id {
					v.Members = append(append([]zkstore.Member(nil), v.Members[:i]...), v.Members[i+1:]...)
					break
				}
			}
		})
	})
}

func (s *fakeSession) ID() int64              { return s.id }
func (s *fakeSession) Timeout() time.Duration { return 6 * time.Second }
func (s *fakeSession) Done() <-chan struct{}  { return s.done }
func (s *fakeSession) Close()                 { s.expire() }
func (s *fakeSession) Connected() bool        { return s.LeaseValid() }

func (s *fakeSession) LeaseValid() bool {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	select {
	case <-s.done:
		return false
	default:
		return !s.w.down
	}
}

func (s *fakeSession) EnsurePaths(ctx context.Context) error { return s.w.reach(ctx, s) }

// Enroll replaces the registration of a session that has ended, or whose process was killed.
func (s *fakeSession) Enroll(ctx context.Context, e zkstore.Enrollment) (replaced int64, err error) {
	err = s.do(ctx, "register", func(v *zkstore.RoleView) error {
		if s.w.taken != nil {
			return s.w.taken
		}
		e.Owner = s.id
		for i, m := range v.Members {
			switch {
			case m.ID != e.ID:
			case !s.w.dead[m.Owner] && !e.Former(m.Owner):
				return &zkstore.IDInUseError{ID: e.ID, Owner: m.Name, Why: "has answered"}
			default:
				replaced, v.Members[i] = m.Owner, e.Member
				return nil
			}
		}
		v.Members = append(v.Members, e.Member)
		return nil
	})
	return replaced, err
}

func (s *fakeSession) ReadInterruptions(ctx context.Context) (zkstore.Interruptions, error) {
	return nil, s.w.reach(ctx, s)
}

func (s *fakeSession) AddInterruption(ctx context.Context, _ cluster.Broker, _ epoch.Fence, _ []cluster.Broker) error {
	return s.w.reach(ctx, s)
}

func (s *fakeSession) DropInterruption(ctx context.Context, _ epoch.Controller) error {
	return s.w.reach(ctx, s)
}

// SurveyOutage implements session.Session.
func (s *fakeSession) SurveyOutage(ctx context.Context) (bool, error) {
	s.w.mu.Lock()
	err := s.w.unfit
	s.w.mu.Unlock()
	return false, errors.Join(err, s.w.reach(ctx, s))
}

// WatchBrokers implements session.Session.
func (s *fakeSession) WatchBrokers(ctx context.Context, callback func([]cluster.Broker)) error {
	for {
		s.w.mu.Lock()
		changed, brokers := s.w.changed, slices.Clone(s.w.brokers)
		s.w.mu.Unlock()
		if err := s.w.reach(ctx, s); err != nil {
			return err
		}
		callback(brokers)
		select {
		case <-changed:
		case <-s.done:
			return zkstore.ErrSession
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// WatchACLs implements session.Session. It delivers all ACLs after each change of the world.
func (s *fakeSession) WatchACLs(ctx context.Context, callback func(bool, []acl.Znode), reading func(bool)) error {
	s.w.mu.Lock()
	s.w.aclsReading = reading
	s.w.mu.Unlock()
	for {
		if err := s.w.reach(ctx, s); err != nil {
			return err
		}
		s.w.mu.Lock()
		changed, acls, err := s.w.changed, slices.Clone(s.w.acls), s.w.aclErr
		s.w.aclReads++
		s.w.mu.Unlock()
		if err != nil {
			return err
		}
		callback(true, acls)
		select {
		case <-changed:
		case <-s.done:
			return zkstore.ErrSession
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *fakeSession) StartCache(int) {}

func (s *fakeSession) ViewCache(func(zkstore.Cache)) bool { return false }

func (s *fakeSession) TakeChanges() []observed.Change { return nil }

func (s *fakeSession) Image() zkstore.ImageStatus { return zkstore.ImageStatus{} }

func (s *fakeSession) ReadBrokers(ctx context.Context) ([]cluster.Broker, []planner.Bad, error) {
	return nil, nil, s.w.reach(ctx, s)
}

func (s *fakeSession) ReadClusterID(ctx context.Context) (string, error) {
	return "c", s.w.reach(ctx, s)
}

func (s *fakeSession) ReadFacts(ctx context.Context, want zkstore.FactsWanted) (zkstore.Facts, error) {
	return zkstore.Facts{Topics: make([]zkstore.DecidingConfig, len(want.Topics)), States: make([]time.Time, len(want.States))}, s.w.reach(ctx, s)
}

func (s *fakeSession) ReadFeatures(ctx context.Context) (int32, bool, error) {
	return 3, true, s.w.reach(ctx, s)
}

func (s *fakeSession) WatchRole(ctx context.Context, callback func(zkstore.RoleView)) error {
	for {
		s.w.mu.Lock()
		changed := s.w.changed
		s.w.mu.Unlock()
		v, err := s.ReadRole(ctx)
		if err != nil {
			return err
		}
		callback(v)
		select {
		case <-changed:
		case <-s.done:
			return zkstore.ErrSession
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *fakeSession) ReadRole(ctx context.Context) (zkstore.RoleView, error) {
	if err := s.w.reach(ctx, s); err != nil {
		return zkstore.RoleView{}, err
	}
	s.w.mu.Lock()
	if s.w.fail["read"] > 0 {
		s.w.fail["read"]--
		s.w.mu.Unlock()
		return zkstore.RoleView{}, errTest
	}
	s.w.mu.Unlock()
	return s.w.now(), nil
}

// PutMember implements session.Session.
func (s *fakeSession) PutMember(ctx context.Context, m zkstore.Member) error {
	return s.do(ctx, "member", func(v *zkstore.RoleView) error {
		for i := range v.Members {
			if v.Members[i].Owner == s.id {
				m.Owner = s.id
				v.Members = slices.Clone(v.Members)
				v.Members[i] = m
			}
		}
		return nil
	})
}

func (s *fakeSession) Claim(ctx context.Context, c zkstore.Claim) (epoch.Fence, error) {
	s.w.mu.Lock()
	during := s.w.during
	s.w.during = nil
	s.w.mu.Unlock()
	if during != nil {
		during()
	}
	var fence epoch.Fence
	err := s.do(ctx, "claim", func(v *zkstore.RoleView) error {
		held := v.Controller
		if (held == nil) != (c.Replace == nil) || v.EpochVersion != c.EpochVersion || (held != nil && held.Owner != c.Replace.Owner) ||
			(c.Handover && v.Handover == nil) || (c.ClearHold && v.Hold == nil) {
			return zkstore.ErrTaken
		}
		s.w.claims++
		info := c.Info
		v.Epoch, v.EpochVersion = max(v.Epoch, int32(c.Above))+1, v.EpochVersion+1
		v.Controller = &zkstore.Registration{BrokerID: c.ID, KRaftEpoch: -1, Owner: s.id, Baton: &info}
		if c.Handover {
			v.Handover = nil
		}
		if c.ClearHold {
			v.Hold = nil
		}
		fence = epoch.Fence{Epoch: epoch.Controller(v.Epoch), Version: v.EpochVersion}
		return nil
	})
	return fence, err
}

func (s *fakeSession) Release(ctx context.Context, f epoch.Fence) error {
	if v := s.w.now(); v.Controller == nil || v.Controller.Owner != s.id {
		return zkstore.ErrRoleLost
	}
	return s.fenced(ctx, "release", f, func(v *zkstore.RoleView) { v.Controller = nil })
}

func (s *fakeSession) PutHold(ctx context.Context, h zkstore.Hold) error {
	return s.do(ctx, "hold", func(v *zkstore.RoleView) error { v.Hold = &h; return nil })
}

func (s *fakeSession) ReadRestored(ctx context.Context) (*zkstore.Restored, error) {
	return nil, s.w.reach(ctx, s)
}

func (s *fakeSession) TakenOver(ctx context.Context) (bool, error) {
	if err := s.w.reach(ctx, s); err != nil {
		return false, err
	}
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	return s.w.takeover != nil, nil
}

func (s *fakeSession) RecordTakeover(ctx context.Context, t zkstore.Takeover) error {
	return s.do(ctx, "record takeover", func(*zkstore.RoleView) error { s.w.takeover = &t; return nil })
}

// record reads or writes a znode that no node watches.
func (s *fakeSession) record(ctx context.Context, f func()) error {
	if err := s.w.reach(ctx, s); err != nil {
		return err
	}
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	f()
	return nil
}

func (s *fakeSession) ReadReturns(ctx context.Context) (r zkstore.Returns, err error) {
	err = s.record(ctx, func() { r = s.w.returns })
	return r, err
}

func (s *fakeSession) PutReturns(ctx context.Context, r zkstore.Returns) error {
	return s.record(ctx, func() { s.w.returns = r })
}

func (s *fakeSession) ReadLosses(ctx context.Context) (l zkstore.Losses, err error) {
	err = s.record(ctx, func() { l.List, l.Incomplete = slices.Clone(s.w.losses.List), s.w.losses.Incomplete })
	return l, err
}

func (s *fakeSession) ChangeLosses(ctx context.Context, change func(*zkstore.Losses)) error {
	return s.record(ctx, func() {
		l := s.w.losses.With()
		change(&l)
		change(&l) // as after a lost reply
		s.w.losses = l
	})
}

func (s *fakeSession) ReadHosts(ctx context.Context) (map[int32]zkstore.Host, error) {
	return nil, s.w.reach(ctx, s)
}

func (s *fakeSession) AddHosts(ctx context.Context, _ map[int32]zkstore.Host) error {
	return s.w.reach(ctx, s)
}

func (s *fakeSession) HighestMinISR(ctx context.Context) (int32, error) { return 0, s.w.reach(ctx, s) }

func (s *fakeSession) ReadCluster(ctx context.Context, _ []string) (c *planner.Claimed, err error) {
	err = s.record(ctx, func() { c = &planner.Claimed{Brokers: s.w.brokers} })
	return c, err
}

func (s *fakeSession) ElectPreferred(context.Context, []partition.ID) ([]planner.StateRead, error) {
	return nil, errTest
}

func (s *fakeSession) PutHandover(ctx context.Context, h zkstore.Handover) error {
	return s.do(ctx, "handover", func(v *zkstore.RoleView) error { v.Handover = &h; return nil })
}

func (s *fakeSession) ClearHandover(ctx context.Context) error {
	return s.do(ctx, "clear handover", func(v *zkstore.RoleView) error { v.Handover = nil; return nil })
}

func (s *fakeSession) PutHandoverConsent(ctx context.Context, f epoch.Fence, h zkstore.Handover) error {
	return s.fenced(ctx, "consent", f, func(v *zkstore.RoleView) { v.Handover = &h })
}

func (s *fakeSession) OfferHandover(ctx context.Context, f epoch.Fence, h zkstore.Handover) error {
	s.w.mu.Lock()
	offering := s.w.offering
	s.w.mu.Unlock()
	if offering != nil {
		offering()
	}
	return s.fenced(ctx, "offer", f, func(v *zkstore.RoleView) { v.Handover = &h })
}

func (s *fakeSession) RegisterBroker(ctx context.Context, f epoch.Fence, b cluster.Broker, _ zkstore.BatonInfo) error {
	return s.fenced(ctx, "register broker", f, func(*zkstore.RoleView) { s.w.asBroker = append(s.w.asBroker, b.ID) })
}

// ExpireTokens implements session.Session; there are none.
func (s *fakeSession) ExpireTokens(context.Context, epoch.Fence, time.Time) (int, error) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	s.w.looks++
	return 0, nil
}

func (s *fakeSession) UnregisterBroker(ctx context.Context, id int32) error {
	return s.do(ctx, "unregister broker", func(v *zkstore.RoleView) error {
		if i := slices.Index(s.w.asBroker, id); i >= 0 {
			s.w.asBroker = slices.Delete(s.w.asBroker, i, i+1)
		}
		return nil
	})
}

func (s *fakeSession) Store(f epoch.Fence) controller.Store { return &fakeStore{s, f} }

func (s *fakeSession) AskWitnesses(ctx context.Context, _ zkstore.Refusal, _ func(session.Answers) bool) (session.Answers, error) {
	return nil, s.w.reach(ctx, s)
}

func (s *fakeSession) AnswerProbes(int32, func(context.Context, zkstore.Refusal) zkstore.ProbeResult) {
}

func (s *fakeSession) OutOfSync(ctx context.Context, _ zkstore.Replica) (bool, error) {
	return false, s.w.reach(ctx, s)
}

func (s *fakeSession) Scram(context.Context, string, string) (string, error) { return "", errTest }

func (s *fakeSession) ReadEnsemble(context.Context) ([]string, int, error) { return nil, 0, errTest }

// fakeStore is an empty cluster.
type fakeStore struct {
	s     *fakeSession
	fence epoch.Fence
}

func (f *fakeStore) Load(ctx context.Context) (*planner.Claimed, error) {
	f.s.w.mu.Lock()
	f.s.w.loads++
	load := f.s.w.load
	f.s.w.mu.Unlock()
	if load != nil {
		if err := load(ctx); err != nil {
			return nil, err
		}
	}
	return &planner.Claimed{Fence: f.fence}, f.s.w.reach(ctx, f.s)
}

func (f *fakeStore) Run(ctx context.Context, _ func(planner.Event)) error {
	select {
	case err := <-f.s.store:
		return err
	case <-f.s.done:
		return zkstore.ErrSession
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (f *fakeStore) Commit(ctx context.Context, w []planner.Write, done func([]planner.Result)) error {
	if err := f.s.w.reach(ctx, f.s); err != nil {
		return err
	}
	var out []planner.Result
	for _, w := range w {
		out = append(out, planner.Result{Seq: w.Seq})
	}
	done(out)
	return nil
}

func (f *fakeStore) ReadStates(context.Context, []partition.ID) ([]planner.StateRead, error) {
	return nil, nil
}
func (f *fakeStore) WatchTopicConfig(string)           {}
func (f *fakeStore) RereadBrokers()                    {}
func (f *fakeStore) VerifyFence(context.Context) error { return nil }

// Raise implements controller.Raiser.
func (f *fakeStore) Raise(ctx context.Context, to epoch.Controller) (epoch.Fence, error) {
	next := epoch.Fence{Epoch: to, Version: f.fence.Version + 1}
	return next, f.s.fenced(ctx, "raise", f.fence, func(v *zkstore.RoleView) { v.Epoch, v.EpochVersion = int32(to), next.Version })
}

func (*fakeSession) ReadRestart(context.Context) (restart.Record, error) {
	return restart.Record{}, nil
}

func (*fakeSession) SaveRestart(context.Context, restart.Record) error { return nil }
