package brokers

import (
	"maps"
	"time"

	"baton/internal/departed"
)

// dropDeparted limits the records and the metric series of brokers that have been offline for so long that their settings do not count.
func (r *Registry) dropDeparted(now time.Time) {
	r.mu.Lock()
	var ids []int32
	for id, b := range r.table.all {
		if !b.offline.IsZero() && now.Sub(b.offline) >= countsOffline {
			ids = append(ids, id)
		}
	}
	ids = departed.Excess(ids, func(id int32) int64 { return r.table.all[id].offline.UnixNano() })
	for _, id := range ids {
		delete(r.table.all, id)
	}
	maps.DeleteFunc(r.compared, func(_ string, broker int32) bool { return r.table.all[broker] == nil })
	r.mu.Unlock()
	for _, id := range ids {
		r.Versions(id, nil)
		r.Env.Metrics.DropBroker(id)
	}
}
