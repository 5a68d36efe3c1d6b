package liveness

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"baton/cluster"
	"baton/internal/auth/oauth"
	"baton/internal/waits"
	"baton/zkstore/znode"
)

// The controller role moves only on proof that the successor can do what the active Baton cannot. Each Baton tests its connections
// (tests.go) and writes the result into its member znode. This file has the results, and transfer.go decides what follows from them.
// Neither does I/O or reads a clock.
//
// A registered broker that does not answer may have ended, together with many others. Then its registration lasts until its session
// expires, and giving the role away would make things worse. So a failed test alone proves nothing. What counts is that the broker has
// rejected this Baton, that another Baton reaches it at the same time, or that its registration has outlived its session time-out.

const (
	// failingTime is how long a broker has to reject this Baton before that counts.
	failingTime = waits.FailingMS * time.Millisecond
	// briefFailure is how long tests have to fail before another Baton counts as better. That one notices the same failure a little later.
	briefFailure = time.Second
	// repeatedError is how long a test may repeat the error of the last request for a token, which is sent every two seconds when the token
	// has expired. After an outage of the endpoint, another Baton can be that much faster without being better connected. The first
	// pauses between requests to a KDC are shorter, too.
	repeatedError = 2500 * time.Millisecond
	// answerWait is how long an active Baton waits for the other Batons before it returns the role to the brokers.
	answerWait = waits.OtherBatonsMS * time.Millisecond
	// askedAgain is how long the answers of other Batons count while a problem lasts.
	askedAgain = 30 * time.Second
	// tokenSkew is how long after its end brokers accept a token by default (sasl.oauthbearer.clock.skew.seconds).
	tokenSkew = 30 * time.Second
	// defaultSession is the brokers' default of zookeeper.session.timeout.ms.
	defaultSession = 18 * time.Second
)

// SessionSlack is how much later than its time-out a session may expire: ZooKeeper checks once a tick, and followers report to the leader
// twice a tick.
const SessionSlack = waits.SessionSlackMS * time.Millisecond

// brokerLink is what this Baton has observed of one registration of a broker.
type brokerLink struct {
	broker cluster.Broker
	seen   time.Time // when this process first saw the registration
	probe  *brokerProbe
	// answered: a test has reached its process. awaited: an election needs a comparison of logs; see starting.go.
	answered, awaited bool

	testing  time.Time // when the test began that is running; zero: none is
	soon     bool      // the next test is due at once
	login    bool      // the running test opens a new connection
	loggedIn time.Time // when a test last tried a new connection
	began    time.Time // when the last test with a result began; zero: there is none yet
	// failed is since when all tests have failed. It is zero exactly if failures is 0, and then why is empty.
	failed   time.Time
	failures int    // how many tests have failed in a row
	sign     Sign   // what the last failed test has shown
	why      string // the error of the first test with that sign
	// refused is when the first of these tests began whose connection was refused. A broker that hung until then may only just have ended.
	refused time.Time
	// blocked is why new connections fail, while the test succeeds over the open ones.
	blocked      string
	blockedSince time.Time
	blockedSign  Sign
	noName       bool // the last new connection has failed because the broker's name could not be resolved
	noPort       bool // or because it was refused
	// connected is when the broker last had a connection to this Baton although it reported no ISR change; see cannotConnect.
	connected time.Time
	logins    loginWait // it may be without a ticket or a token
	timedOut  bool      // the last test has waited for an answer until its limit
}

// connections is what a Baton knows about the connections between it, the brokers and other Batons.
type connections struct {
	brokers map[int32]*brokerLink
	// channels counts the active controller's open connections for requests. It may open one before brokers has the registration.
	channels map[int32]int
	// steady is since when ZooKeeper has confirmed this Baton's session without a break. Before that, it expired no other sessions either.
	steady  time.Time
	session time.Duration // the longest session time-out of the brokers
	// outnumbered is when the end of a registration has last made the brokers that this Baton does not reach the majority.
	outnumbered time.Time
	// startTime is how long a broker may need from its registration to its first answer.
	startTime time.Duration
	// awaitsLogs is the last value of AwaitLogs while this Baton is active. It also applies to the registrations that follow.
	awaitsLogs bool

	// expired is why brokers certainly cannot connect to this Baton: its certificate is not valid now, or they get no ticket for it.
	expired    string
	stuck      stuckReplicas
	doubt      string               // why brokers possibly cannot connect: this Baton cannot connect to its own address
	doubted    time.Time            // since when this Baton's address counts as unreachable; zero: it does not
	fromBroker time.Time            // when a broker last opened a connection to this Baton
	batons     []int32              // other Batons that this one cannot connect to, ascending; the slice is never changed
	addressed  time.Time            // when the last test of the Batons' addresses began
	silent     map[string]time.Time // since when each address of a Baton has not answered

	// question is the number of this Baton's request that the others test their connections again, 0 if there is none. Only the active
	// Baton has one. The next four fields belong to it: a new question starts without answers.
	question int64
	asked    time.Time           // when the question was asked
	about    []int32             // the brokers for which it was asked, and whose tests have failed ever since
	access   int                 // how well brokers could connect to this Baton when the question was asked
	answers  map[int32]time.Time // when each Baton's answer was seen

	listed   map[batonReaches]time.Time // since when this Baton knows that another one reaches a broker
	pending  int64                      // the newest question of the active Baton
	received time.Time                  // when this Baton first saw that question
	answer   int64                      // the question of the active Baton that this one has answered
}

type batonReaches struct{ baton, broker int32 }

// register stores the registered brokers, and returns the links of the registrations that have ended.
func (c *connections) register(now time.Time, registered []cluster.Broker) (over []*brokerLink) {
	next := map[int32]*brokerLink{}
	for _, b := range registered {
		next[b.ID] = cmp.Or(c.link(b), &brokerLink{seen: now, awaited: c.awaitsLogs})
		next[b.ID].broker = b
	}
	for id, l := range c.brokers {
		if next[id] != l {
			over = append(over, l)
		}
	}
	worked := len(over) > 0 && c.whyCutOff(now) == ""
	if c.brokers = next; worked && c.whyCutOff(now) != "" {
		c.outnumbered = now
	}
	return over
}

// link returns the link of a registration, or nil if that has ended.
func (c *connections) link(b cluster.Broker) *brokerLink {
	if l := c.brokers[b.ID]; l != nil && l.broker.Epoch == b.Epoch {
		return l
	}
	return nil
}

// tested stores the result of a test that has begun at a time. why is empty if it has succeeded.
func (l *brokerLink) tested(began time.Time, s Sign, why string) {
	l.began, l.answered = began, l.answered || why == "" || s == Rejected
	if why == "" {
		l.failed, l.refused, l.failures, l.why = time.Time{}, time.Time{}, 0, ""
		return
	}
	if l.noPort && l.refused.IsZero() {
		l.refused = began
	}
	if l.failures++; l.failed.IsZero() {
		l.failed = began
	}
	if l.why == "" || l.sign != s { // the text of the same error has a port that changes
		l.sign, l.why = s, why
	}
}

// lives reports whether a broker that this Baton does not reach is certainly alive.
func (c *connections) lives(l *brokerLink, now time.Time) bool {
	expiring := min(now.Sub(l.failed), now.Sub(l.refused), now.Sub(c.steady)) // how long ZooKeeper has had to expire its session
	return judge(&evidence{of: testedBroker, new: l.sign, failing: now.Sub(l.failed), starting: !c.startsUntil(l, now).IsZero(),
		outlivedSession: !c.steady.IsZero() && expiring >= c.sessionEnd()}).outcome == alive
}

// sessionEnd returns how long the registration of a broker can outlast its process.
func (c *connections) sessionEnd() time.Duration {
	return cmp.Or(c.session, defaultSession) + SessionSlack
}

// brokersGetTokens reports whether the token endpoint certainly answers the brokers, although it does not answer this Baton. Then a broker
// is a better controller. The proof is a broker that has started or logged in when all tokens from before the outage had expired, and
// that this Baton's requests have gone on failing since then.
func (c *connections) brokersGetTokens(o *oauth.Outage) bool {
	if o == nil || o.Lifetime == 0 {
		return false
	}
	proves := func(login time.Time) bool {
		return login.After(o.Since.Add(o.Lifetime+tokenSkew)) && o.Last.Sub(login) >= failingTime
	}
	for _, l := range c.brokers {
		if proves(l.seen) {
			return true
		}
	}
	return proves(c.fromBroker)
}

// whyCutOff returns why this Baton could not lead the cluster, because it reaches too few of the brokers that certainly live; "" if it
// could. A broker that has hung for long may just have failed together with the others. So these count against it until ZooKeeper has had
// the time to expire their sessions.
func (c *connections) whyCutOff(now time.Time) string {
	reached, lost, unknown, why := 0, 0, 0, ""
	for _, id := range slices.Sorted(maps.Keys(c.brokers)) {
		switch l := c.brokers[id]; {
		case l.began.IsZero():
		case l.failures == 0, c.channels[id] > 0 && l.sign != Silent && l.sign != NoToken: // a broker that hangs does so for any controller
			reached++
		case c.lives(l, now):
			lost, why = lost+1, fmt.Sprintf("broker %d: %s", id, l.why)
		case !c.startsUntil(l, now).IsZero(), l.answered && now.Sub(l.failed) < c.sessionEnd():
			unknown++
		}
	}
	if lost <= reached+unknown {
		return ""
	}
	return c.reachesOnly(reached, why)
}

// awaitsRetest reports whether a failing broker has not been tested since outnumbered. It may have ended together with the others.
func (c *connections) awaitsRetest() bool {
	for _, l := range c.brokers {
		if l.failedBefore(c.outnumbered) {
			return true
		}
	}
	return false
}

func (c *connections) reachesOnly(reached int, why string) string {
	if reached == 0 {
		return "it reaches no broker; " + why
	}
	return fmt.Sprintf("it reaches only %d of %d brokers; %s", reached, len(c.brokers), why)
}

// whyClosed returns why brokers cannot connect to this Baton, "" if they can as far as is known.
func (c *connections) whyClosed() string { return cmp.Or(c.expired, c.stuck.whyMove(c.brokers)) }

// whyNoHandover returns why this Baton must not get the role from a working controller, "" if it may. That needs no proof, so silent
// brokers count at once. It follows from the last tests alone, and ends with the first one that disproves it.
func (c *connections) whyNoHandover(now time.Time) string {
	if why := cmp.Or(c.expired, c.whyCutOff(now)); why != "" {
		return why
	}
	reached, lost, why := 0, 0, ""
	for _, id := range slices.Sorted(maps.Keys(c.brokers)) {
		l := c.brokers[id]
		switch {
		case l.began.IsZero():
			why = fmt.Sprintf("broker %d has not answered yet", id)
			continue
		case l.failures == 0:
			reached++
			continue
		case l.sign != Unclear:
			lost++
		}
		why = fmt.Sprintf("broker %d: %s", id, l.why)
	}
	if lost > reached || reached == 0 && len(c.brokers) > 0 {
		return c.reachesOnly(reached, why)
	}
	return ""
}

// whyNoTakeover returns why this Baton must not take the role from a broker that works: it reaches too few brokers, or no Baton can connect
// to it.
func (c *connections) whyNoTakeover(now time.Time, id int32, members []znode.Member) string {
	if why := c.whyNoHandover(now); why != "" {
		return why
	}
	if all := c.everyone(now, id, members); c.doubt != "" && (len(all) == 1 || access(id, all) != open) {
		return c.doubt
	}
	return ""
}

// doubts returns what fails without keeping this Baton from its work, as far as is known.
func (c *connections) doubts(now time.Time, id int32, members []znode.Member) (out []string) {
	for _, broker := range slices.Sorted(maps.Keys(c.brokers)) {
		if why := c.brokers[broker].blocked; why != "" {
			out = append(out, fmt.Sprintf("its open connections work, but it cannot open a new one to broker %d: %s", broker, why))
			break
		}
	}
	all := c.everyone(now, id, members)
	if c.doubt != "" && len(all) == 1 {
		out = append(out, c.doubt)
	}
	for _, other := range slices.Sorted(maps.Keys(all)) {
		if slices.Contains(all[other].Batons, id) {
			out = append(out, fmt.Sprintf("Baton %d cannot connect to its address for brokers", other))
		}
	}
	return out
}

// stalled is how long a test may take before the broker does not count as reached any more.
const stalled = time.Second

// reach is what this Baton writes into its member znode.
func (c *connections) reach(now time.Time) znode.Reach {
	out := znode.Reach{Unfit: c.whyNoHandover(now), Doubt: c.doubt, Batons: c.batons, Question: c.question, Answer: c.answer,
		MovedFor: c.stuck.movedFor, Starting: c.starting(now)}
	for id, l := range c.brokers {
		if l.failures == 0 && !l.began.IsZero() && (l.testing.IsZero() || now.Sub(l.testing) < stalled) {
			out.Brokers = append(out.Brokers, id)
		}
	}
	slices.Sort(out.Brokers)
	return out
}

// firstTests is how long this Baton waits for the first result of each connection before it publishes what it reaches.
const firstTests = 2 * time.Second

// complete reports whether each connection has been tested since a time, or had enough time for it.
func (c *connections) complete(now, since time.Time) bool {
	if !since.IsZero() && now.Sub(since) >= firstTests {
		return true
	}
	for _, l := range c.brokers {
		if l.began.Before(since) || l.began.IsZero() && now.Sub(l.seen) < firstTests {
			return false
		}
	}
	return !c.addressed.IsZero() && !c.addressed.Before(since)
}

// untested reports whether there are brokers, and none has been tested yet.
func (c *connections) untested() bool {
	for _, l := range c.brokers {
		if !l.began.IsZero() {
			return false
		}
	}
	return len(c.brokers) > 0
}

// busyTime is how long a Baton's address has to be silent before it counts as one that brokers cannot connect to. Until then, its process
// may only be busy: its host drops new connections while too many wait.
const busyTime = 30 * time.Second

// fails reports whether brokers cannot connect to a Baton's address, by the test that began at a time.
func (c *connections) fails(addr string, r failedConnection, began time.Time) bool {
	if r.err == nil || r.sign != Silent {
		delete(c.silent, addr)
		return r.err != nil
	}
	if c.silent == nil {
		c.silent = map[string]time.Time{}
	}
	c.silent[addr] = cmp.Or(c.silent[addr], began)
	return began.Sub(c.silent[addr]) >= busyTime
}
