package liveness

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"baton/config"
	"baton/node/internal/session"
	"baton/zkstore"
)

// Sign is what a connection, or an attempt to open one, has shown of a process. All observers report in these terms.
type Sign int

// The signs. Unchecked means that nobody has looked.
const (
	Unchecked   Sign = iota
	Answers          // the process has answered, or its host has accepted the connection
	Unclear          // the process refuses or closes connections, or is slow: it has ended, is starting or is busy
	Silent           // nothing has answered: the process or its host has ended or hangs, or this Baton is cut off
	Refused          // the host itself has refused the connection, so no process has the port
	Rejected         // the process runs, but rejects this Baton's login or certificate
	NoTicket         // this Baton could not try, because no KDC or token endpoint answers; a broker as the controller needs that, too
	NoToken          // this Baton has no OAuth token, and brokers probably have one: even its open connections are of no use
	NoZooKeeper      // the active Baton answers that it has lost ZooKeeper
	Closed           // the host has closed a heartbeat in order, which a firewall cannot do
	Reset            // a connection in use was reset, or closed instead of an answer, which a firewall can do, too
	NeverOpen        // no connection has worked since the broker registered
)

// subject is the kind of process that is judged.
type subject int

const (
	// lostBroker is a registered broker that refuses the active Baton's connections, or has closed one and is silent.
	lostBroker subject = iota
	// activeBaton is the controller, as a standby sees it.
	activeBaton
	// testedBroker is a registered broker for which the regular connection tests fail.
	testedBroker
	// sameID is another process that is registered with the id of this Baton.
	sameID
)

// evidence is everything that is known of a process. An observer fills in what it has seen, and judge says what is missing.
type evidence struct {
	of subject

	open     Sign // what the heartbeat connection shows
	new      Sign // what new connections show
	refusals int  // how many of them were refused in a row
	// silenceLasts is true if the process has been silent for broker.loss.silence.ms since it closed the heartbeat connection.
	silenceLasts bool
	proxied      bool // the socket at its address may not be its own; see refusal.MayBeProxy

	// quiet is how long the active Baton has owed a heartbeat, or has answered that it has lost ZooKeeper.
	quiet time.Duration
	// wary is true if its silence may have a harmless cause, such as a firewall between the Batons.
	wary bool
	// resumed is true if this Baton has only just got its own connection to ZooKeeper back.
	resumed bool

	// failing is how long the connection tests have failed.
	failing time.Duration
	// outlivedSession is true if the broker is still registered, although its session would have expired if it had ended then.
	outlivedSession bool
	// starting is true if the broker has not answered since it registered, and an election needs a comparison of logs.
	starting bool
	// gone is true if this process has the other one's port, and no process on this host has its pid.
	gone bool

	brokers   brokersSign
	batons    int // how many other Batons are running
	witnesses witnessesSign
	limits    limits
}

// brokersSign is whether other brokers accept connections of this Baton. If they do not, this Baton may be the one that is cut off.
type brokersSign struct {
	asked     bool
	none      bool   // no other broker is registered
	most      bool   // at least half of those that were tried have accepted a connection
	accepting string // the ids of those that have
}

// witnessesSign is what other Batons have answered through ZooKeeper.
type witnessesSign struct {
	asked   bool
	answers session.Answers
	err     error
	itself  bool // the Baton that is judged has answered
}

// saying returns the ids of the Batons that have given an answer, sorted as text.
func (w witnessesSign) saying(answer zkstore.ProbeResult) (ids []string) {
	for id, a := range w.answers {
		if a == answer {
			ids = append(ids, strconv.Itoa(int(id)))
		}
	}
	slices.Sort(ids)
	return ids
}

// limits are the settings that say how much evidence is enough.
type limits struct {
	witnesses int           // broker.loss.witnesses, which includes this Baton
	silence   time.Duration // broker.loss.silence.ms
}

func limitsOf(c *config.Config) limits { return limits{c.LossWitnesses, c.LossSilence} }

// othersNeeded returns how many more witnesses have to agree with this Baton. With broker.loss.witnesses=0, the planner suspects no broker,
// but the judgement is made as by default, so that the history says what Baton would have done.
func (e *evidence) othersNeeded() int {
	needed := cmp.Or(e.limits.witnesses, config.DefaultLossWitnesses) - 1
	if e.new == Silent { // to one Baton, a lost network looks the same
		return max(needed, 1)
	}
	return needed
}

// agreeing returns how many more witnesses agree that a broker has ended.
func (e *evidence) agreeing() int {
	refused := len(e.witnesses.saying(zkstore.Refused))
	switch {
	case e.new == Silent: // a Baton that only gets no answer does not agree, because the network may be cut
		return refused + len(e.witnesses.saying(zkstore.Vanished))
	case len(e.witnesses.answers) == refused:
		// The closed connection is a witness, too. But if a Baton gets no answer at all, something else may have closed it.
		return refused + 1
	}
	return refused
}
