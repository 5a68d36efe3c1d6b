package leaderends

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"baton/cluster"
	"baton/cluster/stall"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/internal/sleep"
	"baton/isr"
	"baton/partition"
)

// This file does the reading for stall.Awaited.

const (
	// doubtEvery is how often the active Baton looks for doubtful brokers.
	doubtEvery = 250 * time.Millisecond
	// doubtTimeout is how long a broker may take for one reading. One that hangs delays the others by that much.
	doubtTimeout = 2 * time.Second
	// quickReadings is how many readings of a doubt follow each other at once. Later ones keep the pace of the samples.
	quickReadings = 3
)

// doubt is what is known while some brokers are doubtful.
type doubt struct {
	// last is the last reading. It has ended at readAt, and was for these brokers.
	last     map[stall.Key]stall.Followed
	readAt   time.Time
	brokers  map[int32]epoch.Broker
	readings int // since a broker has last become doubtful
	readers  readers
}

// watchDoubts reports the doubtful brokers for which writes wait, until ctx ends.
func (s *Sampler) watchDoubts(ctx context.Context) {
	var d doubt
	defer d.readers.close()
	for sleep.For(ctx, doubtEvery) {
		set, doubtful := s.o.Settings(), s.o.Doubtful()
		if len(doubtful) == 0 || set.Interval == 0 {
			d.last, d.brokers = nil, nil
			d.readers.close()
			continue
		}
		wait := time.Until(d.due(doubtful, set.PerSecond))
		if wait >= doubtEvery || wait > 0 && !sleep.For(ctx, wait) {
			continue
		}
		awaited, still := s.readDoubt(ctx, &d, doubtful, set.Listener), s.o.Doubtful()
		maps.DeleteFunc(awaited, func(id int32, _ []partition.ID) bool {
			return d.brokers[id] != doubtful[id] || still[id] != doubtful[id]
		})
		if d.readAt, d.brokers, d.readings = time.Now(), doubtful, d.readings+1; len(awaited) > 0 {
			s.o.Awaited(api.FollowersAwaited{Waits: awaited, Doubtful: still})
		}
	}
}

// due returns the time of the next reading.
func (d *doubt) due(doubtful map[int32]epoch.Broker, perSecond int) time.Time {
	for id, registration := range doubtful {
		if d.brokers[id] != registration {
			d.readings = 0
		}
	}
	if d.readings < quickReadings {
		return d.readAt.Add(stall.WaitLimit)
	}
	return d.readAt.Add(max(stall.WaitLimit, time.Duration(len(d.last))*time.Second/time.Duration(max(perSecond, 1))))
}

// readDoubt takes the next reading, and returns where writes have waited for each broker since the last one.
func (s *Sampler) readDoubt(ctx context.Context, d *doubt, brokers map[int32]epoch.Broker, listener string) map[int32][]partition.ID {
	doubtful, followers, leaders := isr.Set(ordered.Keys(brokers)), batches{}, batches{}
	states := map[stall.Key]stall.Followed{}
	if s.o.View(ctx, func(v planner.View) {
		chooseFollowers(v.Image, doubtful, d.last, followers, listener)
		chooseLeaders(v.Image, doubtful, states, leaders, listener)
	}) != nil {
		return nil
	}
	ends, now := map[stall.Copy]int64{}, map[stall.Key]stall.Followed{}
	var mu sync.Mutex
	s.readAll(ctx, d, followers, false, func(b *batch, l leader, end, _ int64) {
		mu.Lock()
		defer mu.Unlock()
		ends[stall.Copy{Key: l.key(), Broker: b.broker}] = end
	})
	s.readAll(ctx, d, leaders, true, func(_ *batch, l leader, end, high int64) {
		f := states[l.key()]
		f.End, f.High = end, high
		mu.Lock()
		defer mu.Unlock()
		now[l.key()] = f
	})
	before := d.last
	d.last = now
	return stall.Awaited(doubtful, before, now, ends)
}

// chooseLeaders selects the partitions that doubtful brokers follow under other leaders.
func chooseLeaders(im *cluster.Image, doubtful isr.Set, states map[stall.Key]stall.Followed, out batches, listener string) {
	var hosted cluster.Slots
	for _, id := range doubtful {
		hosted.AddAll(im.HostedBy(id))
	}
	for slot := range hosted.All() {
		t, p := im.At(slot)
		if b := im.Broker(p.State.Leader); b != nil && p.Known && !doubtful.Has(b.ID) && p.State.ISR.Any(doubtful.Has) {
			l := leader{id: im.ID(slot), created: t.Created, broker: b.ID, epoch: int32(p.State.LeaderEpoch)}
			states[l.key()] = stall.Followed{Epoch: l.epoch, ISR: slices.Clone(p.State.ISR)}
			to := out.to(b, listener)
			to.logs = append(to.logs, l)
		}
	}
}

// chooseFollowers selects the other followers of some partitions that had uncommitted records at the last reading.
func chooseFollowers(im *cluster.Image, doubtful isr.Set, last map[stall.Key]stall.Followed, out batches, listener string) {
	chosen := map[int32]int{}
	for k, f := range last {
		if !f.MayWait() || chosen[k.Leader] == perRequest {
			continue
		}
		chosen[k.Leader]++
		for _, id := range f.ISR {
			if b := im.Broker(id); b != nil && id != k.Leader && !doubtful.Has(id) {
				to := out.to(b, listener)
				to.logs = append(to.logs, leader{id: k.ID, created: k.Created, broker: k.Leader, epoch: anyEpoch})
			}
		}
	}
}

// readAll asks the brokers of some batches for their log ends, and withHigh for their high watermarks. It returns when all have answered
// or failed. take is called from several goroutines.
func (s *Sampler) readAll(ctx context.Context, d *doubt, all batches, withHigh bool, take func(b *batch, l leader, end, high int64)) {
	ctx, cancel := context.WithTimeout(ctx, doubtTimeout)
	defer cancel()
	d.readers.readAll(all, func(p *peer, b *batch) {
		slices.SortFunc(b.logs, func(x, y leader) int { return partition.Compare(x.id, y.id) })
		for logs := range slices.Chunk(b.logs, perRequest) {
			if p.listOffsets(ctx, s.o.Dial, b.addr, logs, debugging, &p.ends) != nil {
				return
			}
			if !withHigh {
				eachOffset(p.ends, func(i int, end int64) { take(b, logs[i], end, 0) })
				continue
			}
			if p.listOffsets(ctx, s.o.Dial, b.addr, logs, asConsumer, &p.highs) != nil {
				return
			}
			ends := map[int]int64{}
			eachOffset(p.ends, func(i int, end int64) { ends[i] = end })
			eachOffset(p.highs, func(i int, high int64) {
				if end, known := ends[i]; known {
					take(b, logs[i], end, high)
				}
			})
		}
	})
}
