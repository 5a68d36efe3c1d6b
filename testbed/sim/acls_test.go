package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/internal/auth/acl"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
	"baton/zkstore"
)

// TestACLs changes ACLs at random while ZooKeeper loses connections and sessions, answers late or lags. Afterwards, the ACLs that
// WatchACLs has delivered are those in ZooKeeper.
func TestACLs(t *testing.T) {
	n := tier.Pick(20, 40, 200)
	var total aclFigures
	for seed := range uint64(n) {
		var err error
		inBubble(t, func() {
			w := &aclWorld{rng: rand.New(rand.NewPCG(seed, 1)), net: simbroker.NewMemory(), want: map[acl.Pattern]string{}}
			w.net.Delay(seed, 3*time.Millisecond)
			err = w.run(&total)
		})
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
	t.Logf("%d seeds: %+v", n, total)
	if total.Changes == 0 || total.Full == 0 || total.Single == 0 || total.Sessions <= n {
		t.Error("the test does not cover everything")
	}
}

type aclFigures struct{ Changes, Full, Single, Sessions int }

// aclWorld has a ZooKeeper server, a broker that changes ACLs, and a follower.
type aclWorld struct {
	rng  *rand.Rand
	net  *simbroker.Memory
	zk   *simzk.Server
	conn *zk.Conn               // the broker's
	want map[acl.Pattern]string // what the broker has written
	made []string               // change znodes

	mu      sync.Mutex
	session int64                  // the follower's
	got     map[acl.Pattern]string // what it has delivered
	reading bool
	figures aclFigures
}

func (w *aclWorld) dialer(host string) func(network, addr string, timeout time.Duration) (net.Conn, error) {
	return func(_, addr string, timeout time.Duration) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		return w.net.Host(host).Dial(ctx, addr)
	}
}

func (w *aclWorld) run(total *aclFigures) error {
	srv, err := simzk.New(simzk.Options{TickTime: time.Second})
	if err != nil {
		return err
	}
	w.zk = srv
	l, err := w.net.Host(zooKeeper).Listen(":2181")
	if err != nil {
		return err
	}
	var wg sync.WaitGroup
	wg.Go(func() { _ = srv.Serve(l) })
	w.conn, _, err = zk.Connect([]string{zooKeeper + ":2181"}, 10*time.Second, zk.WithDialer(w.dialer(client)), zk.WithLogInfo(false))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	wg.Go(func() { w.follow(ctx) })
	err = w.trouble()
	if err == nil {
		time.Sleep(time.Minute)
		err = w.compare()
	}
	cancel()
	w.conn.Close()
	time.Sleep(time.Minute)
	_ = srv.Close()
	wg.Wait()
	f := w.figures
	total.Changes, total.Full, total.Single, total.Sessions = total.Changes+f.Changes, total.Full+f.Full, total.Single+f.Single, total.Sessions+f.Sessions
	return err
}

// follow runs one session after another, as a node does.
func (w *aclWorld) follow(ctx context.Context) {
	for ctx.Err() == nil {
		s, err := zkstore.Connect(ctx, zkstore.Config{Servers: []string{zooKeeper + ":2181"}, SessionTimeout: 6 * time.Second, Dialer: w.dialer("10.0.1.1")})
		if err != nil {
			time.Sleep(time.Second)
			continue
		}
		w.mu.Lock()
		w.session = s.ID()
		w.figures.Sessions++
		w.mu.Unlock()
		_ = s.Reader.WatchACLs(ctx, w.deliver, func(on bool) { w.mu.Lock(); w.reading = on; w.mu.Unlock() })
		s.Close()
	}
}

func (w *aclWorld) deliver(all bool, znodes []acl.Znode) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if all {
		w.got = map[acl.Pattern]string{}
		w.figures.Full++
	} else {
		w.figures.Single++
	}
	for _, z := range znodes {
		if w.got[z.Pattern] = string(z.Data); len(z.Data) == 0 {
			delete(w.got, z.Pattern)
		}
	}
}

func (w *aclWorld) trouble() error {
	for range 150 {
		time.Sleep(time.Duration(w.rng.Int64N(int64(200 * time.Millisecond))))
		w.mu.Lock()
		session := w.session
		w.mu.Unlock()
		switch w.rng.IntN(40) {
		case 0:
			w.zk.Cut(session)
		case 1:
			w.zk.Expire(session)
		case 2:
			w.zk.Lag(session)
		case 3, 4, 5:
			w.zk.CatchUp(session)
		case 6:
			w.zk.Inject(simzk.Fault{Session: session, Times: 1, Do: simzk.DelayReply, Delay: time.Second})
		case 7:
			w.zk.Inject(simzk.Fault{Session: session, Times: 1, Do: simzk.DropReply})
		case 8:
			w.net.Cut(zooKeeper, "10.0.1.1")
			time.Sleep(time.Duration(w.rng.Int64N(int64(10 * time.Second))))
			w.net.Heal(zooKeeper, "10.0.1.1")
		case 9: // another broker deletes old change znodes, or all
			n := len(w.made) - w.rng.IntN(3)
			for _, path := range w.made[:max(n, 0)] {
				if err := w.conn.Delete(path, -1); err != nil && !errors.Is(err, zk.ErrNoNode) {
					return err
				}
			}
			w.made = w.made[max(n, 0):]
		default:
			for range 1 + w.rng.IntN(3) {
				if err := w.change(); err != nil {
					return err
				}
			}
		}
	}
	w.zk.CatchUp(w.session)
	return nil
}

// change writes or deletes the ACLs of a pattern, and then its change znode.
func (w *aclWorld) change() error {
	kind, changes := acl.Literal, acl.LiteralChanges
	if w.rng.IntN(2) == 0 {
		kind, changes = acl.Prefixed, acl.PrefixedChanges
	}
	p := acl.Pattern{Type: acl.ResourceTypes[w.rng.IntN(len(acl.ResourceTypes))], PatternType: kind, Name: fmt.Sprint("n", w.rng.IntN(5))}
	if _, exists := w.want[p]; exists && w.rng.IntN(3) == 0 {
		if err := w.conn.Delete(p.Path(), -1); err != nil {
			return err
		}
		delete(w.want, p)
	} else {
		content := fmt.Sprint("content ", w.figures.Changes)
		if err := w.put(p.Path(), content); err != nil {
			return err
		}
		w.want[p] = content
	}
	w.figures.Changes++
	if w.rng.IntN(50) == 0 {
		if err := w.put(changes, "unusual"); err != nil {
			return err
		}
	} else if _, err := w.conn.Create(changes, nil, 0, zk.WorldACL(zk.PermAll)); err != nil && !errors.Is(err, zk.ErrNodeExists) {
		return err
	}
	text := strings.ToUpper(p.Type.String()) + ":" + p.Name
	if kind == acl.Prefixed {
		text = fmt.Sprintf(`{"version":1,"resourceType":%q,"name":%q,"patternType":"PREFIXED"}`, strings.ToUpper(p.Type.String()), p.Name)
	}
	if w.rng.IntN(30) == 0 {
		text = "garbage"
	}
	path, err := w.conn.Create(changes+"/acl_changes_", []byte(text), zk.FlagSequence, zk.WorldACL(zk.PermAll))
	w.made = append(w.made, path)
	return err
}

func (w *aclWorld) put(path, content string) error {
	parts := strings.Split(path, "/")
	for i := 2; i < len(parts); i++ {
		if _, err := w.conn.Create(strings.Join(parts[:i], "/"), nil, 0, zk.WorldACL(zk.PermAll)); err != nil && !errors.Is(err, zk.ErrNodeExists) {
			return err
		}
	}
	_, err := w.conn.Create(path, []byte(content), 0, zk.WorldACL(zk.PermAll))
	if errors.Is(err, zk.ErrNodeExists) {
		_, err = w.conn.Set(path, []byte(content), -1)
	}
	return err
}

func (w *aclWorld) compare() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.reading {
		return errors.New("the follower still reads ACLs")
	}
	if maps.Equal(w.got, w.want) {
		return nil
	}
	var out bytes.Buffer
	for _, all := range []map[acl.Pattern]string{w.got, w.want} {
		var lines []string
		for p, content := range all {
			lines = append(lines, p.Path()+" "+content)
		}
		slices.Sort(lines)
		fmt.Fprintln(&out, strings.Join(lines, "\n  "))
	}
	return fmt.Errorf("delivered, and written:\n  %s", out.String())
}
