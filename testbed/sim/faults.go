package sim

import (
	"context"
	"math/rand/v2"
	"time"

	"baton/admin"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// kind is the kind of a step.
type kind int

const (
	crashBroker kind = iota
	restartBroker
	bounceBroker
	pauseBroker
	stopBroker
	cutHosts
	freezeHosts
	healHosts
	killBaton
	stopBaton
	startBaton
	handOver
	expire
	cutSession
	zkFault
	freezeZooKeeper
	pauseBaton
	blind
	zombie
	powerOff
	blackout
	expireAll
	createTopic
	addPartitions
	deleteTopic
	reassign
	cancelReassignment
	electPreferred
	electUnclean
	kinds
)

var kindNames = [kinds]string{"crash", "restart", "bounce", "pause", "stop", "cut", "freeze", "heal", "kill-baton", "stop-baton", "start-baton",
	"handover", "expire", "cut-session", "zk-fault", "zk-freeze", "pause-baton",
	"blind", "zombie", "power-off", "blackout", "expire-all",
	"create", "add-partitions", "delete", "reassign", "cancel", "elect-preferred", "elect-unclean"}

// step lets one event of an ordinary seed happen.
func (w *world) step(ctx context.Context) {
	var all events
	for k, weight := range w.mix.weights {
		all = append(all, event{weight, func(ctx context.Context, _ *rand.Rand) { w.do(ctx, kind(k)) }})
	}
	all.draw(w.rng).happen(ctx, w.rng)
}

func (w *world) do(ctx context.Context, k kind) {
	// Always draw the same number of random numbers, so that the next steps do not depend on what was possible in this one.
	a, b, n := w.rng.IntN(1<<20), w.rng.IntN(1<<20), w.rng.IntN(1<<20)
	m := w.brokers[a%len(w.brokers)]
	p := w.batons[a%len(w.batons)]
	switch k {
	case crashBroker:
		w.crash(m, noLoss)
	case powerOff:
		w.crash(m, logEnds)
		if b%2 == 0 {
			w.expireBroker(m)
			w.restart(ctx, m)
		}
	case blackout:
		w.blackout(ctx, rand.New(rand.NewPCG(uint64(b), uint64(n))))
	case expireAll:
		w.expireAll()
	case restartBroker:
		w.restart(ctx, m)
	case bounceBroker:
		w.crash(m, noLoss)
		w.restart(ctx, m)
	case pauseBroker:
		w.pause(m)
	case stopBroker:
		w.stop(ctx, m)
	case cutHosts, freezeHosts:
		w.cut(k, a, b)
	case healHosts:
		w.healHosts()
	case killBaton:
		w.killBaton(p)
	case stopBaton:
		w.stopBaton(p)
	case startBaton:
		w.restartBaton(p)
	case handOver:
		w.handOver(ctx, p)
	case expire, cutSession:
		w.session(k, a)
	case zkFault:
		w.inject(a, b, n)
	case pauseBaton:
		w.pauseBaton(p, time.Duration(300+n%10_000)*time.Millisecond)
	case blind:
		w.blind(ctx, p, m, b, time.Duration(100+n%4000)*time.Millisecond)
	case zombie:
		w.zombie(p, m, w.brokers[b%len(w.brokers)], time.Duration(n%1000)*time.Millisecond)
	case freezeZooKeeper:
		d := time.Duration(1+n%6000) * time.Millisecond
		w.trace.add("step: ZooKeeper freezes for %v", d)
		w.yardstick.disturb(d)
		w.moves.excuse(d)
		w.zk.Freeze()
		w.wg.Go(func() { time.Sleep(d); w.zk.Thaw() })
	default:
		w.operate(ctx, k, a, b, n)
	}
}

// hosts returns the hosts of brokers, ZooKeeper and running Batons.
func (w *world) hosts() (out []string) {
	for _, m := range w.brokers {
		out = append(out, m.host)
	}
	for _, b := range w.batons {
		if b.node != nil {
			out = append(out, b.host())
		}
	}
	return append(out, zooKeeper)
}

func (w *world) cut(k kind, a, b int) {
	hosts := w.hosts()
	x, y := hosts[a%len(hosts)], hosts[b%len(hosts)]
	if x == y {
		return
	}
	w.trace.add("step: %s between %s and %s", kindNames[k], x, y)
	for _, p := range w.batons {
		if k == cutHosts && (p.host() == x || p.host() == y) {
			w.refused.Store(p.id, true)
		}
	}
	w.separate(x, y, k == freezeHosts)
}

func (w *world) healHosts() {
	if len(w.cuts) > 0 {
		w.trace.add("step: the network heals")
	}
	for p := range w.cuts {
		w.net.Heal(p[0], p[1])
		delete(w.cuts, p)
	}
}

// killBaton cuts all connections of a Baton. Its goroutines end later.
func (w *world) killBaton(b *baton) {
	if b.node == nil {
		return
	}
	w.trace.add("step: kill -9 of %s", b.host())
	w.refused.Store(b.id, true)
	for _, h := range append(w.hosts(), client) {
		if h != b.host() {
			w.net.End(b.host(), h)
		}
	}
	w.endBaton(b)
}

func (w *world) stopBaton(b *baton) {
	if b.node == nil {
		return
	}
	w.trace.add("step: SIGTERM of %s", b.host())
	if w.net.Apart(b.host(), zooKeeper) { // it closes its port, and cannot give up the role
		w.refused.Store(b.id, true)
	}
	b.stopped.Store(&stoppedProcess{b.host(), w.history.MemberSession(b.id)})
	w.endBaton(b)
}

func (w *world) endBaton(b *baton) {
	if role := w.history.Role(); role.Holder == b.id {
		b.endedSession.Store(role.Session)
	}
	b.cancel()
	b.node = nil
	b.running.Store(nil)
}

func (w *world) restartBaton(b *baton) {
	if b.node == nil {
		if err := w.startBaton(b); err != nil {
			w.trace.add("%s: %v", b.host(), err)
		}
		w.trace.add("step: %s starts", b.host())
	}
}

func (w *world) handOver(ctx context.Context, p *baton) {
	n := p.node
	if n == nil {
		return
	}
	w.trace.add("step: handover requested from %s", p.host())
	w.moves.excuse(0)
	w.wg.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		err := n.Handover(ctx, admin.AnyMember, admin.Request{Who: "sim"}, func(string) {})
		w.trace.add("handover: %v", errText(err))
	})
}

func (w *world) session(k kind, a int) {
	ids := w.zk.Sessions()
	if len(ids) == 0 {
		return
	}
	id := ids[a%len(ids)]
	w.trace.add("step: %s of session %x", kindNames[k], id)
	if k == expire {
		if role := w.history.Role(); id == role.Session || role.Session == 0 {
			w.yardstick.disturb(0) // the active Baton may have just claimed, or a standby is about to
		}
		w.expireSession(id)
	} else {
		w.moves.excuse(0)
		w.zk.Cut(id)
	}
}

// inject adds a fault to the next few ZooKeeper requests of one type.
func (w *world) inject(a, b, n int) {
	actions := []simzk.Action{simzk.DropReply, simzk.DelayReply, simzk.DelayRequest, simzk.CutBefore, simzk.CutAfter, simzk.LagBehind}
	ops := []jute.Op{0, jute.OpMulti, jute.OpMulti, jute.OpGetData, jute.OpGetChildren2, jute.OpSync, jute.OpPing}
	f := simzk.Fault{Op: ops[a%len(ops)], Do: actions[b%len(actions)], Times: 1 + n%3, Skip: n / 3 % 4, Delay: time.Duration(n%5000) * time.Millisecond}
	if ids := w.zk.Sessions(); len(ids) > 0 && n%2 == 0 {
		f.Session = ids[a%len(ids)]
	}
	f.Match = func(simzk.Request) bool { w.yardstick.disturb(f.Delay); w.moves.excuse(f.Delay); return true }
	w.trace.add("step: ZooKeeper: action %d on op %v of session %x, %d times after %d, delay %v", f.Do, f.Op, f.Session, f.Times, f.Skip, f.Delay)
	w.faults = append(w.faults, w.zk.Inject(f))
}

// pauseBaton is SIGSTOP, and later SIGCONT. The ZooKeeper session may have expired by then.
func (w *world) pauseBaton(b *baton, d time.Duration) {
	if b.node == nil {
		return
	}
	w.trace.add("step: SIGSTOP of %s for %v", b.host(), d)
	n, host := b.net, b.host()
	n.gate.Close()
	w.wg.Go(func() {
		time.Sleep(d)
		w.trace.add("%s resumes", host)
		n.gate.Open()
	})
}

// resumeBatons resumes all paused Batons.
func (w *world) resumeBatons() {
	for _, b := range w.batons {
		if b.net != nil {
			b.net.gate.Open()
		}
	}
}

// expireBroker expires the session of a broker's registration.
func (w *world) expireBroker(m *machine) {
	if r, ok := w.history.Brokers()[m.b.ID()]; ok {
		w.trace.add("step: expiry of the session of %s", m.host)
		w.expireSession(r.Session)
	}
}

// fail is kill -9 of a broker whose session expires at once.
func (w *world) fail(m *machine) {
	w.crash(m, noLoss)
	w.expireBroker(m)
}

// blind disconnects a Baton from ZooKeeper while a broker fails or registers again. After it has reconnected, the Baton must find this
// out by itself.
func (w *world) blind(ctx context.Context, b *baton, m *machine, how int, d time.Duration) {
	if b.node == nil {
		return
	}
	host := b.host()
	w.trace.add("step: %s is disconnected from ZooKeeper for %v", host, d)
	if how%2 == 0 {
		w.net.Cut(host, zooKeeper)
	} else {
		w.net.Freeze(host, zooKeeper)
	}
	w.wg.Go(func() { time.Sleep(d); w.net.Heal(host, zooKeeper) })
	switch how / 2 % 3 {
	case 0:
		w.expireBroker(m)
	case 1: // the broker restarts, and the Baton misses both changes
		w.fail(m)
		w.restart(ctx, m)
	case 2:
		w.fail(m)
	}
}

// lastFaultUnseen makes a broker register again while the active Baton is disconnected from ZooKeeper, but keeps its session. No later
// event would make the Baton read the registrations.
func (w *world) lastFaultUnseen(ctx context.Context) {
	m, d := w.brokers[w.rng.IntN(len(w.brokers))], time.Duration(2000+w.rng.IntN(1000))*time.Millisecond
	w.heal(ctx)
	time.Sleep(15 * time.Second)
	for _, b := range w.batons {
		if b.id == w.history.Role().Holder {
			w.blind(ctx, b, m, 0, d)
			time.Sleep(d)
		}
	}
}

// zombie is the classic zombie controller. While a Baton still has requests to send to a broker, it loses the connection to this
// broker, and to ZooKeeper until its session has expired. Then the broker becomes reachable again.
func (w *world) zombie(b *baton, failed, slow *machine, d time.Duration) {
	if b.node == nil || failed == slow {
		return
	}
	host := b.host()
	w.trace.add("step: %s loses its ZooKeeper session, but can still send to %s", host, slow.host)
	w.net.Freeze(host, slow.host)
	w.fail(failed)
	w.wg.Go(func() {
		time.Sleep(50*time.Millisecond + d)
		w.net.Freeze(host, zooKeeper)
		time.Sleep(4*time.Second + 3*d)
		w.net.Heal(host, slow.host)
		time.Sleep(d)
		w.net.Heal(host, zooKeeper)
	})
}

// heal ends all faults and starts all stopped processes.
func (w *world) heal(ctx context.Context) {
	w.trace.add("step: the faults end")
	for _, f := range w.faults {
		f.Remove()
	}
	w.zk.Thaw()
	w.healHosts()
	w.resumeBatons()
	for _, b := range w.batons {
		w.restartBaton(b)
	}
	for _, m := range w.brokers {
		w.restart(ctx, m)
	}
}
