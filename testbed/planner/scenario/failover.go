package scenario

import (
	"maps"
	"slices"

	"baton/controller/api"
	"baton/controller/planner"
)

// saved is what the active Baton has stored in ZooKeeper for the next one.
type saved struct {
	history   *api.BrokerHistory
	historyAt api.Millis
	removed   map[string]api.RemovedTopic
	forgotten []api.ForgottenBroker
}

// commit returns the result of a successful write, and keeps what the next Baton would read of it.
func (w *World) commit(x api.Write) api.Committed {
	switch b := x.Body.(type) {
	case api.SaveBrokerHistory:
		w.saved.history, w.saved.historyAt = &b.BrokerHistory, w.Now
	case api.SaveForgotten:
		w.saved.forgotten = slices.DeleteFunc(w.saved.forgotten, func(o api.ForgottenBroker) bool { return o.ID == b.ID })
		if !b.Done() {
			w.saved.forgotten = append(w.saved.forgotten, b.ForgottenBroker)
		}
	case api.SaveRemovedTopic:
		if w.saved.removed == nil {
			w.saved.removed = map[string]api.RemovedTopic{}
		}
		b.Zxid = 60 // after the states, whose default is 50
		w.saved.removed[b.Name] = b.RemovedTopic
		if len(b.Partitions) == 0 && b.SupersededBy.IsZero() {
			delete(w.saved.removed, b.Name)
		}
	}
	return api.Committed{Results: []api.Result{Applied(x)}}
}

func failover(w *World) {
	c := w.claimed()
	if c.History = w.saved.history; c.History != nil {
		c.History.Age = w.Now - w.saved.historyAt
	}
	for _, name := range slices.Sorted(maps.Keys(w.saved.removed)) {
		c.Removed = append(c.Removed, w.saved.removed[name])
	}
	c.Forgotten = slices.Clone(w.saved.forgotten)
	w.M, w.writes, w.reads, w.measures, w.lastRequest = planner.New(), nil, nil, nil, 0
	clear(w.chans)
	clear(w.inFlight)
	w.Step(c)
}
