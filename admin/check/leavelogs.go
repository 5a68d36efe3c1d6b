package check

import (
	"context"
	"fmt"
	"slices"

	"baton/admin/facts/logdirs"
	"baton/internal/parallel"
	"baton/internal/phrase"
	"baton/kafka/probe"
	"baton/partition"
)

// A log gets its topic id from the controller, so one that no assignment names may never have got it. A broker fails on such a log when
// a KRaft controller first sends it all partitions. No request shows the id, so the check names all leftover logs.

// logsAtOnce limits the responses of DescribeLogDirs in memory.
const logsAtOnce = 8

// leftovers are the logs of a broker that no assignment names.
type leftovers struct {
	broker int32
	paths  []string
	err    string // why they are unknown
}

// findLeftovers asks the brokers that have answered before.
func (p Prober) findLeftovers(ctx context.Context, f *Facts) {
	dial := p.Dial
	if dial == nil {
		dial = probe.DialTCP
	}
	f.Leave.leftovers = make([]leftovers, len(f.Brokers))
	parallel.For(len(f.Brokers), logsAtOnce, func(i int) {
		b, out := &f.Brokers[i], &f.Leave.leftovers[i]
		if b.Err != "" || b.Configs == nil { // that is a failure already
			return
		}
		a := logdirs.Ask(ctx, dial, b.ID, b.Addr)
		if out.broker, out.err = b.ID, a.Err; a.Err == "" && len(a.Dirs) == 0 {
			out.err = "it has listed no log directory"
		}
		for _, dir := range a.Dirs {
			for _, log := range dir.Logs {
				if !log.Future && f.Leave.isLeftover(log.ID, b.ID) {
					out.paths = append(out.paths, phrase.Printable(fmt.Sprint(dir.Path, "/", log.ID)))
				}
			}
		}
		slices.Sort(out.paths)
	})
}

func (l *LeaveFacts) isLeftover(id partition.ID, broker int32) bool {
	return !slices.Contains(l.assigned[id], broker) && !slices.Contains(l.unreadable, id.Topic)
}

func (e *evaluation) leaveLogs() {
	const item = "leftover logs"
	for _, l := range e.Leave.leftovers {
		switch {
		case l.err != "":
			e.add(Warn, item, "allow this user Describe on the cluster, or compare the log directories with the assignments",
				"unknown on broker %d: %s", l.broker, phrase.Printable(l.err))
		case len(l.paths) > 0:
			e.add(Warn, item, "a log without the file partition.metadata has no topic id, and breaks the migration: stop the broker, and "+
				"move such logs out of log.dirs", "broker %d has %s that no assignment names: %s",
				l.broker, phrase.Many(len(l.paths), "log"), joinFirst(l.paths))
		}
	}
}
