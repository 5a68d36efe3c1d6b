package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/verdict"
	"baton/controller/api"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// In these seeds, one broker stalls, or only seems to. No healthy broker counts as stalled, and the verdict's steps end each stall.

func TestStallSeeds(t *testing.T) {
	tier.Need(t, tier.First, tier.Race)
	family{runStall, 11, 6}.search(t)
}

// stalling is a cluster with one partition for each broker to lead.
type stalling struct {
	*combined
	x    *machine // the events concern it
	sick []int32  // the brokers that may count as stalled
}

// stalls returns the events that stall the broker x.
func (s *stalling) stalls() events {
	return events{
		{1, s.hang(simbroker.Stall{Disk: true})},
		{1, s.hang(simbroker.Stall{Handlers: true})},
		{1, func(context.Context, *rand.Rand) { s.isolate(client) }},
		{1, func(context.Context, *rand.Rand) { s.isolate() }},
		{1, func(context.Context, *rand.Rand) { s.isolate(s.batons[0].host()) }}, // it goes on to lead, as far as it knows
	}
}

// lookAlikes returns the events that are no stall of x.
func (s *stalling) lookAlikes() events {
	return events{{1, s.pauses}, {1, s.stallAllDisks}, {1, s.stallOtherDisks}, {1, s.overload},
		{1, func(context.Context, *rand.Rand) { s.separate(s.x.host, s.batons[0].host(), true) }},
		{1, func(context.Context, *rand.Rand) { s.separate(s.x.host, s.next(s.x).host, true) }},
	}
}

// runStall lets the seeds take turns among the events, so that few seeds have them all.
func runStall(cfg Config) Result {
	rng := rand.New(rand.NewPCG(cfg.Seed, 55))
	size, session := 3+rng.IntN(5), oneOf[time.Duration](rng, 6, 6, 9, 18)*time.Second
	w := &world{cfg: cfg, rng: rng, variety: &variety{releases: []string{oneOf(rng, "3.9.1", "3.9.1", "2.8.2", "2.4.1")}},
		mix: mix{brokers: size, batons: 1, minISR: 1 + min(rng.IntN(4), 1)}, machines: newMachines(size)}
	w.layout = layout{timing: calmBrokers, waits: judge.Limits{Short: minWait, Long: longWait}, clients: steadyWriters,
		created: map[partition.ID][]int32{}, equip: reportSession}
	w.timing.session, w.timing.lag = session, session+12*time.Second
	w.addRing(topicName, size)
	s := &stalling{combined: &combined{world: w}, x: oneOf(rng, w.machines...)}
	all := slices.Concat(s.stalls(), s.lookAlikes())
	turn := int(cfg.Seed % uint64(len(all)))
	isStall := turn < len(s.stalls())
	if isStall {
		s.sick = []int32{s.x.id}
	}
	w.imbalanceCheck = 10
	w.settings = fmt.Sprintf("leader.rebalance.settled.ms=0\nbroker.stall.replace.enable=%t\n",
		!isStall || rng.IntN(2) == 0)
	w.onNote = s.checkNote
	return w.play(func(ctx context.Context) error { return s.schedule(ctx, all[turn], isStall) })
}

func (s *stalling) schedule(ctx context.Context, e event, isStall bool) error {
	s.trace.add("step: the events concern %s; it stalls: %t, session: %v, settings: %q", s.x.host, isStall, s.timing.session, s.settings)
	if s.rng.IntN(2) == 0 {
		s.startWriters(ctx, 1)
	}
	time.Sleep(upTo(s.rng, 5*time.Second))
	if e.happen(ctx, s.rng); isStall {
		if err := s.obey(ctx); err != nil {
			return err
		}
	} else {
		time.Sleep(s.timing.session + time.Duration(8+s.rng.IntN(20))*time.Second)
		for _, m := range s.brokers {
			s.repair(m)
		}
	}
	if err := s.awaitWrites(); err != nil {
		return err
	}
	s.checkLeadersLogs()
	return s.await("the verdict names no stall", time.Minute, func() bool { return !s.namesStall(ctx) })
}

// next returns the first follower of the partition that a broker leads.
func (s *stalling) next(m *machine) *machine { return s.machine(m.id%int32(s.mix.brokers) + 1) }

func (s *stalling) setStall(m *machine, how simbroker.Stall) {
	s.trace.add("step: %s stalls: %+v: %s", m.host, how, errText(m.b.SetStall(how)))
}

func (s *stalling) hang(how simbroker.Stall) func(context.Context, *rand.Rand) {
	return func(context.Context, *rand.Rand) { s.setStall(s.x, how) }
}

// isolate drops the packets between x and all other brokers, and some more hosts.
func (s *stalling) isolate(hosts ...string) {
	s.trace.add("step: %s is cut off from the other brokers, and from %v", s.x.host, hosts)
	for m := s.next(s.x); m != s.x; m = s.next(m) {
		hosts = append(hosts, m.host)
	}
	for _, host := range hosts {
		s.separate(s.x.host, host, true)
	}
}

func (s *stalling) pauses(ctx context.Context, _ *rand.Rand) {
	for range 3 {
		s.pause(s.x)
		time.Sleep(s.timing.session / 4)
		s.restart(ctx, s.x)
		time.Sleep(2 * time.Second)
	}
}

// stallAllDisks is a failure of shared storage, from which x recovers last.
func (s *stalling) stallAllDisks(context.Context, *rand.Rand) {
	for _, m := range s.brokers {
		s.setStall(m, simbroker.Stall{Disk: true})
	}
	time.Sleep(s.timing.session + 4*time.Second)
	for m := s.next(s.x); m != s.x; m = s.next(m) {
		s.repair(m)
	}
	time.Sleep(s.timing.session / 3)
	s.repair(s.x)
}

// stallOtherDisks stalls both followers of x.
func (s *stalling) stallOtherDisks(context.Context, *rand.Rand) {
	for _, m := range []*machine{s.next(s.x), s.next(s.next(s.x))} {
		s.mu.Lock()
		s.sick = append(s.sick, m.id)
		s.mu.Unlock()
		s.setStall(m, simbroker.Stall{Disk: true})
	}
}

func (s *stalling) overload(context.Context, *rand.Rand) {
	for _, m := range s.brokers {
		s.setStall(m, simbroker.Stall{WriteTakes: time.Second})
	}
	s.setStall(s.x, simbroker.Stall{WriteTakes: s.timing.session / 2})
}

// repair ends all faults of a broker.
func (s *stalling) repair(m *machine) {
	s.endStall(m)
	for _, host := range append(s.hosts(), client) {
		s.net.Heal(m.host, host)
	}
}

func (s *stalling) checkNote(_ int32, n api.Note) {
	s.mu.Lock()
	sick := s.sick
	s.mu.Unlock()
	if n.Kind == api.NoteBroker && strings.Contains(n.Text, "is stalled") && !slices.Contains(sick, n.Broker) {
		s.violate(judge.C, "a healthy %s", n.Text)
	}
	removesHealthy := func(id int32) bool { return !n.To.ISR.Has(id) && !slices.Contains(sick, id) }
	if n.Strategy == partition.Stalled && (len(n.To.ISR) < min(s.mix.minISR, len(n.From.ISR)) || n.From.ISR.Any(removesHealthy)) {
		s.violate(judge.C, "%v changes from %v to %v because of a stall", n.Partition, n.From, n.To)
	}
}

func (s *stalling) verdict(ctx context.Context) verdict.Report {
	return s.batons[0].node.Problems(ctx, 0, "")
}

func (s *stalling) namesStall(ctx context.Context) bool {
	return slices.ContainsFunc(s.verdict(ctx).Causes, func(c verdict.Cause) bool { return c.Kind == "broker-stalled" })
}

func (s *stalling) await(what string, limit time.Duration, holds func() bool) error {
	for began := time.Now(); !holds(); time.Sleep(500 * time.Millisecond) {
		if err := s.broken(); err != nil {
			return err
		}
		failure := judge.C.Errorf("not within %v: %s: %+v", limit, what, s.history.Partitions())
		if err := s.overdue(time.Since(began), limit, failure); err != nil {
			return err
		}
	}
	return nil
}

// awaitWrites waits until each partition has acknowledged another record with acks=all.
func (s *stalling) awaitWrites() error {
	began := time.Now()
	return s.await("all partitions accept writes", 5*time.Minute, func() bool {
		return !slices.ContainsFunc(s.history.Partitions(), func(p zkhistory.Partition) bool { return s.records.lastWrite(p.ID).Before(began) })
	})
}

// obey lets an operator obey the verdict, first while the hardware cannot be repaired, and checks what the steps achieve.
func (s *stalling) obey(ctx context.Context) (err error) {
	if err := s.await("the verdict names the stall", s.timing.session+12*time.Second, func() bool { return s.namesStall(ctx) }); err != nil {
		return err
	}
	if time.Sleep(time.Duration(1+s.rng.IntN(20)) * time.Second); !s.namesStall(ctx) {
		return judge.C.Errorf("the verdict does not name the stall any more")
	}
	o := stallOperator{stalling: s, done: map[string]bool{}, reachesHost: s.rng.IntN(2) == 0}
	if o.turn(ctx) {
		if !o.reachesHost {
			err = s.await("the drained broker leaves the ISRs", 3*time.Second, func() bool { return s.isInNoISR() || s.leadsAlone() })
		}
		// A drained broker is repaired at once in half of the seeds, so that it wakes up as an outdated leader with waiting clients.
		if err == nil && (o.reachesHost || s.rng.IntN(2) == 0) && !s.leadsAlone() {
			err = s.awaitWrites()
		}
	}
	if o.canRepair = true; err != nil {
		return err
	}
	return s.await("the verdict has no possible step", 3*time.Minute, func() bool { return !o.turn(ctx) })
}

func (s *stalling) isInNoISR() bool {
	return !slices.ContainsFunc(s.history.Partitions(), func(p zkhistory.Partition) bool { return slices.Contains(p.State.ISR, s.x.id) })
}

// leadsAlone reports whether x has shrunk the ISR of its partition to itself, and Baton could not refuse that.
func (s *stalling) leadsAlone() bool {
	p, _ := s.history.Partition(partition.ID{Topic: topicName, Number: s.x.id - 1})
	return exemption.LoneLeader.If((s.varies().protocol() != "3.9" || s.mix.minISR == 1) && slices.Equal(p.State.ISR, []int32{s.x.id}))
}
