package zkstore

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"baton/zkstore/internal/client"
	"baton/zkstore/jute"

	"go.uber.org/zap"
)

const (
	// answerTime is how long the owner of an id has to answer a question. It is well below a second, so that a restarted Baton can claim
	// at once after a crash.
	answerTime = 400 * time.Millisecond
	// askAgain is how long the answer of a running owner is valid.
	askAgain = 10 * time.Second
)

// Liveness is the state of another Baton's process, found without ZooKeeper.
type Liveness int

// The results of a probe.
const (
	Unknown Liveness = iota
	Alive            // it accepts connections
	Ended            // it refuses connections
)

// Enrollment has what a Baton needs to register.
type Enrollment struct {
	Member
	// Former reports whether this process had a session earlier; nil: it had none.
	Former func(session int64) bool
	// Probe connects to the process of another member. It is optional.
	Probe func(ctx context.Context, m Member) Liveness
}

// IDInUseError is returned if another process uses the id of this Baton.
type IDInUseError struct {
	ID    int32
	Owner string // description of the other process
	Why   string // how that is known
}

func (e *IDInUseError) Error() string {
	return fmt.Sprintf("id %d is in use by %s, which %s: set another node.id, or stop one of the two", e.ID, e.Owner, e.Why)
}

// Register is Enroll without Former and Probe.
func (s *Session) Register(ctx context.Context, m Member) error {
	_, err := s.Enroll(ctx, Enrollment{Member: m})
	return err
}

// Enroll registers this Baton: permanently in /baton/ids, and for the time of the session in /baton/members. It replaces the member
// znode of a process that has ended, and returns the session that owned it, or 0.
//
// ZooKeeper keeps the znode of a crashed process until its session expires. So Enroll asks the owner: it creates a znode below
// /baton/questions, which the owner deletes. If that znode still exists after answerTime, one transaction deletes it and replaces
// the member znode. A late answer makes that transaction fail.
//
// An *IDInUseError says that the owner is running, a *BrokerIDError that the id belongs to a broker.
func (s *Session) Enroll(ctx context.Context, e Enrollment) (replaced int64, err error) {
	fail := func(err error) (int64, error) { return 0, fmt.Errorf("registering id %d: %w", e.ID, err) }
	if err := s.reviewIDs(ctx, &e.Member); err != nil {
		return fail(err)
	}
	path, data := idPath(pathBatonMembers, e.ID), encodeMember(e.Member)
	for {
		n, err := s.conn.Read(ctx, path)
		if err != nil {
			return fail(err)
		}
		var ops []jute.MultiOp
		question := false
		switch owner, unreadable := n.Stat.EphemeralOwner, checkOwn(path, n); {
		case !n.Exists:
			ops = []jute.MultiOp{s.opCreate(path, data, jute.FlagEphemeral)}
		case unreadable != nil:
			return fail(unreadable)
		case owner == s.ID():
			if string(n.Data) == string(data) { // also after a create whose answer was lost
				s.answering.Do(func() { go s.answer(e.ID) })
				return replaced, nil
			}
			ops = []jute.MultiOp{s.opSet(path, data, n.Stat.Version)}
		case owner == 0, e.Former != nil && e.Former(owner): // 0: persistent, so it belongs to no process
			replaced, ops = owner, []jute.MultiOp{s.opDelete(path, n.Stat.Version), s.opCreate(path, data, jute.FlagEphemeral)}
		default:
			if err := s.ask(ctx, e, n); err != nil {
				return fail(err)
			}
			question, replaced = true, owner
			ops = []jute.MultiOp{s.opDelete(s.questionPath(e.ID), -1), s.opDelete(path, n.Stat.Version), s.opCreate(path, data, jute.FlagEphemeral)}
		}
		res, err := s.conn.Transact(ctx, "registering "+path, ops)
		if at, _ := client.FailedOp(res); question && at == 0 && client.Classify(err) == client.NoNode {
			return fail(s.inUse(e.ID, n, "has answered"))
		}
		if c := client.Classify(err); c == client.Refused || c == client.Ended {
			return fail(err)
		}
		// The znode is read again: it was written, it has changed, or the outcome is unknown.
		if err := cmp.Or(ctx.Err(), s.conn.WaitConnected(ctx)); err != nil {
			return fail(err)
		}
	}
}

// inUse records that the owner of a member znode is running.
func (s *Session) inUse(id int32, n znode, why string) error {
	e := &IDInUseError{ID: id, Owner: describeMember(decodeMember(n.Data)), Why: why}
	s.lastOwner, s.lastAnswer, s.lastInUse = n.Stat.EphemeralOwner, time.Now(), e
	return e
}

// questionPath has the session id, because two processes may ask at the same time.
func (s *Session) questionPath(id int32) string {
	return fmt.Sprintf("%s/%d-%x", pathQuestions, id, uint64(s.ID()))
}

// ask returns nil if the owner of a member znode does not answer. The question znode then still exists.
func (s *Session) ask(ctx context.Context, e Enrollment, n znode) error {
	if s.lastOwner == n.Stat.EphemeralOwner && time.Since(s.lastAnswer) < askAgain {
		return s.lastInUse
	}
	path := s.questionPath(e.ID)
	owner, _ := decodeMember(n.Data) // Enroll has checked it
	probed := make(chan Liveness, 1)
	if e.Probe == nil {
		probed <- Unknown
	} else {
		probing, stop := context.WithTimeout(ctx, answerTime)
		defer stop()
		go func() { probed <- e.Probe(probing, owner) }()
	}
	wake, cancel := s.conn.WakeOn(path, false)
	defer cancel()
	if err := s.createEphemeral(ctx, path, encodeMember(e.Member)); err != nil {
		return err
	}
	timer := time.NewTimer(answerTime)
	defer timer.Stop()
	for {
		q, err := s.conn.WatchExisting(ctx, path)
		if err != nil {
			return err
		}
		if !q.Exists {
			return s.inUse(e.ID, n, "has answered")
		}
		select {
		case <-wake:
			timer.Reset(answerTime) // the owner may have to reconnect, too
			continue
		case <-timer.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		if !s.Connected() {
			if err := s.conn.WaitConnected(ctx); err != nil {
				return err
			}
			timer.Reset(answerTime)
			continue
		}
		if <-probed == Alive { // it is suspended or has no connection to ZooKeeper, so its session will expire
			if err := s.remove(ctx, path); err != nil {
				return err
			}
			return s.inUse(e.ID, n, "accepts connections, but does not answer through ZooKeeper")
		}
		s.log.Info("replacing the previous process with this id, which does not answer", zap.Int32("id", e.ID), zap.String("process", describeMember(owner, nil)))
		return nil
	}
}

// answer deletes the questions about an id while this session owns the id.
func (s *Session) answer(id int32) {
	s.serveChildren(pathQuestions, func(names []string) error {
		for _, name := range names {
			if !strings.HasPrefix(name, strconv.Itoa(int(id))+"-") {
				continue
			}
			n, err := s.conn.Read(s.conn.Life(), idPath(pathBatonMembers, id))
			if err != nil || !s.owns(n) {
				break // another process owns the id now, and answers
			}
			path := childPath(pathQuestions, name)
			q, err := s.conn.Read(s.conn.Life(), path)
			if q.Exists && !s.owns(q) {
				s.log.Warn("rejected another process that was started with the id of this Baton",
					zap.Int32("id", id), zap.String("process", describeMember(decodeMember(q.Data))))
			}
			if q.Exists {
				err = s.remove(s.conn.Life(), path)
			}
			if err != nil && !s.conn.Ended() {
				s.log.Warn("cannot answer a process that checks the id of this Baton", zap.Error(err))
			}
		}
		return nil
	}, func(err error) { s.log.Warn("cannot read /baton/questions", zap.Error(err)) })
}
