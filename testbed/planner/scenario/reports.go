package scenario

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/partition/loss"
	"baton/partition/unclean"
)

func init() {
	maps.Copy(commands, map[string]func(*World){
		// journal: from now on, the output also has what the log and the journal say about brokers and decisions
		"journal": func(w *World) { w.journal = true },
		// losses: the partitions that /baton/losses reports because of an outage, and from when on applications should send again
		"losses": printOutages,
		// backlog: what the status says that each broker still has to be sent
		"backlog": backlog,
		// snapshot: what a snapshot says about partitions without a leader
		"snapshot": snapshot,
		// silent BROKER [unconfirmed]: the broker has closed its connection and does not answer. With unconfirmed, no other Baton says so.
		"silent": func(w *World) {
			ev := api.BrokerRefused{Served: true, Silent: true, Evidence: "does not answer"}
			if w.args.has("unconfirmed") {
				ev.Guard, ev.GuardName = "no other Baton confirms it", api.GuardUnconfirmed
			}
			ev.Broker = w.ids()[0]
			ev.Epoch = w.chans[ev.Broker]
			w.Step(ev)
		},
		// lags BROKER t-0 epoch=N: the broker has an older leader epoch than N of a partition that it should lead
		"lags": func(w *World) {
			e, rest := epoch.Leader(w.num("epoch", 0)), w.args.rest()
			lagging := []api.FencedLeader{{ID: w.parseID(rest[1]), Epoch: e, Unknown: true}}
			w.Step(api.LeadersFenced{Broker: w.list(rest[0])[0], Partitions: lagging})
		},
	})
}

// printJournal prints the notes that step leaves out, and the reasons for decisions.
func (w *World) printJournal(p api.Plan) {
	for _, n := range p.Notes {
		if n.Kind == api.NoteElection || n.Kind == api.NoteISRChange || n.Kind == api.NoteBroker {
			w.printf("note %s: %s", n.Kind, n.Line())
		}
	}
	for _, d := range p.Decisions {
		var replicas []string
		for _, r := range d.Replicas {
			replicas = append(replicas, fmt.Sprintf("%d %v, %v", r.ID, r.Standing, r.Verdict))
		}
		w.printf("decide %v: %s, after %s (%s)\n    %s", d.ID, d.Strategy, d.Trigger.Event, d.Trigger.Detail, strings.Join(replicas, "; "))
		if d.Asked != nil {
			w.printf("    %s", strings.TrimSpace(d.Asked.Cause+" "+d.Asked.Who))
		}
		if d.Unclean != "" {
			w.printf("    unclean: %s", d.Unclean)
		}
		if d.Measured != nil {
			w.printf("    logs: %s", unclean.DescribeLogs(d.Measured))
		}
	}
}

func backlog(w *World) {
	st := w.M.Stats()
	for _, id := range slices.Sorted(maps.Keys(st.Brokers)) {
		b := st.Brokers[id]
		w.printf("broker %d: connected %v, %d partitions in %d requests", id, b.Connected, b.Untold, b.Requests)
	}
	for _, r := range st.Rejected {
		w.printf("broker %d rejects %v: %s", r.Broker, r.Partition, r.Error)
	}
	for _, d := range st.Deletions {
		w.printf("deletion of %s: %d of %d replicas are deleted", d.Topic, d.Deleted, d.Replicas)
	}
}

func snapshot(w *World) {
	topics, _ := w.M.SnapshotTopics(slices.Sorted(slices.Values(w.M.TopicNames())), 1000)
	for _, t := range topics {
		for _, l := range t.Lost {
			w.printf("%s-%d lost leader %d at %d ms", t.Name, l.Number, l.Leader, l.At)
		}
		for _, r := range t.Rescues {
			w.printf("%s-%d: comparing %v, waits until %d ms, measured at %d ms (%s): %q",
				t.Name, r.Number, r.Comparing, r.Until, r.At, unclean.DescribeLogs(r.Live), r.Why)
		}
	}
}

// noon is when each scenario begins.
var noon = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

// recordOutages does what a Baton does with the outages in a plan.
func (w *World) recordOutages(p api.Plan) {
	record := func(o *loss.Outage) {
		if o != nil {
			w.outages = w.outages.With(o.At(noon.Add(time.Duration(w.Now) * time.Millisecond)))
		}
	}
	for _, x := range p.Writes {
		record(x.Outage)
	}
	for _, n := range p.Notes {
		record(n.Outage)
	}
}

func printOutages(w *World) {
	for _, e := range w.outages.List {
		w.printf("%v: %s", e.ID(), e.Why)
	}
}
