package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/admin"
	"baton/kafka/wire"
	"baton/testbed/simzk"
	"baton/zkstore/jute"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fault is what happens to the active Baton at a crash point.
type Fault string

// The faults.
const (
	// KillBefore is kill -9 before the write or request is sent, KillAfter is kill -9 after it has arrived and before the response.
	KillBefore Fault = "kill-before"
	KillAfter  Fault = "kill-after"
	// LoseSession expires the Baton's ZooKeeper session.
	LoseSession Fault = "lose-session"
	// BeZombie: the write is applied, or the request is delayed in the network, and the Baton loses its connection to ZooKeeper until
	// long after its session has expired.
	BeZombie Fault = "zombie"
	// HandOver transfers the controller role to the other Baton during the step.
	HandOver Fault = "hand-over"
	// HandBack returns the role to a broker, which does no controller work, and then takes it over again.
	HandBack Fault = "hand-back"
)

// Faults returns all of them.
func Faults() []Fault {
	return []Fault{KillBefore, KillAfter, LoseSession, BeZombie, HandOver, HandBack}
}

// stepper counts the steps of the active Baton from start on, and injects a fault at one of them.
type stepper struct {
	w          *world
	atStep     int
	fault      Fault
	onlyWrites bool // requests to brokers are no steps

	mu       sync.Mutex
	session  int64
	baton    *baton // nil until start
	hosts    []string
	steps    []string
	injected bool
}

var errKilled = errors.New("the process was killed")

// zooKeeperActions are the server-side parts of the faults when the step is a write.
var zooKeeperActions = map[Fault]simzk.Action{KillBefore: simzk.CutBefore, KillAfter: simzk.CutAfter, LoseSession: simzk.Expire, BeZombie: simzk.DropReply}

// start starts to count the steps of the active Baton.
func (s *stepper) start() {
	role := s.w.history.Role()
	s.mu.Lock()
	s.session = role.Session
	s.baton = s.w.batons[slices.IndexFunc(s.w.batons, func(b *baton) bool { return b.id == role.Holder })]
	s.hosts = append(s.w.hosts(), client)
	b := s.baton
	s.mu.Unlock()
	s.w.faults = append(s.w.faults, s.w.zk.Inject(simzk.Fault{Session: role.Session, Do: zooKeeperActions[s.fault], Match: s.onWrite}))
	b.net.steps.Store(s)
}

// onWrite is called by ZooKeeper for each request of the session. It returns true if ZooKeeper must carry out the fault.
func (s *stepper) onWrite(r simzk.Request) bool {
	switch r.Op {
	case jute.OpCreate, jute.OpDelete, jute.OpSetData, jute.OpMulti:
	default:
		return false
	}
	if !s.count(fmt.Sprint(r.Op)) {
		return false
	}
	switch s.fault {
	case KillBefore, KillAfter:
		s.kill()
	case BeZombie:
		s.freeze(zooKeeper)
	case LoseSession:
		s.w.expired.Store(s.session, true)
	default:
		s.transferRole()
	}
	return zooKeeperActions[s.fault] != 0
}

// count counts a step. It returns true if the fault must be injected now.
func (s *stepper) count(what string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.steps = append(s.steps, what)
	if s.injected || len(s.steps) != s.atStep {
		return false
	}
	s.injected = true
	s.w.trace.add("FAULT: %s at step %d, %s", s.fault, s.atStep, what)
	return true
}

func (s *stepper) hasInjected() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.injected
}

// onRequest is called for each request to a broker. send sends the request.
func (s *stepper) onRequest(h wire.RequestHeader, to string, send func() error) error {
	if _, control := controlRequests[h.Key]; !control || s.onlyWrites || !s.count(fmt.Sprintf("%s to %s", kmsg.NameForKey(h.Key), to)) {
		return send()
	}
	switch s.fault {
	case KillBefore:
		s.kill()
		return errKilled
	case KillAfter:
		err := send()
		s.kill()
		return err
	case LoseSession:
		s.w.wg.Go(func() { s.w.expireSession(s.session) })
	case BeZombie:
		s.freeze(zooKeeper, to)
	default:
		s.transferRole()
	}
	return send()
}

// kill ends the process like killBaton. It may run on any goroutine, so it does not change the world's state; markKilled does that.
func (s *stepper) kill() {
	s.w.refused.Store(s.baton.id, true)
	for _, h := range s.hosts {
		if h != s.baton.net.host {
			s.w.net.End(s.baton.net.host, h)
		}
	}
	s.baton.cancel()
}

// markKilled marks a killed Baton as stopped, so that it can be started again.
func (s *stepper) markKilled() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.injected && (s.fault == KillBefore || s.fault == KillAfter) {
		s.baton.node = nil
		s.baton.running.Store(nil)
	}
}

// freeze blocks the Baton's connections to some hosts for six seconds. They are healed in reverse order.
func (s *stepper) freeze(hosts ...string) {
	host := s.baton.net.host
	for _, h := range hosts {
		s.w.net.Freeze(host, h)
	}
	s.w.wg.Go(func() {
		time.Sleep(6 * time.Second)
		for _, h := range slices.Backward(hosts) {
			s.w.net.Heal(host, h)
			time.Sleep(200 * time.Millisecond)
		}
	})
}

// transferRole transfers the controller role during the step.
func (s *stepper) transferRole() {
	n, w, who := s.baton.node, s.w, admin.Request{Who: "sim"}
	w.wg.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 4*time.Second)
		defer cancel()
		quiet := func(string) {}
		if s.fault == HandOver {
			w.trace.add("handover: %s", errText(n.Handover(ctx, admin.AnyMember, who, quiet)))
			return
		}
		_, err := n.Handback(ctx, who, quiet)
		w.trace.add("handback: %s", errText(err))
		take, cancelTake := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancelTake()
		w.trace.add("takeover: %s", errText(n.Takeover(take, who, quiet)))
	})
}
