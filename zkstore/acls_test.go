package zkstore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/internal/auth/acl"
	"baton/testbed/simzk"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
)

// aclChange is a call of WatchACLs' callback: the content by path, or an error's text.
type aclChange struct {
	all    bool
	znodes map[string]string
}

func (c aclChange) String() string { return fmt.Sprintf("all %v, %v", c.all, c.znodes) }

// followACLs runs WatchACLs until the test ends.
func followACLs(t *testing.T, s *Session) <-chan aclChange {
	t.Helper()
	got := make(chan aclChange, 1000)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		ended <- s.Reader.WatchACLs(ctx, func(all bool, znodes []acl.Znode) {
			c := aclChange{all, map[string]string{}}
			for _, z := range znodes {
				if c.znodes[z.Pattern.Path()] = string(z.Data); z.Err != nil {
					c.znodes[z.Pattern.Path()] = z.Err.Error()
				}
			}
			got <- c
		}, nil)
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err == nil {
			t.Error("WatchACLs ended without an error")
		}
	})
	return got
}

func expectACLs(t *testing.T, got <-chan aclChange, all bool, want map[string]string) {
	t.Helper()
	if c := within(t, fmt.Sprint("change to ", want), got); c.all != all || !maps.Equal(c.znodes, want) {
		t.Fatalf("got %v, want all %v, %v", c, all, want)
	}
}

// announceACL creates a change znode, as Kafka does after a change.
func announceACL(t *testing.T, s *Session, directory, content string) string {
	t.Helper()
	path, err := s.conn.Create(s.tree.Abs(directory+"/acl_changes_"), []byte(content), zk.FlagSequence, zk.WorldACL(zk.PermAll))
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimPrefix(path, s.cfg.Chroot)
}

func prefixedChange(name string) string {
	return fmt.Sprintf(`{"version":1,"resourceType":"TOPIC","name":%q,"patternType":"PREFIXED"}`, name)
}

const (
	literalA  = "/kafka-acl/Topic/a"
	literalB  = "/kafka-acl/Group/b:c"
	prefixedA = "/kafka-acl-extended/prefixed/Topic/a"
)

func makeACLDirectories(t *testing.T, s *Session) {
	t.Helper()
	for _, path := range []string{acl.LiteralChanges, acl.PrefixedChanges} {
		if err := s.tree.Ensure(t.Context(), s.tree.Abs(path)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestACLsAreFollowed(t *testing.T) {
	a, b := pair(t)
	got := followACLs(t, a)
	expectACLs(t, got, true, map[string]string{}) // no broker with an authorizer has started yet
	write(t, b, literalA, "1")
	write(t, b, acl.LiteralChanges, "")
	expectACLs(t, got, true, map[string]string{literalA: "1"})
	write(t, b, acl.PrefixedChanges, "")
	expectACLs(t, got, true, map[string]string{literalA: "1"})

	write(t, b, literalB, "2")
	announceACL(t, b, acl.LiteralChanges, "GROUP:b:c")
	expectACLs(t, got, false, map[string]string{literalB: "2"})
	write(t, b, prefixedA, "3")
	announceACL(t, b, acl.PrefixedChanges, prefixedChange("a"))
	expectACLs(t, got, false, map[string]string{prefixedA: "3"})
	erase(t, b, literalA)
	announceACL(t, b, acl.LiteralChanges, "TOPIC:a")
	expectACLs(t, got, false, map[string]string{literalA: ""})

	// An invalid change does not tell which ACLs have changed.
	announceACL(t, b, acl.LiteralChanges, "garbage")
	expectACLs(t, got, true, map[string]string{literalB: "2", prefixedA: "3"})
	announceACL(t, b, acl.LiteralChanges, "GROUP:b:c")
	expectACLs(t, got, false, map[string]string{literalB: "2"})
}

// A change that is reported during a read keeps the ACLs outdated until it has been read, too.
func TestACLChangeDuringARead(t *testing.T) {
	a, b := pair(t)
	makeACLDirectories(t, b)
	calls, proceed := make(chan string, 100), make(chan struct{})
	ended := make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		ended <- a.Reader.WatchACLs(ctx, func(all bool, _ []acl.Znode) {
			calls <- fmt.Sprint("changed, all: ", all)
			select {
			case <-proceed:
			case <-ctx.Done():
			}
		}, func(reading bool) { calls <- fmt.Sprint("reading: ", reading) })
	}()
	defer func() { cancel(); <-ended }()
	expect := func(want string) {
		t.Helper()
		if got := within(t, want, calls); got != want {
			t.Fatalf("%q, want %q", got, want)
		}
	}
	expect("changed, all: true")
	announceACL(t, b, acl.LiteralChanges, "TOPIC:a")
	expect("reading: true")
	close(proceed)
	expect("changed, all: false")
	expect("reading: false")
}

// Brokers delete change znodes, perhaps before Baton reads them.
func TestMissedACLChanges(t *testing.T) {
	srv, cfg := ownServer(t, nil)
	a, b := open(t, cfg), open(t, cfg)
	makeACLDirectories(t, b)
	announceACL(t, b, acl.LiteralChanges, "TOPIC:a")
	write(t, b, literalA, "1")
	got := followACLs(t, a)
	expectACLs(t, got, true, map[string]string{literalA: "1"})

	held := srv.Inject(simzk.Fault{Session: a.ID(), Op: jute.OpGetChildren2, Times: 1, Do: simzk.Hold})
	write(t, b, literalA, "2")
	missed := announceACL(t, b, acl.LiteralChanges, "TOPIC:a")
	waitHit(t, held)
	erase(t, b, missed)
	write(t, b, literalB, "3")
	announceACL(t, b, acl.LiteralChanges, "GROUP:b:c")
	held.Remove()
	expectACLs(t, got, true, map[string]string{literalA: "2", literalB: "3"})

	held = srv.Inject(simzk.Fault{Session: a.ID(), Op: jute.OpGetData, Times: 1, Do: simzk.Hold})
	write(t, b, literalA, "4")
	missed = announceACL(t, b, acl.LiteralChanges, "TOPIC:a")
	waitHit(t, held)
	erase(t, b, missed)
	held.Remove()
	expectACLs(t, got, true, map[string]string{literalA: "4", literalB: "3"})
}

func waitHit(t *testing.T, f *simzk.Fault) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); f.Hits() == 0; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the request was not sent")
		}
	}
}

// After a reconnect all ACLs are read, and their changes followed.
func TestACLsAfterAReconnect(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		srv, cfg := ownServer(t, nil)
		a, b := open(t, cfg), open(t, cfg)
		makeACLDirectories(t, b)
		write(t, b, literalA, "1")
		got := followACLs(t, a)
		expectACLs(t, got, true, map[string]string{literalA: "1"})
		for range 3 {
			srv.Cut(a.ID())
			expectACLs(t, got, true, map[string]string{literalA: "1"})
			for range 2 {
				announceACL(t, b, acl.PrefixedChanges, prefixedChange("a"))
				expectACLs(t, got, false, map[string]string{prefixedA: ""})
			}
		}
	})
}

// Many ACLs are read at once. One that the server does not let Baton read does not stop the others.
func TestManyACLs(t *testing.T) {
	a, b := pair(t)
	makeACLDirectories(t, b)
	want := map[string]string{}
	for i := range 3000 {
		kind := []acl.PatternType{acl.Literal, acl.Prefixed}[i%2]
		p := acl.Pattern{Type: acl.ResourceTypes[i%len(acl.ResourceTypes)], PatternType: kind, Name: fmt.Sprint("name-", i)}
		want[p.Path()] = fmt.Sprint("content ", i)
	}
	for path, content := range want {
		write(t, b, path, content)
	}
	const refused = "/kafka-acl/Topic/refused"
	if _, err := b.conn.Create(b.tree.Abs(refused), nil, 0, zk.DigestACL(zk.PermAll, "kafka", "password")); err != nil {
		t.Fatal(err)
	}
	got := followACLs(t, a)
	c := within(t, "the first read", got)
	if !strings.Contains(c.znodes[refused], "not authenticated") {
		t.Errorf("%s: %q", refused, c.znodes[refused])
	}
	if delete(c.znodes, refused); !c.all || !maps.Equal(c.znodes, want) {
		t.Fatalf("read %d of %d", len(c.znodes), len(want))
	}

	// A tool changes many ACLs. Each is delivered, although changes are read together.
	changed := map[string]string{}
	for i := range 200 {
		p := acl.Pattern{Type: acl.Topic, PatternType: acl.Literal, Name: fmt.Sprint("new-", i)}
		changed[p.Path()] = "new"
		write(t, b, p.Path(), "new")
		announceACL(t, b, acl.LiteralChanges, "TOPIC:"+p.Name)
	}
	for len(changed) > 0 {
		c := within(t, fmt.Sprint(slices.Collect(maps.Keys(changed))), got)
		if c.all {
			t.Fatal("all ACLs were read after a change")
		}
		for path, content := range c.znodes {
			if content == "new" {
				delete(changed, path)
			}
		}
	}
}
