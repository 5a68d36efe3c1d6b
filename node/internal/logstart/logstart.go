// Package logstart finds followers whose logs begin later than their leaders', although the topic's settings keep those records. It runs
// beside the term loop, so no election after a failure waits for it.
//
// A broker notices missing segments when it starts, and first applies retention half a minute later. So brokers that have just registered
// are asked often, like replicas with a known gap, and all others rarely.
package logstart

import (
	"context"
	"maps"
	"net"
	"slices"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/internal/sleep"
	"baton/kafka/leaderends"
	"baton/node/internal/brokers"
	"baton/partition"
)

const (
	// newFor is how long a registration counts as new.
	newFor = 2 * time.Minute
	// fullEvery is the least number of sample intervals between two rounds over all replicas.
	fullEvery = 12
	// share divides the sampler's partitions per second, once for the rounds over all replicas and once for the others.
	share = 16
	// slice is how many partitions are selected in one view, which blocks the term loop.
	slice = 5000
	// shortestPause is also how often the settings are read while sampling is disabled.
	shortestPause = time.Second
)

// Options are what Run needs of a term.
type Options struct {
	View     func(context.Context, func(planner.View)) error
	Settings func() leaderends.Settings
	Dial     func(ctx context.Context, addr string) (net.Conn, error)
	Found    func(api.GapsRead)
	Memory   *Memory // the same for Run and RunAwaited
}

type watch struct {
	Options
	newUntil map[epoch.Broker]time.Time // by current registration; nil before the first view
	noSearch map[epoch.Broker]time.Time // see searchPause
	// failedOnce has the leaders that get a second search before the pause. It is nil unless elections wait for the result.
	failedOnce map[epoch.Broker]bool
	withGaps   map[string]bool // the topics in which the last round has seen a gap
	peers      map[int32]*peer // of this round
}

func newWatch(o Options) *watch {
	return &watch{Options: o, noSearch: map[epoch.Broker]time.Time{}}
}

// Run compares logs until ctx or the term ends.
func Run(ctx context.Context, o Options) {
	w := newWatch(o)
	var nextFull, nextWatched time.Time
	w.seeBrokers(ctx)
	for w.readAllDefaults(ctx); sleep.For(ctx, max(o.Settings().Interval, shortestPause)); {
		set := o.Settings()
		if set.Interval <= 0 {
			continue
		}
		cost := func(replicas int) time.Duration {
			return share * time.Duration(replicas) * time.Second / time.Duration(set.PerSecond)
		}
		switch anyNew, now := w.seeBrokers(ctx), time.Now(); {
		case !now.Before(nextFull):
			nextFull = now.Add(max(fullEvery*set.Interval, cost(w.round(ctx, true, anyNew))))
		case (anyNew || len(w.withGaps) > 0) && !now.Before(nextWatched):
			nextWatched = now.Add(cost(w.round(ctx, false, anyNew)))
		}
	}
}

// seeBrokers reports whether a registration is new. Those from before the term are not.
func (w *watch) seeBrokers(ctx context.Context) (anyNew bool) {
	var registered []cluster.Broker
	if w.View(ctx, func(v planner.View) { registered = brokersOf(v) }) != nil {
		return false
	}
	w.Memory.see(registered)
	now, next := time.Now(), map[epoch.Broker]time.Time{}
	for _, b := range registered {
		until, known := w.newUntil[b.Epoch]
		if !known && w.newUntil != nil {
			until = now.Add(newFor)
		}
		next[b.Epoch], anyNew = until, anyNew || now.Before(until)
	}
	w.newUntil = next
	return anyNew
}

func brokersOf(v planner.View) (all []cluster.Broker) {
	for _, b := range v.Image.Brokers() {
		all = append(all, *b)
	}
	return all
}

// cursor is the progress of a round.
type cursor struct {
	full     bool
	newUntil map[epoch.Broker]time.Time
	topics   []string
	next     int // the index of the next partition in the first topic
	replicas []replica
	brokers  []cluster.Broker
	withGaps map[string]bool
	judged   map[topicID]bool // of each topic: whether all its followers have been judged so far
	watched  []int32          // the brokers with a new registration
}

// round compares all followers, or only the watched ones, and returns their number.
func (w *watch) round(ctx context.Context, full, anyNew bool) (compared int) {
	c := &cursor{full: full, newUntil: w.newUntil, topics: slices.Collect(maps.Keys(w.withGaps)), withGaps: map[string]bool{},
		judged: map[topicID]bool{}}
	begun := time.Now()
	if (full || anyNew) && w.View(ctx, func(v planner.View) { c.topics = v.Image.TopicNames() }) != nil {
		return 0
	}
	slices.Sort(c.topics)
	defer w.openPeers()()
	var changed []api.GapRead // after a claim or a restart it has all replicas, so it grows only once
	for len(c.topics) > 0 {
		if w.View(ctx, c.advance) != nil {
			return compared
		}
		w.addPeers(c.brokers)
		w.compare(ctx, c.replicas)
		changed = changed[:0]
		for i := range c.replicas {
			r := &c.replicas[i]
			if !r.isJudged() {
				c.judged[r.topic()] = false
			}
			if r.isNews() {
				changed = append(changed, r.GapRead)
			}
			if r.Is != r.Was {
				c.withGaps[r.ID.Topic] = true
			}
		}
		if compared += len(c.replicas); len(changed) > 0 {
			w.Found(api.GapsRead{Replicas: slices.Clone(changed)})
		}
	}
	if w.withGaps = c.withGaps; full {
		w.Memory.endRound(begun, c.judged)
		w.Memory.save(ctx)
	}
	return compared
}

// openPeers begins a round, and returns the function that closes its connections.
func (w *watch) openPeers() (closeAll func()) {
	w.peers = map[int32]*peer{}
	return func() {
		for _, p := range w.peers {
			p.close()
		}
	}
}

func (w *watch) addPeers(registered []cluster.Broker) {
	w.Memory.see(registered)
	for _, b := range registered {
		if w.peers[b.ID] == nil {
			addr := brokers.Address(b, w.Settings().Listener)
			w.peers[b.ID] = &peer{epoch: b.Epoch, failed: addr == "", dial: func(ctx context.Context) (net.Conn, error) { return w.Dial(ctx, addr) }}
		}
	}
}

// advance selects the replicas of the next partitions.
func (c *cursor) advance(v planner.View) {
	im := v.Image
	c.replicas, c.brokers, c.watched = c.replicas[:0], nil, nil
	for _, b := range im.Brokers() {
		if c.brokers = append(c.brokers, *b); time.Now().Before(c.newUntil[b.Epoch]) {
			c.watched = append(c.watched, b.ID)
		}
	}
	for n := 0; n < slice && len(c.topics) > 0; n++ {
		if t := im.Topic(c.topics[0]); t != nil && !t.Deleting && c.next < len(t.Partitions) {
			id, p := topicID{t.Name, t.Created}, &t.Partitions[c.next]
			offline := func(b int32) bool { return im.Broker(b) == nil }
			if c.next == 0 {
				c.judged[id] = true
			}
			if offline(p.State.Leader) || slices.ContainsFunc(p.Assignment.Replicas, offline) {
				c.judged[id] = false
			}
			c.choose(v, t, p)
			c.next++
		} else {
			c.topics, c.next = c.topics[1:], 0
		}
	}
}

// choose also selects followers outside of the ISR, so that a gap is known before they can be elected.
func (c *cursor) choose(v planner.View, t *cluster.Topic, p *cluster.Partition) {
	for _, g := range p.Gaps() {
		if c.withGaps[t.Name] = true; !slices.Contains(p.Assignment.Replicas, g.Broker) {
			c.replicas = append(c.replicas, replica{GapRead: newRead(t, p, g.Broker), done: true})
		}
	}
	leader := p.State.Leader
	if !p.Known || v.Image.Broker(leader) == nil {
		return
	}
	for _, id := range p.Assignment.Replicas {
		if v.Image.Broker(id) != nil && (p.Gaps().Has(id) || id != leader && (c.full || slices.Contains(c.watched, id))) {
			c.replicas = append(c.replicas, newReplica(v, t, p, id))
		}
	}
}

func newRead(t *cluster.Topic, p *cluster.Partition, b int32) api.GapRead {
	return api.GapRead{ID: partition.ID{Topic: t.Name, Number: p.Number}, Created: t.Created, Broker: b, Was: p.Gaps().Of(b)}
}

// newReplica begins the comparison of a replica on a registered broker.
func newReplica(v planner.View, t *cluster.Topic, p *cluster.Partition, b int32) replica {
	r := replica{GapRead: newRead(t, p, b), epoch: v.Image.Broker(b).Epoch, leader: p.State.Leader, unread: v.IsStartUnread(p, b)}
	r.Is, r.BrokerEpoch = r.Was, r.epoch
	return r
}
