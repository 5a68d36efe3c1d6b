package liveness

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"baton/zkstore/znode"
)

// This file decides whether the controller role should move because of connections, from what each Baton has written about its own.

// How well brokers can connect to a Baton.
const (
	open        = iota // as far as is known
	unreachable        // no other Baton can connect to it, and at least two Batons have failed, of which it may be one
	closed             // its certificate is not valid, or leaders do not report what they have to
)

// access returns how well brokers can connect to a Baton, by what the Batons have found. One Baton's failed test proves nothing: some hosts
// cannot connect to their own published address, and a firewall between two Batons does not concern the brokers.
func access(id int32, all map[int32]znode.Reach) int {
	failed := 0
	for other, r := range all {
		switch {
		case other == id && r.Doubt != "", slices.Contains(r.Batons, id):
			failed++
		case other != id:
			return open
		}
	}
	if failed < 2 {
		return open
	}
	return unreachable
}

// everyone returns what the Batons have found, with this one.
func (c *connections) everyone(now time.Time, id int32, members []znode.Member) map[int32]znode.Reach {
	all := map[int32]znode.Reach{id: c.reach(now)}
	for _, m := range members {
		if m.ID != id && m.Reach != nil {
			all[m.ID] = *m.Reach
		}
	}
	return all
}

// observe takes in what the other Batons have written. While there is a problem, the active Baton asks them to test their connections
// again. It returns true if there is something new to publish or to test.
func (c *connections) observe(now time.Time, id int32, members []znode.Member, active bool) (changed bool) {
	all := c.everyone(now, id, members)
	in := access(id, all)
	switch {
	case in == open:
		c.doubted = time.Time{}
	case c.doubted.IsZero():
		c.doubted = now
	}
	before := [2]int64{c.question, c.pending}
	c.ask(now, in, active)
	c.pending = 0
	earlier := c.listed
	c.listed = map[batonReaches]time.Time{}
	for other, r := range all {
		if other == id {
			continue
		}
		for _, broker := range r.Brokers {
			key := batonReaches{other, broker}
			c.listed[key] = cmp.Or(earlier[key], now)
			// A test after the usual pause could meet another failure, which the other Baton has not noticed yet.
			if active && earlier[key].IsZero() && c.isFailing(broker) {
				c.brokers[broker].soon, changed = true, true
			}
		}
		if r.Question != 0 && !active {
			c.pending = r.Question
		}
		if _, seen := c.answers[other]; !seen && c.question != 0 && r.Answer == c.question {
			c.answers[other] = now
		}
	}
	if c.pending != before[1] {
		c.received = now
	}
	if c.pending != c.answer && c.complete(now, c.received) {
		c.answer, changed = c.pending, true
	}
	return changed || before != [2]int64{c.question, c.pending}
}

// ask sets or ends the question to the other Batons. A new problem needs new answers.
func (c *connections) ask(now time.Time, in int, active bool) {
	if c.whyClosed() != "" {
		in = closed
	}
	var failing []int32
	known := true
	for id, l := range c.brokers {
		if l.failures > 0 {
			failing = append(failing, id)
			known = known && slices.Contains(c.about, id)
		}
	}
	switch {
	case !active || len(failing) == 0 && in == open:
		c.question, c.about, c.access, c.answers = 0, nil, open, nil
	case c.question == 0 || !known || in > c.access || now.Sub(c.asked) >= askedAgain:
		c.question, c.asked, c.about, c.access, c.answers = now.UnixNano(), now, failing, in, map[int32]time.Time{}
	default:
		c.about = failing
	}
}

// Transfer is what an active Baton does because of its connections.
type Transfer struct {
	To      int32  // the Baton to hand over to; 0: none
	Release bool   // the role should return to the brokers
	Why     string // the problem; "": there is none
	Able    bool   // this Baton can work with most brokers anyway
	// Replica is set if the problem is a replica that does not return to the ISR.
	Replica *znode.Replica
}

// doubtTime is how long connections to this Baton's address have to fail before that counts.
const doubtTime = 3 * time.Second

// transfer decides whether another Baton, or a broker, should be the controller instead of this one. Another one has to be better: of two
// equally bad ones, the active one stays, so that they do not exchange the role.
func (c *connections) transfer(now time.Time, id int32, members []znode.Member) Transfer {
	all := c.everyone(now, id, members)
	cut, in := c.whyCutOff(now), access(id, all)
	switch {
	case c.whyClosed() != "":
		in = closed
	case c.fromBroker.After(c.doubted), now.Sub(c.doubted) < doubtTime:
		in = open
	}
	out := Transfer{Why: c.problem(now, cut, in), Able: cut == "" && in == open}
	if in == closed && c.expired == "" {
		out.Replica = new(c.stuck.replica)
	}
	bestAccess, bestReach, waiting, confirming := 0, 0, false, false
	for _, other := range slices.Sorted(maps.Keys(all)) {
		if other == id {
			continue
		}
		r, theirs := all[other], access(other, all)
		since, replied := c.answers[other]
		waiting = waiting || !replied
		// A new answer counts only after the next test of this Baton; see compare. Until then, the role must not go to the brokers instead.
		confirming = confirming || replied && r.Unfit == "" && now.Sub(since) < answerWait &&
			slices.ContainsFunc(r.Brokers, c.isFailing)
		gain, loss, example := c.compare(other, r.Brokers, since)
		better := theirs < in && (in == closed || gain >= loss && !slices.Contains(c.batons, other)) || theirs == in && gain > loss
		if !replied || r.Unfit != "" || !better {
			continue
		}
		if out.To == 0 || theirs < bestAccess || theirs == bestAccess && len(r.Brokers) > bestReach {
			out.To, bestAccess, bestReach = other, theirs, len(r.Brokers)
			if out.Why == "" {
				out.Why = fmt.Sprintf("Baton %d reaches broker %d, and it does not: %s", other, example, c.brokers[example].why)
			}
		}
	}
	out.Release = out.To == 0 && !confirming && (cut != "" && !c.awaitsRetest() || in == closed) &&
		(!waiting || c.question != 0 && now.Sub(c.asked) >= answerWait)
	return out
}

func (c *connections) isFailing(broker int32) bool {
	return c.brokers[broker] != nil && c.brokers[broker].failures > 0
}

// problem describes what prevents this Baton from working with the brokers, "" if nothing certain does.
func (c *connections) problem(now time.Time, cut string, in int) string {
	switch {
	case in == closed:
		return c.whyClosed()
	case cut != "":
		return cut
	case in == unreachable && c.doubt != "":
		return c.doubt
	case in == unreachable:
		return "no other Baton can connect to its address for brokers"
	}
	for _, id := range slices.Sorted(maps.Keys(c.brokers)) {
		if l := c.brokers[id]; l.failures > 0 && c.lives(l, now) {
			return fmt.Sprintf("it cannot connect to broker %d: %s", id, l.why)
		}
	}
	return ""
}

// compare counts the brokers that another Baton reaches and this one does not, and the other way round. The tests of this Baton must have
// failed again after the other one's answer, and after it has reached the broker: one that hangs for a moment does so for both, and one
// that has just opened its port accepts the next test. example is the first broker that only the other Baton reaches.
func (c *connections) compare(other int32, theirs []int32, answered time.Time) (gain, loss int, example int32) {
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(c.brokers))) {
		l := c.brokers[id]
		has := slices.Contains(theirs, id)
		fails := l.failures > 0 && l.began.Sub(l.failed) >= briefFailure
		reached := c.listed[batonReaches{other, id}]
		if l.sign == NoTicket {
			reached = reached.Add(repeatedError)
		}
		switch {
		case has && fails && l.began.After(answered) && l.began.After(reached):
			gain, example = gain+1, id
		case !has && l.failures == 0 && !l.began.IsZero():
			loss++
		}
	}
	return gain, loss, example
}
