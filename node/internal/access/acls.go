package access

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/config"
	"baton/internal/auth/acl"
	"baton/internal/sleep"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/zkstore"
)

// NeedsACLs reports whether the brokers have Kafka's own authorizer, and Baton can decide like it.
func (a *Access) NeedsACLs() bool {
	kind, problem := a.Brokers.Authorizer(a.Env.Config())
	return kind == config.KafkaACLs && problem == ""
}

// AwaitsACLs reports whether this Baton needs ACLs that it has not read yet, and why it cannot read them, if it has tried.
func (a *Access) AwaitsACLs() (waits bool, failure string) {
	if known := a.known(); known.now == nil && a.NeedsACLs() {
		return true, known.failure
	}
	return false, ""
}

// knownACLs are the ACLs of Kafka's own authorizer.
type knownACLs struct {
	now     *acl.ACLs // nil: not read yet
	failure string    // why they cannot be read, "" if they can
	watched bool      // the watch that has read them still runs
}

func (a *Access) known() knownACLs {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.acls
}

// store changes the known ACLs. Only WatchACLs calls it.
func (a *Access) store(change func(*knownACLs)) {
	a.mu.Lock()
	change(&a.acls)
	a.mu.Unlock()
	a.Refresh()
}

// WatchACLs follows the ACLs while the brokers have Kafka's own authorizer, until the session or ctx ends.
func (a *Access) WatchACLs(ctx context.Context, s session.Session) {
	for a.Env.Await(ctx, a, a.NeedsACLs) == nil {
		watching, stop := context.WithCancel(ctx)
		var waiting sync.WaitGroup
		waiting.Go(func() {
			_ = a.Env.Await(watching, a, func() bool { return !a.NeedsACLs() }) // fails if the watch ends first
			stop()
		})
		err := s.WatchACLs(watching, a.aclsChanged, a.readingACLs)
		a.store(func(k *knownACLs) { k.watched = false })
		a.readingACLs(false)
		unused := watching.Err() != nil
		stop()
		waiting.Wait()
		switch {
		case ctx.Err() != nil || errors.Is(err, zkstore.ErrSession):
			return
		case unused:
			a.reportBad(true, nil, acl.Problems{})
			a.store(func(k *knownACLs) { *k = knownACLs{} })
		default:
			a.aclsUnreadable(err)
			sleep.For(ctx, time.Second)
		}
	}
}

// aclsChanged stores ACLs that were read.
func (a *Access) aclsChanged(all bool, znodes []acl.Znode) {
	acls := a.known().now
	if acls == nil {
		acls = acl.New(acl.Settings{})
	}
	begun := time.Now()
	var found acl.Problems
	if all {
		acls, found = acls.Reload(znodes...)
		a.Env.Log.Info("read the ACLs", zap.Int("resources", len(znodes)), zap.Duration("parsed_in", time.Since(begun)))
	} else {
		acls, found = acls.Update(znodes...)
	}
	a.reportBad(all, znodes, found)
	a.store(func(k *knownACLs) { *k = knownACLs{now: acls, watched: true} })
}

// unreadACLs are changes of ACLs that ZooKeeper has reported.
type unreadACLs struct {
	since time.Time
	done  chan struct{} // closed when they are read
}

// readingACLs is called when changes of ACLs were reported, and when they are read.
func (a *Access) readingACLs(on bool) {
	if on {
		a.newACLs.CompareAndSwap(nil, &unreadACLs{since: time.Now(), done: make(chan struct{})})
	} else if read := a.newACLs.Swap(nil); read != nil {
		close(read.done)
	}
}

// aclsUnreadable handles a refusal to list the ACLs. The last known ones stay in use.
func (a *Access) aclsUnreadable(err error) {
	why := fmt.Sprintf("cannot read the ACLs in ZooKeeper: %v; "+
		"allow Baton's ZooKeeper user to read /kafka-acl and /kafka-acl-extended", err)
	if a.known().failure != why {
		a.store(func(k *knownACLs) { k.failure = why })
		a.Alarms.Raise(record.Alarm{Text: why,
			Message: "cannot read the ACLs, the last known ones stay in use", Fields: []zap.Field{zap.Error(err)}})
	}
}

// publishAge updates the age of the ACLs, which grows while they cannot be read.
func (a *Access) publishAge(s session.Session) {
	switch known := a.known(); {
	case known.now == nil:
		a.Env.Metrics.ACLsCurrent(time.Time{})
	case known.failure == "" && s.LeaseValid():
		a.Env.Metrics.ACLsCurrent(time.Now())
	}
}
