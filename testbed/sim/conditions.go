package sim

import (
	"slices"
	"time"

	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simbroker"
)

// Brokers, the network and ZooKeeper write world.conditions through the functions in this file. No event does.

func when(holds bool, c judge.Condition) judge.Condition {
	if holds {
		return c
	}
	return 0
}

func (w *world) noteProcess(broker int32, c simbroker.Condition) {
	w.conditions.Set(broker, judge.Down|judge.Paused|judge.Loading|judge.OpensLogs|judge.Stalled,
		when(!c.Runs, judge.Ended)|when(c.Runs && !c.Joined, judge.Starting)|when(c.Stopping, judge.Stopping)|when(c.Paused, judge.Paused)|
			when(c.Joined && !c.Accepts, judge.Loading)|when(c.OpensLogs, judge.OpensLogs)|when(c.Stalled, judge.Stalled))
}

func (w *world) noteZnode(e zkhistory.Event) {
	switch e.Kind {
	case zkhistory.Registered, zkhistory.Unregistered:
		w.conditions.Set(e.Broker, judge.Unregistered, when(e.Kind == zkhistory.Unregistered, judge.Unregistered))
	case zkhistory.Claimed, zkhistory.Released:
		w.linksMu.Lock()
		host, isBaton := w.batonHosts.Load(e.Broker)
		if w.activeHost = ""; isBaton && e.Kind == zkhistory.Claimed {
			w.activeHost, w.claimed = host.(string), time.Now()
		}
		w.linksMu.Unlock()
	}
	w.noteLinks()
}

func (w *world) noteLinks() {
	w.linksMu.Lock()
	defer w.linksMu.Unlock()
	for _, m := range w.machines {
		isolated := w.net.Apart(m.host, zooKeeper) || slices.ContainsFunc(w.machines, func(other *machine) bool {
			return w.net.Apart(m.host, other.host) && !w.conditions.Is(other.id, judge.Unregistered)
		})
		cutOff := w.activeHost != "" && !w.net.Reaches(w.activeHost, m.host)
		w.conditions.Set(m.id, judge.CutOff|judge.Isolated, when(cutOff, judge.CutOff)|when(isolated, judge.Isolated))
	}
}

func (w *world) lastClaim() time.Time {
	w.linksMu.Lock()
	defer w.linksMu.Unlock()
	return w.claimed
}

// isPaused reports whether a question to a broker would block.
func (w *world) isPaused(broker int32) bool { return w.conditions.Is(broker, judge.Paused) }

func (w *world) isStalled(m *machine) bool { return w.conditions.Is(m.id, judge.Stalled) }
func (w *world) works(m *machine) bool     { return w.conditions.Works(m.id, time.Now()) }
