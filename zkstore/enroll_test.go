package zkstore

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

func member(name string) znode.Member {
	return znode.Member{ID: 2000001, BatonInfo: znode.BatonInfo{Name: name, Version: "1"}, Mode: "active", Host: "h1", PID: 11}
}

func enroll(t *testing.T, s *Session, m znode.Member) error {
	t.Helper()
	_, err := s.Batons.Enroll(t.Context(), Enrollment{Member: m})
	return err
}

// A running process answers, so a second one with its id is rejected, whatever its name is.
func TestEnrollWhileTheOwnerLives(t *testing.T) {
	a, b := pair(t)
	if err := enroll(t, a, member("one")); err != nil {
		t.Fatal(err)
	}
	if err := enroll(t, a, member("one")); err != nil {
		t.Errorf("again: %v", err)
	}
	for _, name := range []string{"one", "two"} {
		var inUse *IDInUseError
		if err := enroll(t, b, member(name)); !errors.As(err, &inUse) || !strings.Contains(err.Error(), `id 2000001 is in use by "one" on host h1`) {
			t.Errorf("as %s: %v", name, err)
		}
	}
	if left, err := a.tree.Children(t.Context(), znode.PathQuestions); err != nil || len(left) != 0 {
		t.Errorf("questions are left: %v, %v", left, err)
	}
	by := member("by hand")
	by.ID = 2000002
	write(t, a, znode.PathBatonMembers+"/2000002", `{"name":"by hand"}`) // persistent: it would never go away
	if err := enroll(t, b, by); err != nil {
		t.Errorf("in place of a znode that was made by hand: %v", err)
	}
	a.Close()
	for { // a remembered answer is good for the same owner only
		n, err := b.get(t.Context(), znode.PathBatonMembers+"/2000001")
		if err != nil {
			t.Fatal(err)
		}
		if !n.exists {
			break
		}
	}
	if err := enroll(t, b, member("two")); err != nil {
		t.Errorf("after the first one has ended: %v", err)
	}
}

func TestEnrollInPlaceOfAnother(t *testing.T) {
	silent := `{"name":"one","version":"1","mode":"standby","host":"h1","pid":11,"answers":true}`
	for name, c := range map[string]struct {
		znode  string
		probe  Liveness
		former bool
		why    string // empty: it is replaced
	}{
		"killed":                        {znode: silent, probe: Ended},
		"silent, and nothing is known":  {znode: silent, probe: Unknown},
		"stopped, or without ZooKeeper": {znode: silent, probe: Alive, why: "accepts connections, but does not answer"},
		"an earlier session of ours":    {znode: silent, probe: Alive, former: true},
		"garbage":                       {znode: "{", probe: Ended, why: "/baton/members/2000001: expected a JSON object"},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InFakeTimeIfShort(t, func(t *testing.T) {
				a, b := pair(t)
				path := znode.PathBatonMembers + "/2000001"
				if _, err := a.conn.Transact(t.Context(), "a process that does not answer",
					[]jute.MultiOp{a.tree.OpCreate(path, []byte(c.znode), 1)}); err != nil {
					t.Fatal(err)
				}
				replaced, err := b.Batons.Enroll(t.Context(), Enrollment{Member: member("one"),
					Former: func(s int64) bool { return c.former && s == a.ID() },
					Probe:  func(context.Context, znode.Member) Liveness { return c.probe }})
				n, _ := b.get(t.Context(), path)
				if c.why == "" && (err != nil || replaced != a.ID() || n.stat.EphemeralOwner != b.ID()) {
					t.Errorf("%v, replaced 0x%x", err, replaced)
				}
				if c.why != "" && (err == nil || !strings.Contains(err.Error(), c.why) || n.stat.EphemeralOwner != a.ID()) {
					t.Errorf("%v", err)
				}
				if left, err := b.tree.Children(t.Context(), znode.PathQuestions); err != nil || len(left) != 0 {
					t.Errorf("questions are left: %v, %v", left, err)
				}
			})
		})
	}
}

func topicZnode(replicas string) string {
	return `{"version":3,"topic_id":"AbCdEfGhIjKlMnOpQrStUw","partitions":{"0":` + replicas + `},"adding_replicas":{},"removing_replicas":{}}`
}

// A Baton with the id of an online or offline broker is rejected. One on which a broker has placed replicas is not.
func TestTheIDOfABroker(t *testing.T) {
	const (
		registered = `{"version":5,"host":"h","port":1,"endpoints":["PLAINTEXT://h:1"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"}}`
		old        = `{"name":"one","version":"65c4023"}`
		topic      = znode.PathTopics + "/t"
		state      = topic + "/partitions/0/state"
		id         = znode.PathBatonIDs + "/2000001"
	)
	for name, c := range map[string]struct {
		znodes [][2]string // in the order in which they are created
		why    string      // empty: it is a Baton's id
	}{
		"the first start":                      {nil, ""},
		"another start":                        {[][2]string{{id, old}}, ""},
		"a live broker":                        {[][2]string{{znode.PathBrokerIDs + "/2000001", registered}}, "registered"},
		"a live broker, after an earlier run":  {[][2]string{{id, old}, {znode.PathBrokerIDs + "/2000001", registered}}, "registered"},
		"a registration that cannot be read":   {[][2]string{{znode.PathBrokerIDs + "/2000001", "{"}}, "registered"},
		"a Baton registered for old brokers":   {[][2]string{{id, old}, {znode.PathBrokerIDs + "/2000001", `{"baton":{"name":"one"}}`}}, ""},
		"a stopped broker":                     {[][2]string{{topic, topicZnode("[1,2000001]")}}, "topic t got replicas"},
		"a stopped broker, after earlier runs": {[][2]string{{topic, topicZnode("[1,2000001]")}, {id, old}}, "topic t got replicas"},
		"a stopped broker that was in sync": {[][2]string{{id, old}, {topic, topicZnode("[1,2000001]")},
			{state, `{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":1,"isr":[1,2000001]}`}}, "in-sync replica of t-0"},
		"replicas placed on a Baton": {[][2]string{{id, old}, {topic, topicZnode("[1,2000001]")}}, ""},
		"replicas placed on a Baton, with state": {[][2]string{{id, old}, {topic, topicZnode("[1,2000001]")},
			{state, `{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":1,"isr":[1]}`}}, ""},
		"a topic that cannot be read": {[][2]string{{topic, "{"}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := pair(t)
			for _, z := range c.znodes {
				write(t, a, z[0], z[1])
			}
			err := enroll(t, b, member("one"))
			var wrong *BrokerIDError
			if (errors.As(err, &wrong) && wrong.WrongConfiguration()) != (c.why != "") || err != nil && !strings.Contains(err.Error(), c.why) {
				t.Fatalf("%v, want %q", err, c.why)
			}
			n, _ := b.get(t.Context(), id)
			if n.exists != (c.why == "") || n.exists && !znode.IsProven(n.data) {
				t.Errorf("%s exists: %v, %s", id, n.exists, n.data)
			}
			if err := enroll(t, b, member("one")); (err != nil) != (c.why != "") {
				t.Errorf("the second time: %v", err)
			}
		})
	}
}

// Every other Baton removes the id of a misconfigured Baton. Otherwise it would move the broker's replicas to other brokers.
func TestBrokersAmongTheIDsOfBatons(t *testing.T) {
	a, b := pair(t)
	write(t, a, znode.PathTopics+"/t", topicZnode("[1,2]"))
	write(t, a, znode.PathBatonIDs+"/1", `{"name":"one","version":"65c4023"}`)
	write(t, a, znode.PathBatonIDs+"/2000002", `{"name":"two","version":"65c4023"}`)
	if err := enroll(t, b, member("one")); err != nil {
		t.Fatal(err)
	}
	if ids, err := a.Reader.ReadBatons(t.Context()); err != nil || len(ids) != 2 || ids[0] != 2000001 || ids[1] != 2000002 {
		t.Errorf("%v, %v", ids, err)
	}
	write(t, a, znode.PathBatonIDs+"/1", `{"name":"one","version":"65c4023"}`) // while b runs
	c, err := b.Store(claim(t, b, 2000001)).Load(t.Context())
	if err != nil || len(c.Batons) != 2 {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestRaise(t *testing.T) {
	a, b := pair(t)
	fence := claim(t, a, 1)
	st := a.Store(fence)
	raised, err := st.Raise(t.Context(), 501)
	if err != nil || raised.Epoch != 501 || raised.Version != fence.Version+1 {
		t.Fatalf("%v, %v", raised, err)
	}
	if err := st.VerifyFence(t.Context()); err != nil {
		t.Error(err)
	}
	next := claim(t, b, 2)
	if next.Epoch != 502 {
		t.Errorf("the next claim has %v", next)
	}
	if _, err := st.Raise(t.Context(), 600); err == nil {
		t.Error("raised after another claim")
	}
	c := claimFrom(t, a, 1)
	c.Above = 1000
	if f, err := a.Role.Claim(t.Context(), c); err != nil || f.Epoch != 1001 {
		t.Errorf("a claim above 1000: %v, %v", f, err)
	}
}

func TestWatchBrokers(t *testing.T) {
	a, b := pair(t)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	counts := make(chan int, 10)
	go func() { _ = a.WatchBrokers(ctx, func(bs []cluster.Broker) { counts <- len(bs) }) }()
	for _, want := range []int{0, 1, 0} {
		if got := within(t, "the brokers", counts); got != want {
			t.Errorf("%d brokers, want %d", got, want)
		}
		switch want {
		case 0:
			write(t, b, znode.PathBrokerIDs+"/1",
				`{"version":5,"host":"h","port":1,"endpoints":["PLAINTEXT://h:1"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"}}`)
		case 1:
			erase(t, b, znode.PathBrokerIDs+"/1")
		}
	}
}

// An owner that answers just before it would be replaced keeps its id. It is not asked again for a while.
func TestOwnerAnswersLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, st := smallCluster(t)
		const path = znode.PathBatonMembers + "/2000001"
		tr.nodes[path].stat.EphemeralOwner = 9
		tr.lose = func(n int) string {
			if n == 2 {
				delete(tr.nodes, st.s.Batons.questionPath(2000001))
			}
			return ""
		}
		for range 2 {
			checkBad(t, "enrolling", enroll(t, st.s, member("two")), "which has answered")
			time.Sleep(askAgain / 2)
		}
		if len(tr.multis) != 2 {
			t.Errorf("%d multis: the owner was asked again", len(tr.multis))
		}
		for _, name := range []string{"two", "three"} {
			if err := enroll(t, st.s, member(name)); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if n := tr.nodes[path]; n.stat.EphemeralOwner != treeSession || !bytes.Equal(n.data, znode.EncodeMember(member("three"))) {
			t.Errorf("session %d has %s", n.stat.EphemeralOwner, n.data)
		}
	})
}

// A Baton answers only the questions about its own id, and only while it owns the id. It logs who has asked.
func TestWhichQuestionsAreAnswered(t *testing.T) {
	for owner, want := range map[int64]string{treeSession: "[20000012-9] 1", 9: "[2000001-9 20000012-9] 0"} {
		synctest.Test(t, func(t *testing.T) {
			tr, st := smallCluster(t)
			logged, logs := observer.New(zap.WarnLevel)
			st.s.tree.Log, tr.nodes[znode.PathBatonMembers+"/2000001"].stat.EphemeralOwner = zap.New(logged), owner
			tr.put(znode.PathQuestions+"/2000001-9", "")
			tr.put(znode.PathQuestions+"/20000012-9", "")
			go st.s.Batons.answer(2000001)
			synctest.Wait()
			if left, err := st.s.tree.Children(t.Context(), znode.PathQuestions); err != nil || text(left, logs.Len()) != want {
				t.Errorf("owner %d: the questions %v are left, and the log has %v", owner, left, logs.All())
			}
		})
	}
}

func TestEnrollWithoutPermission(t *testing.T) {
	tr, st := smallCluster(t)
	tr.unwritable = map[string]error{znode.PathBatonMembers + "/5": zk.ErrNoAuth}
	checkBad(t, "enrolling", enroll(t, st.s, znode.Member{ID: 5}), "/baton/members/5: zk: not authenticated")
}

func TestDescribeTopics(t *testing.T) {
	for names, want := range map[string]string{"a": "topic a", "abcde": "topics a, b, c, d, e", "abcdefg": "topics a, b, c, d, e and 2 more"} {
		if got := describeTopics(strings.Split(names, "")); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
