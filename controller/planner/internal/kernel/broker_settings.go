package kernel

// Brokers read their settings when they start, so each new registration may have others. What depends on the cluster-wide settings waits
// until a registered broker has reported them. What cannot be undone also waits a short time for each further broker, because one that has
// it switched off is enough to forbid it.

import (
	"baton/controller/api"
	"baton/internal/waits"
)

// BrokerSettings knows whether the cluster-wide settings are those of the registered brokers.
type BrokerSettings struct {
	base
	unknown, incomplete bool
	// minISR is the last api.Answers.LowestMinISR, also of earlier Batons. It was raised at minISRRaised, and never if there is no record.
	minISR       int32
	minISRRaised api.Millis
}

// Unknown reports whether no registered broker has reported its settings.
func (bs *BrokerSettings) Unknown() bool { return bs.unknown }

// Incomplete reports whether the settings are unknown, or a broker that has just registered may still report others.
func (bs *BrokerSettings) Incomplete() bool { return bs.incomplete }

// Reset prepares for a claim.
func (bs *BrokerSettings) Reset(ctx *Context) {
	*bs = BrokerSettings{base: base{ctx: ctx}, minISRRaised: ctx.Now - LongAgo}
}

// load takes over what the previous active Baton has recorded at a time.
func (bs *BrokerSettings) load(h *api.BrokerHistory, at api.Millis) {
	if h.MinISR > 0 {
		bs.minISR, bs.minISRRaised = h.MinISR, at-h.MinISRFor
		bs.Replaced()
	}
}

// Replaced is called with new settings, before Update. A higher min.insync.replicas says nothing about the records from before it.
func (bs *BrokerSettings) Replaced() {
	a := bs.ctx.Settings.Answers
	if a == nil || a.LowestMinISR == 0 || a.LowestMinISR == bs.minISR {
		return
	}
	if bs.minISR > 0 && a.LowestMinISR > bs.minISR {
		bs.minISRRaised = bs.ctx.Now
	}
	if h := &bs.ctx.BrokerHistory; h.writtenBy != noTerm || bs.minISR > 0 {
		h.saveAt(bs.ctx.Now)
	}
	bs.minISR = a.LowestMinISR
}

func (bs *BrokerSettings) addTo(h *api.BrokerHistory) {
	if bs.minISR > 0 {
		h.MinISR, h.MinISRFor = bs.minISR, bs.ctx.Now-bs.minISRRaised
	}
}

// Update compares the answers with the registered brokers. It reports whether a wait has ended.
func (bs *BrokerSettings) Update() (ended bool) {
	a := bs.ctx.Settings.Answers
	if a == nil {
		return false
	}
	answered, awaited := false, false
	for _, b := range bs.ctx.Image.Brokers() {
		if e, ok := a.Epochs[b.ID]; ok && e == b.Epoch {
			answered = true
		} else if bs.ctx.Now < max(bs.ctx.RegisteredAt[b.ID], bs.ctx.ClaimedAt)+waits.BrokerSettingsMS {
			awaited = true
		}
	}
	ended = bs.incomplete && answered && !awaited
	bs.unknown, bs.incomplete = !answered, !answered || awaited
	return ended
}

// proven limits a default of min.insync.replicas, and the time since when it has applied, to what holds for every broker.
func (bs *BrokerSettings) proven(n int32, since api.Millis) (int32, api.Millis) {
	if a := bs.ctx.Settings.Answers; a != nil {
		return min(n, a.LowestMinISR), max(since, bs.minISRRaised)
	}
	return n, since
}
