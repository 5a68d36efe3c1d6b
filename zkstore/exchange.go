package zkstore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// An exchange is a conversation of two sessions in one ephemeral znode, /baton/requests/SESSION-RANDOM. The name has the session that
// answers. The session that asks creates the znode with its first message, and deletes it at the end. In between, the two take turns: each
// message replaces the one before it, on the condition of the znode's version. So a message is delivered at most once, however often its
// write is repeated, and nothing outlasts the session that asks.

const (
	// MaxMessage is the size limit for a message of an Exchange, in bytes.
	MaxMessage = 512 << 10
	// maxExchanges is how many exchanges a session answers at a time. Others wait.
	maxExchanges = 64
)

// ErrExchangeClosed means that the session that asked has closed the exchange, or has ended.
var ErrExchangeClosed = errors.New("the request was withdrawn")

// Exchange is one side of an exchange. Send and Receive have to alternate.
type Exchange struct {
	tree    *access.Tree
	path    string
	version int32 // of the last message
	// Asker is the id of the session that has opened the exchange.
	Asker int64
}

func exchangePrefix(session int64) string { return fmt.Sprintf("%x-", uint64(session)) }

// OpenExchange sends a first message to another session. The exchange lasts until ctx ends, so the caller must cancel it.
func (ps *Peers) OpenExchange(ctx context.Context, to int64, first []byte) (*Exchange, error) {
	x := &Exchange{tree: ps.tree, path: znode.ChildPath(znode.PathRequests, exchangePrefix(to)+rand.Text()), Asker: ps.tree.Conn.ID()}
	life, created := ps.tree.Conn.Life(), make(chan error, 1)
	go func() { // one goroutine does both, so that the deletion cannot overtake the creation
		created <- ps.tree.CreateEphemeral(life, x.path, first)
		select {
		case <-ctx.Done():
			_ = ps.tree.Remove(life, x.path) // it ends with the session otherwise
		case <-life.Done():
		}
	}()
	select {
	case err := <-created:
		return x, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Send writes the next message. After an error, the other side may have received it.
func (x *Exchange) Send(ctx context.Context, message []byte) error {
	err := x.tree.Conn.Write(ctx, "set", x.path, x.tree.OpSet(x.path, message, x.version))
	x.version++
	if client.Classify(err) == client.NoNode {
		return ErrExchangeClosed
	}
	// Only this side writes in its turn, so another version means that the reply to an earlier attempt was lost.
	return client.Unless(client.BadVersion, err)
}

// Receive waits for the next message of the other side.
func (x *Exchange) Receive(ctx context.Context) ([]byte, error) {
	n, err := x.await(ctx, func(n jute.Znode) bool { return n.Stat.Version > x.version })
	if err != nil {
		return nil, err
	}
	if x.version++; n.Stat.Version != x.version {
		return nil, fmt.Errorf("%s: expected version %d, found %d: another client has written it", x.path, x.version, n.Stat.Version)
	}
	return n.Data, nil
}

// AwaitClosed returns when the exchange is closed or cannot be watched, or ctx ends. It may run beside Send and Receive.
func (x *Exchange) AwaitClosed(ctx context.Context) {
	_, _ = x.await(ctx, func(jute.Znode) bool { return false })
}

// await watches the znode until ok returns true for it.
func (x *Exchange) await(ctx context.Context, ok func(jute.Znode) bool) (n jute.Znode, _ error) {
	wake, cancel := x.tree.Conn.WakeOn(x.path, false)
	defer cancel()
	found := errors.New("found")
	err := x.tree.Conn.WatchLoop(ctx, wake, 0, func(bool) (err error) {
		switch n, err = x.tree.Conn.WatchExisting(ctx, x.path); {
		case err != nil:
			return err
		case !n.Exists:
			return ErrExchangeClosed
		case ok(n):
			return found
		}
		return nil
	})
	if errors.Is(err, found) {
		return n, nil
	}
	return n, err
}

// AnswerExchanges calls answer once for each exchange that is opened with this session, on a goroutine of its own. It returns when ctx or
// the session has ended or the directory cannot be read, and all calls have returned. An exchange that was answered is never given again.
func (ps *Peers) AnswerExchanges(ctx context.Context, answer func(ctx context.Context, x *Exchange, first []byte)) error {
	var running sync.WaitGroup
	defer running.Wait()
	var open []string
	return ps.tree.WatchChildren(ctx, znode.PathRequests, func(names []string) error {
		open = slices.DeleteFunc(open, func(name string) bool { return !slices.Contains(names, name) })
		for _, name := range names {
			if len(open) == maxExchanges || !strings.HasPrefix(name, exchangePrefix(ps.tree.Conn.ID())) || slices.Contains(open, name) {
				continue
			}
			open = append(open, name)
			running.Go(func() {
				path := znode.ChildPath(znode.PathRequests, name)
				if n, err := ps.tree.Conn.Read(ctx, path); err != nil {
					ps.tree.Log.Warn("cannot read the request of another Baton", zap.Error(err))
				} else if n.Exists && n.Stat.Version == 0 {
					answer(ctx, &Exchange{tree: ps.tree, path: path, Asker: n.Stat.EphemeralOwner}, n.Data)
				}
			})
		}
		return nil
	})
}

// CheckExchangeACL returns an error if every client may open an exchange, although not every client may change Kafka's znodes. A request
// could then do more than its sender may.
func (ps *Peers) CheckExchangeACL(ctx context.Context) error {
	topics, err := ps.tree.FindACL(ctx, znode.PathTopics)
	if err != nil || topics.Exists && !topics.Protected() {
		return err
	}
	acl, err := ps.tree.Conn.ReadACL(ctx, znode.PathRequests)
	if access.AnyoneMayCreate(acl) {
		return fmt.Errorf("every client of ZooKeeper may write to %s, but not to %s: restart a Baton, which corrects the ACL",
			znode.PathRequests, znode.PathTopics)
	}
	return err
}
