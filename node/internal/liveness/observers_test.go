package liveness

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/auth/kerberos"
	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/partition"
	"baton/zkstore"
	"baton/zkstore/znode"
)

// byName is a network whose hosts behave as they are called: "open", "refusing", "unroutable", or else silent.
var byName = processtest.Dialer(func(ctx context.Context, addr string) (net.Conn, error) {
	switch host, _, _ := net.SplitHostPort(addr); host {
	case "open", "127.0.0.1":
		near, far := net.Pipe()
		return near, far.Close()
	case "refusing":
		return nil, syscall.ECONNREFUSED
	case "unroutable":
		return nil, syscall.ENETUNREACH
	}
	<-ctx.Done()
	return nil, os.ErrDeadlineExceeded
})

var thisHost, _ = os.Hostname()

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// What a Baton has seen while it was losing its session may have come from its own network.
func TestProofEndsWithTheSessionAndTheClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newRig(t, nil)
		a.process.Publish(otherIsActive())
		ctx, endSession := context.WithCancel(t.Context())
		go a.WatchActive(ctx, witnessed{})
		if time.Sleep(witnessed{}.Timeout()/3 + time.Second); !a.activeHasEnded() {
			t.Fatal("it does not count as ended")
		}
		later := otherIsActive().View
		if later.EpochVersion++; a.Observe(later, false).EndedSession != 0 {
			t.Error("the proof counts for a later claim of the same session")
		}
		endSession()
		if synctest.Wait(); a.activeHasEnded() {
			t.Error("the proof counts in the next session")
		}
	})
}

// A standby that cannot work with the brokers lets other standbys go first, if there are any.
func TestAnUnfitStandbyGoesLast(t *testing.T) {
	unfit := znode.Member{ID: self, Reach: &znode.Reach{Unfit: "x"}}
	for name, c := range map[string]struct {
		members []znode.Member
		want    time.Duration
	}{
		"it is the only standby": {[]znode.Member{{ID: other}, unfit}, 0},
		"there is another one":   {[]znode.Member{{ID: other}, unfit, {ID: 3}}, unfitDelay},
		"it is fit":              {[]znode.Member{{ID: other}, {ID: self}, {ID: 3}}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, begun := newRig(t, nil), time.Now()
			a.process.Publish(session.Standing{View: znode.RoleView{Members: c.members}})
			if a.letOthersGoFirst(t.Context()); time.Since(begun) != c.want {
				t.Errorf("%s: it has waited for %v", name, time.Since(begun))
			}
		})
	}
}

func TestWhichActiveBatonIsWatched(t *testing.T) {
	at := func(endpoint, host string) func(*session.Standing) {
		return func(s *session.Standing) { s.View.Members[0].Endpoint, s.View.Members[0].Host = endpoint, host }
	}
	same := func(*session.Standing) {}
	for name, c := range map[string]struct {
		setting string
		change  func(*session.Standing)
		watched bool
	}{
		"only the session counts":     {"controller.loss.witness=session", same, false},
		"this Baton only observes":    {"controller.mode=observe", same, false},
		"an operator has taken over":  {"controller.mode=observe", func(s *session.Standing) { s.TakenOver = true }, true},
		"this Baton still has a term": {"", func(s *session.Standing) { s.Active = true }, false},
		"the view is outdated":        {"", func(s *session.Standing) { s.Seen = false }, false},
		"a broker is the controller":  {"", func(s *session.Standing) { s.View.Controller.Baton = nil }, false},
		"it is not registered":        {"", func(s *session.Standing) { s.View.Members = nil }, false},
		"it has no address":           {"", at("", "h"), false},
		"it has no port":              {"", at("h:0", "h"), false},
		"loopback on another host":    {"", at("localhost:9092", "elsewhere"), false},
		"loopback on the same host":   {"", at("127.0.0.1:9092", thisHost), true},
	} {
		a, st := newRig(t, nil, c.setting), otherIsActive()
		c.change(&st)
		a.process.Publish(st)
		if _, _, addr := a.watched(); (addr != "") != c.watched {
			t.Errorf("%s: it watches %q", name, addr)
		}
	}
}

func TestAnotherProcessWithTheSameID(t *testing.T) {
	for name, c := range map[string]struct {
		other znode.Member
		want  zkstore.Liveness
	}{
		"it accepts connections":      {znode.Member{Endpoint: "open:1", Admin: "refusing:1"}, zkstore.Alive},
		"only its admin port does":    {znode.Member{Endpoint: "refusing:1", Admin: "open:1"}, zkstore.Alive},
		"its host refuses":            {znode.Member{Endpoint: "refusing:1", Admin: "unroutable:1"}, zkstore.Ended},
		"its host cannot be reached":  {znode.Member{Endpoint: "unroutable:1"}, zkstore.Unknown},
		"loopback on another host":    {znode.Member{Endpoint: "127.0.0.1:1", Host: "elsewhere"}, zkstore.Unknown},
		"loopback on this host":       {znode.Member{Endpoint: "127.0.0.1:1", Host: thisHost}, zkstore.Alive},
		"it had our port and pid":     {znode.Member{Endpoint: "baton-1:9092", Host: thisHost, PID: os.Getpid()}, zkstore.Ended},
		"it had our port, and no pid": {znode.Member{Endpoint: "baton-1:9092", Host: thisHost}, zkstore.Ended},
		"its pid still exists":        {znode.Member{Endpoint: "baton-1:9092", Host: thisHost, PID: os.Getppid()}, zkstore.Unknown},
		"our address on another host": {znode.Member{Endpoint: "baton-1:9092", Host: "elsewhere"}, zkstore.Unknown},
	} {
		if got := newRig(t, byName).ProbeSameID(t.Context(), c.other); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// listing is a session in a cluster with some brokers.
type listing struct {
	session.Session
	brokers []cluster.Broker
}

func (l listing) WatchBrokers(_ context.Context, callback func([]cluster.Broker)) error {
	callback(l.brokers)
	return zkstore.ErrSession
}

func TestAnswersToOtherBatons(t *testing.T) {
	asked := zkstore.Refusal{Broker: 7, Epoch: 70, Asker: 2}
	for name, c := range map[string]struct {
		host     string
		open     Sign
		silent   time.Duration
		question zkstore.Refusal
		want     zkstore.ProbeResult
	}{
		"it refuses":                     {"refusing", Closed, 0, asked, zkstore.Refused},
		"it accepts":                     {"open", Closed, 0, asked, zkstore.Accepted},
		"it answers on an open one":      {"refusing", Answers, 0, asked, zkstore.Accepted},
		"it does not answer":             {"silent", Closed, 0, asked, zkstore.Silent},
		"it has vanished":                {"silent", Closed, time.Second, asked, zkstore.Vanished},
		"it is silent after a reset":     {"silent", Reset, time.Second, asked, zkstore.Silent},
		"loopback means another host":    {"127.0.0.1", Closed, 0, asked, zkstore.Silent},
		"it is another registration":     {"refusing", Closed, 0, zkstore.Refusal{Broker: 7, Epoch: 69, Asker: 2}, zkstore.Silent},
		"it is another broker":           {"refusing", Closed, 0, zkstore.Refusal{Broker: 8, Epoch: 70, Asker: 2}, zkstore.Silent},
		"the Baton that asks is unknown": {"refusing", Closed, 0, zkstore.Refusal{Broker: 7, Epoch: 70, Asker: 9}, zkstore.Silent},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, b, h := newRig(t, byName, "broker.loss.silence.ms=2000"), brokerAt(7, c.host), heartbeatWith(t, c.open)
			a.Brokers.Watch(t.Context(), listing{brokers: []cluster.Broker{b}}, func([]cluster.Broker) {}, func() {})
			a.withOthers(1)
			a.holding(b, h)
			h.attempts.silence = silence{time.Now().Add(-c.silent), time.Now()}
			if got := a.probeForBaton(t.Context(), c.question); got != c.want {
				t.Errorf("%s: %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestTheHeartbeatFollowsABroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := runningHost()
		dialed := func() int { _, n := h.state(); return n }
		a, b := newRig(t, h, "broker.loss.silence.ms=2000"), lost
		a.withOthers(1)
		h.become(running)
		for range 2 {
			a.Registered(t.Context(), []cluster.Broker{b})
		}
		if time.Sleep(time.Minute + time.Second); a.askOpen(t.Context(), b) != Answers || dialed() != 2 || a.TakeRefusals() != nil {
			t.Errorf("while it runs: %d connections", dialed())
		}
		ended := time.Now()
		h.become(killed)
		time.Sleep(time.Minute)
		if got := a.TakeRefusals(); len(got) != 1 || !got[0].Refused.Since.Equal(ended) || a.askOpen(t.Context(), b) != Closed {
			t.Errorf("after it was killed: %+v", got)
		}
		if a.isSilent(b) || dialed() > 40 || !a.links.brokers[b.ID].soon {
			t.Errorf("while it refuses: %d connections, %+v", dialed(), a.links.brokers[b.ID])
		}
		h.become(running)
		time.Sleep(time.Minute)
		if got := a.TakeRefusals(); len(got) != 1 || !got[0].Refused.Since.IsZero() {
			t.Errorf("after it has started: %+v", got)
		}
		h.become(removed)
		if time.Sleep(time.Second); a.isSilent(b) {
			t.Error("a second counts as a silence")
		}
		time.Sleep(2 * time.Second)
		agrees := witnessed{answers: session.Answers{2: zkstore.Vanished}}
		if got := a.AwaitLoss(t.Context(), agrees, b); !got.Silent || !strings.Contains(got.Evidence, "the same to Baton 2") {
			t.Errorf("after its host has vanished: %+v", got)
		}
		h.become(running)
		time.Sleep(20 * time.Second)
		if why := a.confirmCrash(t.Context(), agrees, b, Silent).Guard; !strings.Contains(why, "still answers") {
			t.Errorf("after its host has returned: %q", why)
		}
		a.Registered(t.Context(), nil)
		h.become(killed)
		if time.Sleep(time.Minute); dialed() > 0 {
			t.Error("it connects to a broker that is not registered")
		}
	})
}

// member is a session that keeps what the monitor publishes.
type member struct {
	session.Session
	reach     atomic.Pointer[znode.Reach]
	writes    atomic.Int32
	offline   atomic.Bool
	outOfSync map[znode.Replica]error // a missing replica is in sync
}

func (m *member) Connected() bool  { return true }
func (m *member) LeaseValid() bool { return !m.offline.Load() }

func (m *member) PutMember(_ context.Context, own znode.Member) error {
	if m.writes.Add(1) == 1 {
		return errTest
	}
	m.reach.Store(own.Reach)
	return nil
}

func (m *member) OutOfSync(_ context.Context, r znode.Replica) (bool, error) {
	err, out := m.outOfSync[r]
	return out, err
}

// Other Batons learn through the member znode what this one reaches. It is written only when that changes.
func TestResultsArePublished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, s := newRig(t, byName, "listeners=PLAINTEXT://unroutable:1"), &member{}
		a.process.Publish(session.Standing{View: znode.RoleView{Members: []znode.Member{{ID: 6, Endpoint: "unroutable:2"},
			{ID: 2, Endpoint: "open:1"}, {ID: 3, Endpoint: "silent:1"}, {ID: 4, Endpoint: "127.0.0.1:1"}, {ID: 5, Endpoint: "unroutable:0"},
			{ID: 7}, {ID: 8, Endpoint: "127.0.0.1:2", Host: thisHost}}}})
		var broken atomic.Bool
		a.TryBroker = func(_ context.Context, b cluster.Broker) (Sign, error) {
			if b.ID == 2 && broken.Load() {
				return Rejected, errTest
			}
			return Answers, nil
		}
		a.Registered(t.Context(), []cluster.Broker{{ID: 1}, {ID: 2}})
		go a.TestConnections(t.Context(), s)
		expect := func(after time.Duration, want string, writes int32) {
			t.Helper()
			time.Sleep(after)
			r := s.reach.Load()
			if got := fmt.Sprint(r.Brokers, r.Batons); got != want || !strings.Contains(r.Doubt, "unroutable:1") || s.writes.Load() != writes {
				t.Errorf("%+v after %d writes, want %s after %d", r, s.writes.Load(), want, writes)
			}
		}
		expect(10*time.Second, "[1 2] [4 6]", 2) // the first write fails
		expect(busyTime, "[1 2] [3 4 6]", 3)
		s.offline.Store(true)
		broken.Store(true)
		expect(time.Minute, "[1 2] [3 4 6]", 3)
		s.offline.Store(false)
		expect(time.Second, "[1] [3 4 6]", 4)
		f := a.Findings()
		if len(f.Failing) != 1 || f.Failing[2].Sign != Rejected || !strings.Contains(f.Transfer.Why, "broker 2: for the test") ||
			len(f.Doubts) != 1 || a.WhyNoTakeover() != f.Doubts[0] || a.WhyNoHandover() != "" {
			t.Errorf("%+v", f)
		}
		if a.process.Logged("cannot tell the other Batons") != 1 {
			t.Error("the failed write is not logged")
		}
	})
}

// `baton takeover` does not wait for a broker that hangs.
func TestTheFirstTestsHaveALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, begun := newRig(t, byName, "listeners=PLAINTEXT://open:1"), time.Now()
		a.TryBroker = func(ctx context.Context, _ cluster.Broker) (Sign, error) { <-ctx.Done(); return Unclear, ctx.Err() }
		a.Registered(t.Context(), []cluster.Broker{{ID: 1}})
		go a.TestConnections(t.Context(), &member{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := a.AwaitTests(ctx); err != nil || time.Since(begun) != firstTests {
			t.Errorf("%v after %v", err, time.Since(begun))
		}
		if f := a.Observe(znode.RoleView{}, false); !f.Untested || f.Incomplete || !strings.Contains(a.WhyNoHandover(), "not answered yet") {
			t.Errorf("%+v, %q", f, a.WhyNoHandover())
		}
	})
}

func TestWhatATestOfABrokerShows(t *testing.T) {
	for host, want := range map[string]Sign{"refusing": Unclear, "unroutable": Silent, "open": Unclear, "": Rejected} {
		b := brokerAt(1, host)
		if host == "" {
			b.Endpoints = nil
		}
		if got, err := newRig(t, byName).tryBroker(t.Context(), b); got != want || err == nil {
			t.Errorf("%q: %v, %v", host, got, err)
		}
	}
	for _, err := range []error{syscall.ECONNRESET, io.EOF} {
		if connectSign(err) != Unclear {
			t.Errorf("%v counts as no answer", err)
		}
	}
}

// A broker is reached while the controller's open connection works, whatever new ones do.
func TestOpenConnectionsCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, failure := newRig(t, nil), error(nil)
		a.TryBroker = func(context.Context, cluster.Broker) (Sign, error) { return Silent, failure }
		a.holding(lost, heartbeatWith(t, Answers))
		try := func(err error) Findings {
			failure, a.links.brokers[7].login = err, true
			a.testBroker(t.Context(), 7)
			return a.Findings()
		}
		a.ChannelOpen(7, true)
		a.ChannelOpen(7, true)
		a.ChannelOpen(7, false)
		if f := try(errTest); len(f.Failing) > 0 || len(f.Doubts) != 1 || !strings.Contains(f.Doubts[0], "a new one to broker 7") {
			t.Errorf("with an open connection: %+v", f)
		}
		a.ChannelOpen(7, false)
		changed := a.Changed()
		if f := try(kerberos.ErrNoKDC); f.Failing[7].Sign != Silent || len(f.Doubts) > 0 || !isClosed(changed) {
			t.Errorf("a standby without one: %+v", f)
		}
		a.process.Publish(session.Standing{Active: true})
		changed = a.Changed()
		if f := try(kerberos.ErrNoKDC); f.Failing[7].Sign != NoTicket || isClosed(changed) {
			t.Errorf("the active Baton without a KDC: %+v", f)
		}
		if f := try(errTest); f.Failing[7].Sign != Silent {
			t.Errorf("the active Baton with a KDC: %+v", f)
		}
	})
}

func TestPausesBetweenTests(t *testing.T) {
	for _, c := range []struct {
		brokers, failures int
		sign              Sign
		active            bool
		want              time.Duration
	}{
		{1, 0, 0, false, standbyTest}, {1, 0, 0, true, activeTest}, {400, 0, 0, true, 10 * time.Second},
		{1, 6, Rejected, false, testTick}, {1, 7, Rejected, false, 2 * time.Second}, {1, 20, Rejected, false, 2 * time.Second},
		{1, 21, Rejected, false, 15 * time.Second}, {1, 21, Silent, false, standbyTest},
	} {
		links := connections{brokers: map[int32]*brokerLink{}}
		for id := range int32(c.brokers) {
			links.brokers[id] = &brokerLink{began: now0, loggedIn: now0, failures: c.failures, sign: c.sign}
		}
		at := now0.Add(c.want)
		if len(links.due(at.Add(-1), c.active)) > 0 || len(links.due(at, c.active)) != c.brokers || len(links.due(at, c.active)) > 0 {
			t.Errorf("%+v: the test is not due exactly once, after the pause", c)
		}
		if links.brokers[0].login != (c.failures > 0 || c.active) {
			t.Errorf("%+v: a new connection: %v", c, links.brokers[0].login)
		}
	}
}

// A standby answers the active Baton's question only with results from after it.
func TestAQuestionNeedsNewTests(t *testing.T) {
	c, at := found([]int{works}, time.Minute), now0.Add(time.Second)
	members := []znode.Member{{ID: 2, Reach: &znode.Reach{Question: 5}}}
	if !c.observe(at, 1, members, false) || c.observe(at, 1, members, false) || c.answer != 0 || len(c.due(at, false)) != 1 {
		t.Errorf("before the tests: %+v", c)
	}
	c.finish(cluster.Broker{ID: 1, Epoch: 7}, test{began: at}, false)
	if c.observe(at, 1, members, false); c.answer != 0 {
		t.Error("it answers before the addresses are tested")
	}
	if c.addressed = at; !c.observe(at, 1, members, false) || c.reach(at).Answer != 5 {
		t.Errorf("after the tests: %+v", c)
	}
	members[0].Reach.Question, at = 6, at.Add(time.Second)
	c.observe(at, 1, members, false)
	c.due(at, false)
	if at = at.Add(firstTests); !c.observe(at, 1, members, false) || c.answer != 6 || len(c.reach(at).Brokers) > 0 {
		t.Errorf("while a test hangs: %+v", c.reach(at))
	}
}

// The active Baton asks again for each new problem, and while one lasts.
func TestWhenTheActiveBatonAsks(t *testing.T) {
	c, at := found([]int{noLogin, works}, time.Minute), now0
	step := func(what string, after time.Duration, asks bool) {
		t.Helper()
		before := c.question
		at = at.Add(after)
		if c.observe(at, 1, nil, true); (c.question != before) != asks {
			t.Errorf("%s: question %d after %d", what, c.question, before)
		}
	}
	step("a broker fails", 1, true)
	step("it still fails", askedAgain-1, false)
	step("the answers are old", 1, true)
	c.brokers[2].tested(at, Silent, "x")
	step("another one fails", 1, true)
	c.brokers[2].tested(at, Answers, "")
	step("that one works", 1, false)
	c.brokers[2].tested(at, Silent, "x")
	step("it fails again", 1, true)
	c.expired = "x"
	step("the certificate expires", 1, true)
	if c.observe(at, 1, nil, false); c.question != 0 {
		t.Error("a standby asks")
	}
}

func TestTheBestSuccessorIsChosen(t *testing.T) {
	c := found([]int{noLogin, noLogin, noLogin}, time.Minute)
	members := []znode.Member{{ID: 2, Reach: &znode.Reach{Brokers: []int32{1, 2}}}, {ID: 3, Reach: &znode.Reach{Brokers: []int32{1, 2, 3}}},
		{ID: 4, Reach: &znode.Reach{Brokers: []int32{1, 2, 3}}}, {ID: 5, Reach: &znode.Reach{Brokers: []int32{1}}}}
	asked := now0.Add(-time.Second)
	c.observe(asked, 1, members, true)
	if got := c.transfer(now0, 1, members); got.To != 0 || got.Release || got.Able {
		t.Errorf("before the answers: %+v", got)
	}
	if got := c.transfer(asked.Add(answerWait), 1, members); !got.Release {
		t.Errorf("without answers: %+v", got)
	}
	for _, m := range members {
		m.Reach.Answer = c.question
	}
	c.observe(asked, 1, members, true)
	if got := c.transfer(now0, 1, members); got.To != 3 || got.Why != "it reaches no broker; broker 3: failed" || got.Replica != nil {
		t.Errorf("after the answers: %+v", got)
	}
}

// The role moves once for a replica that does not return to the ISR.
func TestAStuckReplicaMovesTheRoleOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, replica := newRig(t, nil), znode.Replica{Topic: "t", Partition: 3, Broker: 2}
		a.links = found([]int{works, works}, time.Minute)
		stuck := []api.StuckReplica{{Partition: partition.ID{Topic: "t", Number: 3}, Follower: 2, Leader: 1}}
		stats := api.Stats{Stuck: stuck, Unreported: stuck, Unheard: map[int32]string{1: "broker 1 reports nothing"}}
		s := &member{outOfSync: map[znode.Replica]error{replica: nil}}
		transfer := func(connected bool) Transfer {
			a.LeadersNotReporting(stats, func(int32) bool { return connected })
			return a.Observe(znode.RoleView{}, true).Transfer
		}
		away := func(v znode.RoleView) bool {
			a.followMovedFor(t.Context(), s)
			return a.Observe(v, false).WhyLeftToBrokers != ""
		}
		if got := transfer(true); got.Why != "" {
			t.Errorf("the leader has a connection: %+v", got)
		}
		time.Sleep(time.Minute)
		changed := a.Changed()
		if got := transfer(false); !got.Release || got.Replica == nil || *got.Replica != replica || !isClosed(changed) {
			t.Fatalf("the leader has no connection: %+v", got)
		}
		a.ReleasedFor(&replica, "x", 5)
		broker := znode.RoleView{Epoch: 6, Controller: &znode.Registration{}}
		if !away(znode.RoleView{Epoch: 5, Controller: &znode.Registration{Baton: &znode.BatonInfo{}}}) || !away(broker) {
			t.Error("it does not leave the role to the brokers")
		}
		if time.Sleep(brokersTry); away(broker) {
			t.Error("it leaves the role to a broker that is no better")
		}
		a.Alarms.Raise(record.Alarm{Cause: record.Received})
		if got := transfer(false); got.Why != "" || len(a.Alarms.List()) > 0 {
			t.Errorf("the role has moved for it: %+v, %+v", got, a.Alarms.List())
		}
		clear(s.outOfSync)
		if a.followMovedFor(t.Context(), s); transfer(false).Why != "" {
			t.Error("the role moves again while the same problem lasts")
		}
		a.Observe(broker, false)
		a.ReleasedFor(&replica, "x", 5)
		if time.Sleep(awayTime - 1); !away(broker) || a.links.stuck.movedFor != nil {
			t.Error("it does not leave the role to a broker under which the replica has returned")
		}
		if time.Sleep(time.Nanosecond); away(broker) {
			t.Error("it leaves the role to the brokers for ever")
		}
		a.ReleasedFor(&replica, "x", 5)
		if broker.Controller.Baton = (&znode.BatonInfo{}); away(broker) {
			t.Error("it leaves the role to the brokers although a Baton has it")
		}
		a.process.Publish(session.Standing{View: znode.RoleView{Members: []znode.Member{{}, {Reach: &znode.Reach{}},
			{Reach: &znode.Reach{MovedFor: &replica}}}}})
		for _, err := range []error{errTest, nil} {
			s.outOfSync[replica] = err
			if a.followMovedFor(t.Context(), s); (a.links.reach(now0).MovedFor != nil) != (err == nil) {
				t.Errorf("another Baton has moved the role, and the read ends with %v: %+v", err, a.links.stuck)
			}
		}
	})
}
