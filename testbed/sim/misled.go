package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/testbed/judge"
)

// Faults that look as if a broker had ended, although it is alive: a firewall refuses the connections of one or all Batons, or they are closed
// and packets are lost. Meanwhile sessions expire, and processes pause. A Baton that is misled may need more time, but must not lose a record.

// misleading configures these faults. It has its own random numbers, so that the other faults of a seed do not depend on it.
type misleading struct {
	rng       *rand.Rand
	off       bool // only ZooKeeper sessions count
	witnesses int
	percent   int // how many brokers may be suspected
	distrust  time.Duration
	every     int // one of this many steps has such a fault, 0: none
	// vanishing decides about closed connections that are followed by silence.
	vanishing *rand.Rand
	silence   time.Duration
	proxied   int32 // the broker that is behind a proxy; 0: none
}

func newMisleading(seed uint64) misleading {
	rng := rand.New(rand.NewPCG(seed, 1))
	pick := func(of ...int) int { return of[rng.IntN(len(of))] }
	return misleading{rng: rng, off: rng.IntN(5) == 0, witnesses: pick(1, 2, 2), percent: pick(50, 50, 100), distrust: time.Duration(pick(1, 1000, 60_000)) * time.Millisecond,
		every: pick(0, 2, 4), vanishing: rand.New(rand.NewPCG(seed, 7)), silence: time.Duration(500+seed%2*1500) * time.Millisecond,
		proxied: int32(max(0, rand.New(rand.NewPCG(seed, 11)).IntN(9)-5))}
}

func (m *misleading) settings() string {
	if m.rng == nil {
		return "" // the defaults
	}
	if m.off {
		return "broker.loss.witnesses=0\ncontroller.loss.witness=session\n"
	}
	return fmt.Sprintf("broker.loss.witnesses=%d\nbroker.loss.max.suspects.percent=%d\nbroker.loss.distrust.ms=%d\nbroker.loss.silence.ms=%d\n",
		m.witnesses, m.percent, m.distrust.Milliseconds(), m.silence.Milliseconds())
}

// mislead may make a live broker refuse the connections of Batons for some time.
func (w *world) mislead(ctx context.Context) {
	r := w.misleading.rng
	if w.misleading.every == 0 || r.IntN(w.misleading.every) != 0 {
		return
	}
	m, d, also := w.brokers[r.IntN(len(w.brokers))], time.Duration(20+r.IntN(8000))*time.Millisecond, r.IntN(6)
	later := time.Duration(r.Int64N(int64(d)))
	var from []string
	for _, b := range w.batons {
		if b.node != nil {
			from = append(from, b.host())
		}
	}
	if len(from) > 1 && r.IntN(3) == 0 {
		from = from[:1]
	}
	w.trace.add("step: a firewall refuses connections of %v to %s for %v", from, m.host, d)
	for _, h := range from {
		w.separate(h, m.host, false)
	}
	w.wg.Go(func() {
		time.Sleep(d)
		for _, h := range from {
			w.net.Heal(h, m.host)
		}
	})
	target := r.IntN(1 << 20)
	w.wg.Go(func() {
		time.Sleep(later)
		if ctx.Err() != nil {
			return
		}
		switch also {
		case 0:
			w.expireBroker(m)
		case 1:
			w.session(expire, target)
		case 2:
			w.pause(m)
			time.Sleep(d)
			w.restart(ctx, m)
		case 3:
			w.crash(m, noLoss)
		}
	})
}

// vanish may close the connections of a broker to Batons, and lose all packets between them for some time. In half of the cases the broker has ended.
func (w *world) vanish() {
	r := w.misleading.vanishing
	if w.misleading.every == 0 || r.IntN(3*w.misleading.every) != 0 {
		return
	}
	m, d, ends, one := w.pick(r), time.Duration(500+r.IntN(8000))*time.Millisecond, r.IntN(2) == 0, r.IntN(4) == 0
	var from []string
	for _, b := range w.batons {
		if b.node != nil && (!one || len(from) == 0) {
			from = append(from, b.host())
		}
	}
	w.trace.add("step: %s closes its connections to %v, and is silent for %v", m.host, from, d)
	for _, h := range from {
		w.separate(h, m.host, true)
		w.net.End(m.host, h)
	}
	if ends {
		w.crash(m, noLoss)
	}
	w.wg.Go(func() {
		time.Sleep(d)
		for _, h := range from {
			w.net.Heal(h, m.host)
		}
	})
}

// crashProxy may end the proxy before a broker for some time. To the Batons, that looks exactly like the end of the broker.
func (w *world) crashProxy() {
	if w.misleading.proxied == 0 || w.misleading.vanishing.IntN(6) != 0 {
		return
	}
	host, d := brokerHost(int(w.misleading.proxied)), time.Duration(500+w.misleading.vanishing.IntN(8000))*time.Millisecond
	w.trace.add("step: the proxy before %s ends for %v", host, d)
	w.count(seenProxyCrash, 1)
	for _, b := range w.batons {
		w.cuts[[2]string{b.host(), host}] = true
		w.net.End(host, b.host())
		w.wg.Go(func() {
			time.Sleep(d)
			w.net.Heal(b.host(), host)
		})
	}
}

// checkNote judges the note of a Baton. Nothing proves the end of a broker behind a proxy.
func (w *world) checkNote(epoch int32, n api.Note) {
	if w.onNote != nil {
		w.onNote(epoch, n)
	}
	if n.Kind == api.NoteSuspected && n.Broker == w.misleading.proxied && n.Broker != 0 {
		w.violate(judge.A, "broker %d is suspected, although it is behind a proxy", n.Broker)
	}
	if n.Strategy == partition.Doubted {
		w.count(seenDoubt, 1)
	}
}

// The names of some counts.
const (
	seenSuspicion  = "suspicion"
	seenSilent     = "suspicion of a silent broker"
	seenFalseAlarm = "false suspicion"
	seenProxyCrash = "crash of a proxy"
	seenDoubt      = "removal of a doubtful follower"
	seenPrevented  = "suspicion that a guard has prevented"
)

// countSuspicions adds up the metrics of all Batons.
func (w *world) countSuspicions() {
	all, _ := w.counters()
	w.count(seenSuspicion, all["baton_broker_suspicions_total"])
	w.count(seenSilent, all["baton_broker_silence_suspicions_total"])
	w.count(seenFalseAlarm, all["baton_broker_false_alarms_total"])
	w.count(seenPrevented, all["baton_broker_suspicions_prevented_total"])
}

// counters adds up the counters of all Batons: by name, and by name and the value of the first label.
func (w *world) counters() (all map[string]int, labelled map[[2]string]int) {
	all, labelled = map[string]int{}, map[[2]string]int{}
	for _, r := range w.registries {
		families, err := r.Gather()
		if err != nil {
			w.violate(judge.C, "metrics: %v", err)
		}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				n := int(m.GetCounter().GetValue())
				all[f.GetName()] += n
				if labels := m.GetLabel(); len(labels) > 0 {
					labelled[[2]string{f.GetName(), labels[0].GetValue()}] += n
				}
			}
		}
	}
	return all, labelled
}
