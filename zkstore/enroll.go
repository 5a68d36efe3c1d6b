package zkstore

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Batons registers this Baton, and tells the ids of Batons from those of brokers.
type Batons struct {
	tree   *access.Tree
	reader *Reader

	ids       reviewedIDs
	answering sync.Once // it starts answering other processes that check the id of this Baton
	// Only Enroll uses these fields. They describe the last process that was found running with the id of this Baton.
	lastOwner  int64     // its session
	lastAnswer time.Time // when it was found
	lastInUse  error     // the error that names it
}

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
	znode.Member
	// Former reports whether this process had a session earlier; nil: it had none.
	Former func(session int64) bool
	// Probe connects to the process of another member. It is optional.
	Probe func(ctx context.Context, m znode.Member) Liveness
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

// Enroll registers this Baton: permanently in /baton/ids, and for the time of the session in /baton/members. It replaces the member
// znode of a process that has ended, and returns the session that owned it, or 0.
//
// ZooKeeper keeps the znode of a crashed process until its session expires. So Enroll asks the owner: it creates a znode below
// /baton/questions, which the owner deletes. If that znode still exists after answerTime, one transaction deletes it and replaces
// the member znode. A late answer makes that transaction fail.
//
// An *IDInUseError says that the owner is running, a *BrokerIDError that the id belongs to a broker.
func (bs *Batons) Enroll(ctx context.Context, e Enrollment) (replaced int64, err error) {
	fail := func(err error) (int64, error) { return 0, fmt.Errorf("registering id %d: %w", e.ID, err) }
	if err := bs.reviewIDs(ctx, &e.Member); err != nil {
		return fail(err)
	}
	path, data := znode.IDPath(znode.PathBatonMembers, e.ID), znode.EncodeMember(e.Member)
	for {
		n, err := bs.tree.Conn.Read(ctx, path)
		if err != nil {
			return fail(err)
		}
		var ops []jute.MultiOp
		question := false
		switch owner, unreadable := n.Stat.EphemeralOwner, znode.CheckOwn(path, n); {
		case !n.Exists:
			ops = []jute.MultiOp{bs.tree.OpCreate(path, data, jute.FlagEphemeral)}
		case unreadable != nil:
			return fail(unreadable)
		case owner == bs.tree.Conn.ID():
			if string(n.Data) == string(data) { // also after a create whose answer was lost
				bs.answering.Do(func() { go bs.answer(e.ID) })
				return replaced, nil
			}
			ops = []jute.MultiOp{bs.tree.OpSet(path, data, n.Stat.Version)}
		case owner == 0, e.Former != nil && e.Former(owner): // 0: persistent, so it belongs to no process
			replaced, ops = owner, []jute.MultiOp{bs.tree.OpDelete(path, n.Stat.Version), bs.tree.OpCreate(path, data, jute.FlagEphemeral)}
		default:
			if err := bs.ask(ctx, e, n); err != nil {
				return fail(err)
			}
			question, replaced = true, owner
			ops = []jute.MultiOp{bs.tree.OpDelete(bs.questionPath(e.ID), -1), bs.tree.OpDelete(path, n.Stat.Version),
				bs.tree.OpCreate(path, data, jute.FlagEphemeral)}
		}
		res, err := bs.tree.Conn.Transact(ctx, "registering "+path, ops)
		if at, _ := client.FailedOp(res); question && at == 0 && client.Classify(err) == client.NoNode {
			return fail(bs.inUse(e.ID, n, "has answered"))
		}
		if c := client.Classify(err); c == client.Refused || c == client.Ended {
			return fail(err)
		}
		// The znode is read again: it was written, it has changed, or the outcome is unknown.
		if err := cmp.Or(ctx.Err(), bs.tree.Conn.WaitConnected(ctx)); err != nil {
			return fail(err)
		}
	}
}

// inUse records that the owner of a member znode is running.
func (bs *Batons) inUse(id int32, n jute.Znode, why string) error {
	e := &IDInUseError{ID: id, Owner: describeMember(znode.DecodeMember(n.Data)), Why: why}
	bs.lastOwner, bs.lastAnswer, bs.lastInUse = n.Stat.EphemeralOwner, time.Now(), e
	return e
}

// questionPath has the session id, because two processes may ask at the same time.
func (bs *Batons) questionPath(id int32) string {
	return fmt.Sprintf("%s/%d-%x", znode.PathQuestions, id, uint64(bs.tree.Conn.ID()))
}

// ask returns nil if the owner of a member znode does not answer. The question znode then still exists.
func (bs *Batons) ask(ctx context.Context, e Enrollment, n jute.Znode) error {
	if bs.lastOwner == n.Stat.EphemeralOwner && time.Since(bs.lastAnswer) < askAgain {
		return bs.lastInUse
	}
	path := bs.questionPath(e.ID)
	owner, _ := znode.DecodeMember(n.Data) // Enroll has checked it
	probed := make(chan Liveness, 1)
	if e.Probe == nil {
		probed <- Unknown
	} else {
		probing, stop := context.WithTimeout(ctx, answerTime)
		defer stop()
		go func() { probed <- e.Probe(probing, owner) }()
	}
	wake, cancel := bs.tree.Conn.WakeOn(path, false)
	defer cancel()
	if err := bs.tree.CreateEphemeral(ctx, path, znode.EncodeMember(e.Member)); err != nil {
		return err
	}
	timer := time.NewTimer(answerTime)
	defer timer.Stop()
	for {
		q, err := bs.tree.Conn.WatchExisting(ctx, path)
		if err != nil {
			return err
		}
		if !q.Exists {
			return bs.inUse(e.ID, n, "has answered")
		}
		select {
		case <-wake:
			timer.Reset(answerTime) // the owner may have to reconnect, too
			continue
		case <-timer.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		if !bs.tree.Conn.Connected() {
			if err := bs.tree.Conn.WaitConnected(ctx); err != nil {
				return err
			}
			timer.Reset(answerTime)
			continue
		}
		if <-probed == Alive { // it is suspended or has no connection to ZooKeeper, so its session will expire
			if err := bs.tree.Remove(ctx, path); err != nil {
				return err
			}
			return bs.inUse(e.ID, n, "accepts connections, but does not answer through ZooKeeper")
		}
		bs.tree.Log.Info("replacing the previous process with this id, which does not answer", zap.Int32("id", e.ID),
			zap.String("process", describeMember(owner, nil)))
		return nil
	}
}

// answer deletes the questions about an id while this session owns the id.
func (bs *Batons) answer(id int32) {
	bs.tree.ServeChildren(znode.PathQuestions, func(names []string) error {
		for _, name := range names {
			if !strings.HasPrefix(name, strconv.Itoa(int(id))+"-") {
				continue
			}
			n, err := bs.tree.Conn.Read(bs.tree.Conn.Life(), znode.IDPath(znode.PathBatonMembers, id))
			if err != nil || !bs.tree.Owns(n) {
				break // another process owns the id now, and answers
			}
			path := znode.ChildPath(znode.PathQuestions, name)
			q, err := bs.tree.Conn.Read(bs.tree.Conn.Life(), path)
			if q.Exists && !bs.tree.Owns(q) {
				bs.tree.Log.Warn("rejected another process that was started with the id of this Baton",
					zap.Int32("id", id), zap.String("process", describeMember(znode.DecodeMember(q.Data))))
			}
			if q.Exists {
				err = bs.tree.Remove(bs.tree.Conn.Life(), path)
			}
			if err != nil && !bs.tree.Conn.Ended() {
				bs.tree.Log.Warn("cannot answer a process that checks the id of this Baton", zap.Error(err))
			}
		}
		return nil
	}, func(err error) { bs.tree.Log.Warn("cannot read /baton/questions", zap.Error(err)) })
}
func describeMember(m znode.Member, err error) string {
	if err != nil {
		return "an instance with an unreadable znode: " + err.Error()
	}
	return fmt.Sprintf("%q on host %s, pid %d", m.Name, m.Host, m.PID)
}

// PutMember replaces the content of this Baton's member znode. It does nothing if the znode does not belong to this session any more.
func (bs *Batons) PutMember(ctx context.Context, m znode.Member) error {
	path, data := znode.IDPath(znode.PathBatonMembers, m.ID), znode.EncodeMember(m)
	n, err := bs.tree.Conn.Read(ctx, path)
	if err != nil || !bs.tree.Owns(n) || string(n.Data) == string(data) {
		return err
	}
	if err := znode.CheckOwn(path, n); err != nil {
		return err
	}
	if _, err := bs.tree.Replace(ctx, path, n, data); err != nil { // not again: another process has replaced it, or the answer was lost
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}
