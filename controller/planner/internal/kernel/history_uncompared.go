package kernel

import (
	"baton/controller/api"
	"baton/isr"
)

// Kafka's controller compares no logs, and records no election. So a broker that is offline at the next claim may have the only copy of
// records that a leader lacks. Its logs are compared before it truncates them (logs/passed_over.go), whichever Baton is active by then.

// loadUncompared finds these brokers. h may be nil. Until this term has written the history, the next claim finds them in the same way.
func (bh *History) loadUncompared(h *api.BrokerHistory) {
	bh.uncompared = isr.Set(bh.ctx.Image.OfflineHosts()).Filter(func(b int32) bool {
		return !bh.ctx.Image.IsBaton(b) && (h == nil || bh.replaced || isr.Set(h.Uncompared).Has(b))
	})
}

// IsUncompared reports whether another controller may have passed over any replica of a broker.
func (bh *History) IsUncompared(broker int32) bool { return bh.uncompared.Has(broker) }

// LogsCompared ends that. The write that follows the broker's registration stores it.
func (bh *History) LogsCompared(broker int32) {
	bh.uncompared = bh.uncompared.Filter(func(b int32) bool { return b != broker })
}
