package disks

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
)

// TestOutageOfEverything: one of five brokers has been offline for more than a minute. Then all processes end, and all return except for this broker. No
// partition waits for it: that would take ten minutes. The table says how long the partitions did not accept writes after the brokers had been started.
func TestOutageOfEverything(t *testing.T) {
	play(t, kafka.Options{Brokers: 5}, nil, func(w *world) {
		const dead = 5
		topics := map[string][]int32{"all-1": {1, 2, 3}, "all-2": {2, 3, 4}, "all-3": {3, 4, 1}, "all-4": {4, 1, 2}, "dead-1": {dead, 1, 2}, "dead-2": {3, dead, 4}, "dead-3": {4, 2, dead}}
		for name, replicas := range topics {
			w.topic(name, 1, replicas...)
		}
		names := slices.Sorted(maps.Keys(topics))
		w.write(20, names...)
		w.kill(dead)
		w.await("an ISR without the dead broker", names, func(s kafka.PartitionState) bool { return s.Leader != dead && !slices.Contains(s.ISR, dead) })
		if w.baton != nil { // Baton records since when brokers are offline
			w.must(kafka.Eventually(w.ctx, "a record of the dead broker", func(context.Context) (bool, error) {
				data, _, err := w.cluster.Conn.Get(w.cluster.Chroot() + "/baton/brokers")
				return err == nil && strings.Contains(string(data), fmt.Sprintf(`"offline":[{"id":%d`, dead)), nil
			}))
		}
		w.write(20, names...)
		if w.baton != nil {
			w.must(w.baton.Kill())
		}
		w.kill(1, 2, 3, 4)
		w.damaged(names...)
		begun := time.Now()
		if w.baton != nil {
			w.must(w.baton.Start())
		}
		for id := 1; id < dead; id++ {
			w.must(w.cluster.Broker(id).Start())
		}
		ctx, cancel := context.WithTimeout(w.ctx, 5*time.Minute) // half of what a wait for the dead broker takes
		defer cancel()
		var wg sync.WaitGroup
		var mu sync.Mutex
		after := map[string]time.Duration{}
		registered := make([]time.Duration, dead+1)
		for id := 1; id < dead; id++ {
			wg.Go(func() {
				if err := w.cluster.Broker(id).WaitRegistered(ctx); err != nil {
					w.Errorf("broker %d: %v", id, err)
				}
				registered[id] = time.Since(begun)
			})
		}
		for _, name := range names {
			wg.Go(func() {
				written, err := w.writeOne(ctx, name)
				mu.Lock()
				defer mu.Unlock()
				if after[name] = time.Since(begun); err != nil {
					w.Errorf("%s: no write within %v: %v", name, after[name], err)
				}
				w.written[name] = append(w.written[name], written)
			})
		}
		wg.Wait()
		for _, name := range names {
			var returned []time.Duration
			for _, b := range topics[name] {
				if b != dead {
					returned = append(returned, registered[b])
				}
			}
			w.row("one of five brokers never returns", name, w.written[name][0].Count(), fmt.Sprintf("in-sync replicas registered after %.1f to %.1f s, first write after %.1f s",
				slices.Min(returned).Seconds(), slices.Max(returned).Seconds(), after[name].Seconds()))
		}
		w.must(w.cluster.Broker(dead).Start())
		w.verify("one of five brokers returns last", names...)
	})
}

// writeOne has one record acknowledged.
func (w *world) writeOne(ctx context.Context, topic string) (load.Written, error) {
	quick := kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond })
	p, err := load.Start(load.Options{Seeds: w.cluster.Seeds(), Targets: load.Partitions(topic, 1), Rate: 20, Client: []kgo.Opt{quick}})
	if err != nil {
		return load.Written{}, err
	}
	failed := p.WaitMore(ctx, 1)
	written, err := p.Stop(ctx)
	return written, cmp.Or(failed, err)
}
