package liveness

import (
	"fmt"
	"testing"
	"time"

	"baton/cluster"
	"baton/zkstore/znode"
)

// What a Baton finds when it tests its connection to a broker.
const (
	works = iota
	noAnswer
	noLogin
	refuses
	noKDC
)

var now0 = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// found returns the connections of a Baton whose tests have had the same results for some time. The brokers have registered a day ago.
func found(results []int, lasting time.Duration) connections {
	c := connections{steady: now0.Add(-24 * time.Hour), addressed: now0, answers: map[int32]time.Time{}}
	var registered []cluster.Broker
	for i := range results {
		registered = append(registered, cluster.Broker{ID: int32(i + 1), Epoch: 7})
	}
	c.register(now0.Add(-24*time.Hour), registered)
	for i, r := range results {
		l := c.brokers[int32(i+1)]
		l.tested(now0.Add(-23*time.Hour), Unclear, "")
		signs := map[int]Sign{noAnswer: Silent, noLogin: Rejected, refuses: Unclear, noKDC: NoTicket}
		for _, ago := range []time.Duration{lasting, 0} {
			why := ""
			if r != works {
				why = "failed"
			}
			l.tested(now0.Add(-ago), signs[r], why)
		}
	}
	return c
}

// asks returns what c decides after the other Baton has answered.
func asks(c connections, id int32, other connections, theirs int32) Transfer {
	reach := other.reach(now0)
	members := []znode.Member{{ID: id}, {ID: theirs, Reach: &reach}}
	c.observe(now0.Add(-doubtTime), id, members, true)
	reach.Answer = c.question
	c.observe(now0.Add(-doubtTime), id, members, true)
	return c.transfer(now0, id, members)
}

// Without a KDC, the brokers' own controller could not connect either. Another Baton that still has tickets can.
func TestNoKDCKeepsTheRole(t *testing.T) {
	none := []int{noKDC, noKDC, noKDC}
	if got := asks(found(none, time.Hour), 1, found([]int{refuses, refuses, refuses}, time.Hour), 2); got.Release || got.To != 0 {
		t.Errorf("no Baton has tickets: %+v", got)
	}
	if got := asks(found(none, time.Hour), 1, found([]int{works, works, works}, time.Hour), 2); got.To != 2 {
		t.Errorf("the other one has tickets: %+v", got)
	}
}

// Broker 1 hangs, and broker 2 stops. Broker 1 may have been stopped with it since its last test.
func TestTheRoleReturnsToAHungBrokerOnlyAfterAnotherTest(t *testing.T) {
	for _, ended := range []bool{false, true} {
		c, now := found([]int{noAnswer, works}, time.Hour), now0.Add(time.Millisecond)
		hung := c.brokers[1]
		c.register(now, []cluster.Broker{hung.broker})
		if got := c.transfer(now, 1, nil); got.Release || len(c.due(now, true)) != 1 {
			t.Errorf("the broker should be tested first: %+v", got)
		}
		sign := Silent
		if ended {
			sign, hung.noPort = Unclear, true
		}
		hung.tested(now, sign, "failed")
		if got := c.transfer(now, 1, nil); got.Release == ended {
			t.Errorf("its process has ended: %t, and the decision is %+v", ended, got)
		}
	}
}

// The token endpoint answers again, and the other Baton happens to ask it first.
func TestTheRoleStaysAtTheEndOfATokenOutage(t *testing.T) {
	c, other := found([]int{noKDC, noKDC, noKDC}, time.Hour), found([]int{works, works, works}, 0)
	reach := other.reach(now0)
	members := []znode.Member{{ID: 1}, {ID: 2, Reach: &reach}}
	c.observe(now0.Add(-time.Second), 1, members, true)
	reach.Answer = c.question
	c.observe(now0.Add(-time.Second), 1, members, true)
	if got := c.transfer(now0.Add(time.Minute), 1, members); got.Release || got.To != 0 {
		t.Errorf("before this Baton has asked the endpoint again: %+v", got)
	}
	c.brokers[1].tested(now0.Add(repeatedError), NoTicket, "failed")
	if got := c.transfer(now0.Add(time.Minute), 1, members); got.To != 2 {
		t.Errorf("after it has failed again: %+v", got)
	}
}

func TestTransfer(t *testing.T) {
	const long = 10 * time.Second
	both := []int{works, works, works}
	for name, c := range map[string]struct {
		own, other []int
		lasting    time.Duration
		change     func(own, other *connections)
		want       Transfer // without why
	}{
		"all is well": {both, both, long, nil, Transfer{}},
		"one broker is reached by the other Baton only": {[]int{works, works, noAnswer}, both, long, nil, Transfer{To: 2}},
		"it refuses this Baton only":                    {[]int{works, works, refuses}, both, long, nil, Transfer{To: 2}},
		"neither reaches it":                            {[]int{works, works, noAnswer}, []int{works, works, noAnswer}, long, nil, Transfer{}},
		"each reaches another half":                     {[]int{works, noAnswer}, []int{noAnswer, works}, long, nil, Transfer{}},
		"a wrong password":                              {[]int{noLogin, noLogin, noLogin}, both, long, nil, Transfer{To: 2}},
		"a cut network":                                 {[]int{noAnswer, noAnswer, noAnswer}, both, long, nil, Transfer{To: 2}},
		"both are cut off": {[]int{noAnswer, noAnswer, noAnswer}, []int{noAnswer, noAnswer, noAnswer},
			time.Minute, nil, Transfer{Release: true}},
		"the brokers may have lost power": {[]int{noAnswer, noAnswer, noAnswer}, []int{noAnswer, noAnswer, noAnswer},
			defaultSession, nil, Transfer{}},
		"both have the wrong password":       {[]int{noLogin, noLogin, noLogin}, []int{noLogin, noLogin, noLogin}, long, nil, Transfer{Release: true}},
		"not after a second":                 {[]int{noAnswer, noAnswer, noAnswer}, []int{noAnswer, noAnswer, noAnswer}, time.Second, nil, Transfer{}},
		"all brokers have just been killed":  {[]int{refuses, refuses, refuses}, []int{refuses, refuses, refuses}, long, nil, Transfer{}},
		"their sessions should have expired": {[]int{refuses, refuses, refuses}, []int{refuses, refuses, refuses}, time.Minute, nil, Transfer{Release: true}},
		"one of them had hung before": {[]int{noAnswer, refuses, refuses}, []int{noAnswer, refuses, refuses}, long,
			func(own, _ *connections) { own.brokers[1].failed = now0.Add(-time.Minute) }, Transfer{}},
		"ZooKeeper has just returned": {[]int{refuses, refuses, refuses}, []int{refuses, refuses, refuses}, time.Minute,
			func(own, _ *connections) { own.steady = now0.Add(-long) }, Transfer{}},
		"the hosts of two brokers have failed": {[]int{works, noAnswer, noAnswer}, []int{works, noAnswer, noAnswer}, long, nil, Transfer{}},
		"open connections still work": {[]int{noLogin, noLogin, noLogin}, []int{noLogin, noLogin, noLogin}, long, func(own, _ *connections) {
			own.channels = map[int32]int{1: 1, 2: 1, 3: 1}
		}, Transfer{}},
		"open connections to silent hosts prove nothing": {[]int{noAnswer, noAnswer, noAnswer}, []int{noAnswer, noAnswer, noAnswer}, time.Minute,
			func(own, _ *connections) { own.channels = map[int32]int{1: 1, 2: 1, 3: 1} }, Transfer{Release: true}},
		"an expired certificate": {both, both, long, func(own, _ *connections) { own.expired = "x" }, Transfer{To: 2}},
		"a leader reports nothing": {both, both, long, func(own, _ *connections) {
			own.stuck = stuckReplicas{unheard: "x", replica: znode.Replica{Broker: 1}}
		}, Transfer{To: 2}},
		"that replica has gone offline since": {both, both, long, func(own, _ *connections) {
			own.stuck = stuckReplicas{unheard: "x", replica: znode.Replica{Broker: 9}, movedFor: &znode.Replica{Broker: 9}}
		}, Transfer{}},
		"the role has moved for that": {both, both, long, func(own, _ *connections) {
			own.stuck = stuckReplicas{unheard: "x", replica: znode.Replica{Broker: 1}, movedFor: &znode.Replica{Broker: 2}}
		}, Transfer{}},
		"it has moved for a broker that is offline": {both, both, long, func(own, _ *connections) {
			own.stuck = stuckReplicas{unheard: "x", replica: znode.Replica{Broker: 1}, movedFor: &znode.Replica{Broker: 9}}
		}, Transfer{To: 2}},
		"it cannot connect to itself either": {both, both, long, func(own, other *connections) {
			own.doubt, other.batons = "x", []int32{1}
		}, Transfer{To: 2}},
		"two of them":                  {both, both, long, func(own, other *connections) { own.expired, other.expired = "x", "x" }, Transfer{Release: true}},
		"the other one cannot connect": {both, both, long, func(_, other *connections) { other.batons = []int32{1} }, Transfer{}},
		"neither can connect":          {both, both, long, func(own, other *connections) { own.batons, other.batons = []int32{2}, []int32{1} }, Transfer{}},
		"the other one can connect":    {both, both, long, func(own, _ *connections) { own.doubt = "x" }, Transfer{}},
		"brokers connect all the same": {both, both, long, func(own, other *connections) {
			own.doubt, other.batons, own.fromBroker = "x", []int32{1}, now0
		}, Transfer{}},
		"the other one reaches fewer": {both, []int{works, works, noAnswer}, long, func(own, other *connections) {
			own.doubt, other.batons = "x", []int32{1}
		}, Transfer{}},
		"a certificate is worse than that": {both, []int{works, works, noAnswer}, long, func(own, _ *connections) { own.expired = "x" }, Transfer{To: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			own, other := found(c.own, c.lasting), found(c.other, c.lasting)
			if c.change != nil {
				c.change(&own, &other)
			}
			got := asks(own, 1, other, 2)
			if why := got.Why; (why == "") != (got.To == 0 && !got.Release) && c.want != (Transfer{}) {
				t.Errorf("decided %+v", got)
			}
			if got.Why, got.Able, got.Replica = "", false, nil; got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}

// A broker is starting. The other Baton is the first one that connects to its new port.
func TestTheRoleStaysWhileABrokerOpensItsPort(t *testing.T) {
	own, other := found([]int{works, refuses}, time.Second), found([]int{works, refuses}, time.Second)
	tell := func(at time.Time) []znode.Member {
		reach := other.reach(at)
		reach.Answer = own.question
		members := []znode.Member{{ID: 1}, {ID: 2, Reach: &reach}}
		own.observe(at, 1, members, true)
		return members
	}
	tell(now0)
	tell(now0) // with the answer that neither reaches the broker
	own.brokers[2].tested(now0.Add(200*time.Millisecond), Unclear, "refused")
	other.brokers[2].tested(now0.Add(300*time.Millisecond), Unclear, "")
	at := now0.Add(310 * time.Millisecond)
	if got := own.transfer(at, 1, tell(at)); got.To != 0 {
		t.Errorf("the role moves before this Baton has tried again: %+v", got)
	}
	if !own.brokers[2].soon || own.brokers[1].soon {
		t.Error("this Baton does not try again at once, so a later failure of that broker would move the role")
	}
	own.brokers[2].tested(now0.Add(450*time.Millisecond), Unclear, "refused")
	if got := own.transfer(now0.Add(460*time.Millisecond), 1, tell(at)); got.To != 2 {
		t.Errorf("the role stays, although the broker refuses this Baton only: %+v", got)
	}
}

// A Baton that is cut off asks the others again from time to time. The brokers must not get the role between an answer and its own next test.
func TestTheRoleWaitsForABatonThatHasJustAnswered(t *testing.T) {
	own, other := found([]int{noLogin}, time.Minute), found([]int{works}, time.Minute)
	reach := other.reach(now0)
	members := []znode.Member{{ID: 1}, {ID: 2, Reach: &reach}}
	own.observe(now0, 1, members, true)
	reach.Answer = own.question
	at := now0.Add(100 * time.Millisecond)
	own.observe(at, 1, members, true)
	if got := own.transfer(at, 1, members); got.To != 0 || got.Release {
		t.Errorf("before the next test: %+v", got)
	}
	if got := own.transfer(at.Add(answerWait), 1, members); !got.Release {
		t.Errorf("if the next test does not end: %+v", got)
	}
	if due := own.due(at.Add(time.Millisecond), true); len(due) != 1 {
		t.Errorf("tests after the answer: %v", due)
	}
	own.brokers[1].tested(at.Add(time.Second), Rejected, "failed")
	if got := own.transfer(at.Add(time.Second), 1, members); got.To != 2 {
		t.Errorf("after the next test: %+v", got)
	}
}

// For all results of the tests of two Batons with up to three brokers: they never exchange the role, and no Baton gets it that could not lead.
func TestTransferIsStable(t *testing.T) {
	moves, releases := 0, 0
	for n := 1; n <= 3; n++ {
		cases := 1
		for range 2 * n {
			cases *= 4
		}
		for code := range cases {
			for _, lasting := range []time.Duration{time.Second, 10 * time.Second, time.Minute} {
				for doubts := range 16 {
					if n == 3 && doubts > 0 {
						break // these are many cases
					}
					results, rest := [2][]int{}, code
					for i := range 2 * n {
						results[i%2] = append(results[i%2], rest%4)
						rest /= 4
					}
					a, b := found(results[0], lasting), found(results[1], lasting)
					for i, c := range []*connections{&a, &b} {
						if doubts>>i&1 == 1 {
							c.batons = []int32{int32(2 - i)}
							[]*connections{&b, &a}[i].doubt = "its own address"
						}
						if doubts>>(i+2)&1 == 1 {
							c.expired = "expired"
						}
					}
					there, back := asks(a, 1, b, 2), asks(b, 2, a, 1)
					what := func() string { return fmt.Sprintf("%v for %v, %04b", results, lasting, doubts) }
					if there.To != 0 && back.To != 0 {
						t.Fatalf("%s: they exchange the role: %+v, %+v", what(), there, back)
					}
					if there.To != 0 && b.whyNoHandover(now0) != "" {
						t.Fatalf("%s: %+v, although %s", what(), there, b.whyNoHandover(now0))
					}
					if there.Release && (there.To != 0 || a.expired == "" && a.whyCutOff(now0) == "") {
						t.Fatalf("%s: %+v", what(), there)
					}
					if there.To != 0 {
						moves++
					}
					if there.Release {
						releases++
					}
				}
			}
		}
	}
	if moves == 0 || releases == 0 {
		t.Errorf("%d moves, %d releases", moves, releases)
	}
}

// An address that refuses fails at once. One that does not answer may belong to a busy process, so it fails after busyTime without an answer.
func TestSilentAddress(t *testing.T) {
	var c connections
	refused, silent, answer := failedConnection{Refused, errTest}, failedConnection{Silent, errTest}, failedConnection{}
	for i, step := range []struct {
		after time.Duration
		test  failedConnection
		fails bool
	}{
		{0, refused, true},
		{0, silent, false},
		{busyTime - 1, silent, false},
		{busyTime, silent, true},
		{busyTime + 1, answer, false},
		{busyTime + 2, silent, false},
		{2 * busyTime, silent, false},
		{2*busyTime + 2, silent, true},
	} {
		if got := c.fails("baton1:9290", step.test, now0.Add(step.after)); got != step.fails {
			t.Errorf("step %d: %v, want %v", i, got, step.fails)
		}
	}
}

// A leader whose process ends closes its connection, too. That must not move the role just when its partitions need a new leader.
func TestALeaderThatHasEndedProvesNothing(t *testing.T) {
	c := connections{session: 18 * time.Second, brokers: map[int32]*brokerLink{
		1: {}, 2: {failures: 1}, 3: {connected: now0.Add(-20 * time.Second)}, 4: {connected: now0.Add(-time.Minute)}}}
	for leader, want := range map[int32]bool{1: true, 2: false, 3: false, 4: true, 5: false} {
		if got := c.cannotConnect(now0, leader); got != want {
			t.Errorf("leader %d: %v, expected %v", leader, got, want)
		}
	}
}

// After an outage of the token endpoint, a broker logs in with its expired token until it has asked for a new one.
func TestALeaderWithoutATokenProvesNothing(t *testing.T) {
	for ago, want := range map[time.Duration]bool{0: false, 11 * time.Second: false, 61 * time.Second: true} {
		c := connections{brokers: map[int32]*brokerLink{1: {}}}
		c.brokers[1].logins.observe(now0.Add(-ago), true, true)
		c.brokers[1].logins.observe(now0, false, true)
		if got := c.cannotConnect(now0, 1); got != want {
			t.Errorf("%v after the outage: %v, expected %v", ago, got, want)
		}
	}
}

func TestRepeatedOutagesDoNotRenewTheWaitForLogins(t *testing.T) {
	var w loginWait
	now := now0
	for i, step := range []struct {
		seconds                        int
		outage, leaderMissing, pending bool
	}{
		{seconds: 600, outage: true, leaderMissing: true, pending: true},
		{seconds: 40, leaderMissing: true, pending: true},
		{seconds: 600, outage: true, leaderMissing: true, pending: true},
		{seconds: 19, leaderMissing: true, pending: true},
		{seconds: 1, leaderMissing: true},
		{seconds: 5, outage: true, leaderMissing: true, pending: true},
		{seconds: 1, leaderMissing: true},
		{seconds: 1}, // the leader has connected, so the next outage has the whole minute
		{seconds: 5, outage: true, pending: true},
		{seconds: 59, leaderMissing: true, pending: true},
		{seconds: 1, leaderMissing: true},
	} {
		for range step.seconds {
			now = now.Add(time.Second)
			w.observe(now, step.outage, step.leaderMissing)
		}
		if w.pending() != step.pending {
			t.Errorf("after step %d, the wait is pending: %v, expected %v", i, w.pending(), step.pending)
		}
	}
}

// The monitor has its own watch on the brokers, which may deliver a registration after the statistics that it has caused.
func TestALateRegistrationCountsAsStarting(t *testing.T) {
	m := &Monitor{links: connections{session: 6 * time.Second, startTime: 10 * time.Minute, steady: now0.Add(-time.Hour)}}
	m.AwaitLogs(true)
	m.links.register(now0, []cluster.Broker{{ID: 1, Epoch: 7}})
	m.links.brokers[1].tested(now0, Silent, "timeout")
	if why := m.links.whyCutOff(now0.Add(time.Minute)); why != "" {
		t.Errorf("a starting broker is taken as proof: %s", why)
	}
}

func TestABrokerThatHungAndThenEndedGetsAWholeSession(t *testing.T) {
	c := connections{session: 6 * time.Second, steady: now0.Add(-time.Hour)}
	c.register(now0, []cluster.Broker{{ID: 1, Epoch: 7}})
	l, ended := c.brokers[1], now0.Add(5*time.Second)
	l.tested(now0, Unclear, "timeout")
	l.noPort = true
	l.tested(ended, Unclear, "connection refused")
	expired := ended.Add(c.session + SessionSlack)
	if why := c.whyCutOff(expired.Add(-time.Second)); why != "" {
		t.Errorf("a registration that may still expire is taken as proof: %s", why)
	}
	if l.tested(expired, Unclear, "connection refused"); c.whyCutOff(expired) == "" {
		t.Error("a registration that has outlived the refusal is no proof")
	}
}
