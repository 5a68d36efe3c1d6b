// Package load asks each broker for the sizes of its logs, in rounds, for as long as the process runs and in every role. So a standby that
// takes over already has a history. Package usage does the arithmetic.
//
// admin/facts/logdirs has the requests to the brokers.
package load

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"baton/admin/facts/logdirs"
	"baton/admin/metrics"
	"baton/admin/timeline"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/cluster"
	"baton/internal/parallel"
	"baton/internal/sleep"
	"baton/node/internal/brokers"
	"baton/node/internal/process"
	"baton/node/internal/record"
)

const (
	// asksAtOnce limits the concurrent requests, and with them the responses in memory.
	asksAtOnce = 8
	// A round pauses during a large change, and looks this often whether it has ended. After longestPause it goes on, so that the load
	// never gets too old for a proposal.
	lookEvery    = time.Second
	longestPause = 2 * time.Minute
	// measureWait is how long Measure waits. It is enough for a round in which a broker does not respond.
	measureWait = refreshAfter + logdirs.Timeout + 3*time.Second
)

// Registry has the registered brokers.
type Registry interface {
	Registered() []cluster.Broker
	Changed() <-chan struct{}
}

// Options are what a Monitor needs.
type Options struct {
	Env     process.Env
	Brokers Registry
	// Dial returns the function that connects to a listener of the brokers, and logs in.
	Dial func(listener string) func(ctx context.Context, addr string) (net.Conn, error)
	// Busy reports whether the controller is making a large change.
	Busy func() bool
	// Listed returns the brokers to ask instead of the registered ones, or nil. It may be nil itself.
	Listed func(context.Context) []cluster.Broker
	// Day gets the traffic of each round.
	Day     *timeline.Day
	Journal record.Journal
}

// Monitor is safe for concurrent use.
type Monitor struct {
	Options
	history atomic.Pointer[usage.History] // nil before the first round, and while load.interval.ms is 0
	refresh chan struct{}                 // one slot: see Refresh
	// nextRound is closed at the end of the first round that has not begun yet.
	nextRound atomic.Pointer[chan struct{}]
	full      atomic.Pointer[fullDisks]
	emptied   emptiedDisks
	point     atomic.Pointer[timeline.Point] // of the last round; nil before the first
}

// New returns a monitor without a history. Run fills it.
func New(o Options) *Monitor {
	m := &Monitor{Options: o, refresh: make(chan struct{}, 1), emptied: emptiedDisks{at: map[int32]time.Time{}}}
	m.nextRound.Store(new(make(chan struct{})))
	m.full.Store(&fullDisks{changed: make(chan struct{})})
	return m
}

// Measure returns when the brokers have been asked again, or after measureWait. Concurrent callers share a round.
func (m *Monitor) Measure(ctx context.Context) {
	if m.Env.Config().LoadInterval == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, measureWait)
	defer cancel()
	ended := *m.nextRound.Load()
	m.Refresh()
	select {
	case <-ended:
	case <-ctx.Done():
	}
}

// Fill adds the load to a snapshot. Only a complete one shows which logs are leftovers.
func (m *Monitor) Fill(d *snapshot.Document, complete bool) {
	h := m.history.Load()
	h.FillBrokers(d, m.Env.Config().DiskCapacity)
	if complete {
		h.FillPartitions(d)
	} else {
		h.FillSizes(d)
	}
}

// Logged returns the topics of which brokers have logs, and whether that is known.
func (m *Monitor) Logged() (topics []string, measured bool) { return m.history.Load().Logged() }

// Run does the rounds until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { m.watchReturns(ctx) })
	var s schedule
	for ctx.Err() == nil {
		changed, interval := m.Brokers.Changed(), m.Env.Config().LoadInterval
		if interval == 0 {
			s = schedule{}
			m.publish(nil, nil)
		}
		s.see(time.Now(), m.Brokers.Registered())
		wait := s.wait(time.Now(), interval)
		if wait <= 0 {
			s.done(m.round(ctx))
			continue
		}
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
		case <-changed:
		case <-m.refresh:
			s.wanted = true
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// round asks all brokers. It returns when it ended, and the registrations at its start.
func (m *Monitor) round(ctx context.Context) (time.Time, []cluster.Broker) {
	latest := time.Now().Add(longestPause)
	pause := func() {
		for m.Busy() && time.Now().Before(latest) && sleep.For(ctx, lookEvery) {
		}
	}
	pause()
	defer close(*m.nextRound.Swap(new(make(chan struct{}))))
	registered, listener := m.Brokers.Registered(), m.Env.Config().InterBrokerListener
	asked := registered
	if m.Listed != nil {
		if listed := m.Listed(ctx); listed != nil {
			asked = listed
		}
	}
	answers := make([]usage.Answer, len(asked))
	parallel.For(len(asked), asksAtOnce, func(i int) {
		pause()
		answers[i] = logdirs.Ask(ctx, m.Dial(listener), asked[i].ID, brokers.Address(asked[i], listener))
	})
	taken := time.Now()
	pause() // the arithmetic takes a tenth of a second for 100,000 partitions
	if ctx.Err() == nil {
		before := m.history.Load()
		next := before.Next(taken, answers)
		m.logChanges(before, next, asked)
		m.publish(next, asked)
	}
	return taken, registered
}

// logChanges logs when a broker no longer reports its sizes, and when it does so again.
func (m *Monitor) logChanges(before, now *usage.History, registered []cluster.Broker) {
	for _, b := range registered {
		_, was, _ := before.Broker(b.ID)
		switch _, is, _ := now.Broker(b.ID); {
		case is != "" && was == "":
			m.Env.Log.Info("cannot measure the load of a broker", zap.Int32("broker", b.ID), zap.String("reason", is))
		case is == "" && was != "":
			m.Env.Log.Info("the load of a broker is measured again", zap.Int32("broker", b.ID))
		}
	}
}

// publish replaces the history, and the metrics of the brokers that were asked.
func (m *Monitor) publish(h *usage.History, asked []cluster.Broker) {
	m.history.Store(h)
	var all []metrics.BrokerLoad
	var levels []timeline.DiskLevel
	full := map[int32]bool{}
	traffic, hasTraffic := h.LastTraffic()
	for _, b := range asked {
		dirs, _, bytesIn := h.Broker(b.ID)
		if !hasTraffic {
			bytesIn = snapshot.UnknownSize
		}
		row := metrics.BrokerLoad{ID: b.ID, Measured: len(dirs) > 0, BytesIn: bytesIn}
		for _, dir := range dirs {
			row.LogBytes += dir.LogBytes
		}
		for _, d := range usage.Disks(&snapshot.Broker{LogDirs: dirs, CapacityBytes: m.Env.Config().DiskCapacity(b.ID)}) {
			if row.Measured {
				full[b.ID] = full[b.ID] || d.NearlyFull
			}
			if d.Error == "" {
				levels = append(levels, timeline.DiskLevel{Broker: b.ID, UsedBytes: d.UsedBytes, TotalBytes: d.TotalBytes})
				row.Disks = append(row.Disks,
					metrics.Disk{Path: d.Paths[0], Used: d.UsedBytes, Total: d.TotalBytes, FullIn: d.FullInSeconds})
			}
		}
		all = append(all, row)
	}
	m.Env.Metrics.SetLoad(all)
	m.publishFullDisks(full)
	if hasTraffic {
		m.Day.Add(time.Now(), timeline.Traffic(traffic.From, traffic.Until, traffic.BytesIn)...)
	}
	m.point.Store(new(timeline.Load(time.Now(), timeline.Unknown, levels)))
}

// Point returns the disks of the last round for the timeline, unless no broker has answered or the next round is overdue.
func (m *Monitor) Point(now time.Time) (_ timeline.Point, ok bool) {
	p := m.point.Load()
	if p == nil || len(p.Disks) == 0 || now.Sub(p.At) > m.Env.Config().LoadInterval+measureWait {
		return timeline.Point{}, false
	}
	return timeline.Load(now, timeline.Unknown, p.Disks), true
}
