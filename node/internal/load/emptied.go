package load

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/admin/facts/logdirs"
	"baton/analysis/usage"
	"baton/cluster"
	"baton/cluster/news"
	"baton/epoch"
	"baton/internal/phrase"
	"baton/internal/units"
	"baton/node/internal/brokers"
)

// A broker that returns with an empty disk copies its logs again, and soon nothing shows what has happened. So it is asked at once.

// startWait is how long after its registration a broker is asked.
const startWait = time.Minute

// emptiedDisks has the brokers whose last registration has begun with an empty disk, and when.
type emptiedDisks struct {
	mu sync.Mutex
	at map[int32]time.Time
}

// Emptied returns when brokers have returned with an empty disk, unless they have registered again since.
func (m *Monitor) Emptied() map[int32]time.Time {
	m.emptied.mu.Lock()
	defer m.emptied.mu.Unlock()
	return maps.Clone(m.emptied.at)
}

// watchReturns asks each broker that registers again, until ctx ends.
func (m *Monitor) watchReturns(ctx context.Context) {
	var asking sync.WaitGroup
	defer asking.Wait()
	epochs, stops := map[int32]epoch.Broker{}, map[int32]context.CancelFunc{}
	for {
		changed, before := m.Brokers.Changed(), m.history.Load()
		for _, b := range m.Brokers.Registered() {
			last, known := epochs[b.ID]
			if epochs[b.ID] = b.Epoch; !known || last == b.Epoch || before == nil {
				continue
			}
			one, stop := context.WithTimeout(ctx, startWait)
			m.emptied.mu.Lock()
			if stops[b.ID] != nil {
				stops[b.ID]()
			}
			delete(m.emptied.at, b.ID)
			m.emptied.mu.Unlock()
			stops[b.ID] = stop
			asking.Go(func() {
				defer stop()
				m.askReturned(one, b, before)
			})
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func (m *Monitor) askReturned(ctx context.Context, b cluster.Broker, before *usage.History) {
	listener := m.Env.Config().InterBrokerListener
	dirs := before.Emptied(logdirs.AskAtStart(ctx, m.Dial(listener), b.ID, brokers.Address(b, listener)))
	m.emptied.mu.Lock()
	defer m.emptied.mu.Unlock()
	if len(dirs) == 0 || ctx.Err() != nil {
		return
	}
	m.emptied.at[b.ID] = time.Now()
	had := phrase.Each(dirs, func(d usage.EmptyDir) string {
		return fmt.Sprintf("%s had %s with %s", phrase.Printable(d.Path), phrase.Many(d.Logs, "log"), units.Size(d.Bytes))
	})
	text := fmt.Sprintf("broker %d has returned with an empty disk: %s", b.ID, phrase.Some(had, 3, len(had)))
	m.Env.Log.Warn("a broker has returned with an empty disk", zap.Int32("broker", b.ID), zap.String("text", text))
	m.Journal.Tell(news.EmptyDisk, text, news.About{Brokers: []int32{b.ID}, Epoch: int64(b.Epoch)})
}
