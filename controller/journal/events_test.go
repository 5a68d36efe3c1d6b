package journal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/controller/api"
	"baton/controller/journal/entry"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
	"baton/testbed/kit/benchsize"
)

// filled is a directory with journals that were written at given times, without a running Journal.
type filled struct {
	t testing.TB
	j *Journal
	w *appender
	n uint64
}

func fill(t testing.TB, maxBytes int64) *filled {
	log, m := quiet()
	return &filled{t: t, j: New(Options{Dir: t.TempDir(), Baton: 7, MaxBytes: maxBytes, Log: log, Metrics: m})}
}

func (f *filled) open(o Origin) {
	f.t.Helper()
	f.close()
	var err error
	if f.w, err = f.j.d.open(o); err != nil {
		f.t.Fatal(err)
	}
	f.n = 0
}

func (f *filled) close() {
	f.t.Helper()
	if f.w != nil {
		if err := f.w.close(); err != nil {
			f.t.Fatal(err)
		}
	}
}

// add writes entries, and sets the time of the file to theirs.
func (f *filled) add(at time.Time, es ...entry.Entry) {
	f.t.Helper()
	for i := range es {
		f.n++
		es[i].Seq, es[i].At = f.n, at
		if err := f.w.write(appendFrame(nil, es[i].Append), f.n, f.n); err != nil {
			f.t.Fatal(err)
		}
	}
	if err := os.Chtimes(f.w.f.Name(), at, at); err != nil {
		f.t.Fatal(err)
	}
}

func TestEventsOfSeveralFiles(t *testing.T) {
	f := fill(t, 2<<20)
	start := time.Unix(1_700_000_000, 0)
	f.open(Origin{8, 1}) // another Baton, which wrote its last entry in the middle
	f.add(start.Add(1000*time.Minute-time.Second), entry.Entry{Kind: entry.Role, Text: "copied"})
	f.open(Origin{7, 2})
	for i := range 2000 {
		f.add(start.Add(time.Duration(i)*time.Minute), entry.Entry{Kind: entry.Command, Text: fmt.Sprint("command ", i), Who: "x"},
			entry.Entry{Kind: entry.Sent, Partitions: map[string]string{"t": string(make([]byte, 50))}})
	}
	f.close()
	if files, err := f.j.d.newestFirst(); err != nil || len(files) < 4 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	for _, limit := range []int{1, 30, 990, 1000} {
		l, err := f.j.Events(t.Context(), entry.Filter{Limit: limit})
		if err != nil || len(l.Events) != limit || len(l.Missing) > 0 {
			t.Fatalf("limit %d: %d events, missing %q, %v", limit, len(l.Events), l.Missing, err)
		}
		next := 1999
		for _, e := range l.Events {
			if want := fmt.Sprintf("command %d by x: done", next); e.Text == "copied" && next == 999 {
				continue
			} else if e.Text != want {
				t.Fatalf("limit %d: %q, want %q", limit, e.Text, want)
			}
			next--
		}
		if limit == 1000 && next != 999 {
			t.Errorf("the other Baton's entry is missing: next is %d", next)
		}
	}
	l, err := f.j.Events(t.Context(), entry.Filter{Since: start.Add(1997 * time.Minute)})
	if err != nil || len(l.Events) != 3 {
		t.Errorf("%+v, %v", l.Events, err)
	}
	l, err = f.j.Events(t.Context(), entry.Filter{Limit: 2, Important: true})
	if err != nil || len(l.Events) != 2 || l.Events[1].Text != "copied" {
		t.Errorf("the change of the controller is cut off: %+v, %v", l.Events, err)
	}
	if _, err := (*Journal)(nil).Events(t.Context(), entry.Filter{}); !errors.Is(err, ErrOff) {
		t.Error(err)
	}
}

// One partition has lost records before the time of --since, and the others have got their leaders after it.
func TestSinceDoesNotCutAnOutage(t *testing.T) {
	f, start := fill(t, 2<<20), time.Unix(1_700_000_000, 0)
	decide := func(after time.Duration, number, from, to int32, strategy partition.Strategy) {
		d := &api.Decision{ID: partition.ID{Topic: "t", Number: number}, Strategy: strategy,
			Trigger: &api.Trigger{Event: "BrokersChanged", Detail: "broker 2 is offline"}}
		d.From.Leader, d.From.ISR, d.To.Leader = from, isr.Set{2}, to
		if to == 2 {
			d.Trigger.Detail, d.Measured = "broker 2 registered", []unclean.Candidate{{ID: 2, Log: &election.Log{End: 100}}}
		}
		f.add(start.Add(after), entry.OfDecisions(1, []*api.Decision{d})...)
	}
	f.open(Origin{7, 1})
	decide(0, 0, 2, isr.NoLeader, partition.OfflineElection)
	decide(0, 1, 2, isr.NoLeader, partition.OfflineElection)
	decide(0, 2, 2, isr.NoLeader, partition.OfflineElection)
	decide(10*time.Second, 0, isr.NoLeader, 1, partition.Unclean)
	decide(90*time.Second, 1, isr.NoLeader, 2, partition.OfflineElection)
	decide(2*time.Minute, 2, isr.NoLeader, 2, partition.OfflineElection)
	f.close()
	const want = "broker 2 failed at 22:13:20Z: 3 partitions of t had no leader. That ended at 22:15:20Z, after 2 minutes. " +
		"Records may have been lost in 1 partition"
	for _, topic := range []string{"", "t"} {
		l, err := f.j.Events(t.Context(), entry.Filter{Topic: topic, Since: start.Add(time.Minute)})
		outages := slices.DeleteFunc(l.Events, func(e entry.Event) bool { return e.Kind != entry.EventOutage })
		if err != nil || len(outages) != 1 || outages[0].Text != want {
			t.Errorf("topic %q: %+v, %v", topic, outages, err)
		}
	}
}

// BenchmarkFullJournal reads journals of the greatest size, after half of 100,000 partitions have had a problem again and again.
func BenchmarkFullJournal(b *testing.B) {
	f := fill(b, 128<<20)
	at := time.Unix(1_700_000_000, 0)
	random := rand.New(rand.NewPCG(1, 2))
	for _, o := range []Origin{{8, 1}, {7, 2}} { // own entries and copies
		f.open(o)
		write := uint64(0)
		for round := 0; round < benchsize.Of(400); round++ {
			at = at.Add(time.Hour)
			broker := int32(round % 6)
			detail := fmt.Sprintf("broker %d is offline", broker)
			trigger := &api.Trigger{Event: "BrokersChanged", Detail: detail}
			var ds []*api.Decision
			var ls []api.DecisionResult
			states := api.TopicStates{Name: "orders"}
			for n := range int32(benchsize.Of(50_000)) {
				write++
				d := &api.Decision{Seq: write, ID: partition.ID{Topic: "orders", Number: 2 * n}, Trigger: trigger, Strategy: partition.OfflineElection,
					Replicas: []partition.Considered{{ID: broker, InISR: true}, {ID: random.Int32N(6), InISR: true}, {ID: random.Int32N(6), InISR: true}}}
				d.From.Leader, d.From.ISR, d.From.PartitionEpoch = broker, isr.Set{broker, random.Int32N(6)}, epoch.Partition(random.Int32N(20))
				d.To.Leader, d.To.ISR = random.Int32N(6), isr.Set{random.Int32N(6)}
				ds, ls = append(ds, d), append(ls, api.DecisionResult{Seq: write, ID: d.ID, Took: api.Millis(random.Int32N(100))})
				states.Partitions = append(states.Partitions, &api.PartitionState{Number: d.ID.Number, Assignment: &partition.Assignment{}})
			}
			f.add(at, entry.OfDecisions(1, ds)...)
			f.add(at, entry.OfOutcomes(1, ls)...)
			for id := range int32(5) {
				f.add(at, entry.OfRequest(1, api.Request{Broker: id, Seq: write + uint64(id), Topics: []api.TopicStates{states}}), entry.Entry{Kind: entry.Answered, Epoch: 1, Broker: id, ID: write + uint64(id)})
			}
			for n := range 2000 {
				id := fmt.Sprintf("orders-%d", 2*n)
				f.add(at, entry.Entry{Kind: entry.Noted, Epoch: 1, Notes: []entry.Note{{Kind: "refused", Partition: id, Text: id + ": rejected ISR [3 4 2] from broker 3 (leader epoch 1, version 1): INELIGIBLE_REPLICA: The new ISR contains at least one ineligible replica."}}})
			}
			if own, copies, _ := f.j.d.sizes(); o.Baton == 7 && own > 56<<20 || o.Baton == 8 && copies > 56<<20 {
				break
			}
		}
	}
	f.close()
	b.Run("events", func(b *testing.B) {
		for b.Loop() {
			if l, err := f.j.Events(b.Context(), entry.Filter{Limit: 50}); err != nil || len(l.Events) == 0 {
				b.Fatal(l, err)
			}
		}
	})
	one := entry.Of(partition.ID{Topic: "orders", Number: 4242})
	for name, filter := range map[string]entry.Filter{"history": {Limit: 50}, "topic": {Topic: "orders", Limit: 50}, "why": one} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if a, err := f.j.Select(b.Context(), filter); err != nil || len(a.Entries) == 0 {
					b.Fatal(len(a.Entries), err)
				}
			}
		})
	}
}

func TestLongAnswersAreCutByRows(t *testing.T) {
	readInParts(t, 150, 500)
	readInParts(t, 31_000, 1)
}

func readInParts(t *testing.T, entries, each int) {
	t.Helper()
	f := fill(t, 1<<30)
	start := time.Unix(1_700_000_000, 0)
	f.open(Origin{7, 1})
	for i := range entries {
		e := entry.Entry{Kind: entry.Decided, Considered: make([][]entry.Replica, 1), Decisions: make([]entry.Decision, each)}
		for n := range e.Decisions {
			e.Decisions[n].Partition = fmt.Sprint("t-", n)
		}
		f.add(start.Add(time.Duration(i)*time.Second), e)
	}
	f.close()
	seen := map[uint64]bool{}
	for filter, more := (entry.Filter{}), true; more; {
		a, err := f.j.Select(t.Context(), filter)
		if err != nil || len(a.Entries) == 0 || len(a.Entries)*each > entry.MaxRows {
			t.Fatalf("%d entries, %v", len(a.Entries), err)
		}
		for _, e := range a.Entries {
			seen[e.Seq] = true
		}
		if more, filter.Until = !a.CutAt.IsZero(), a.CutAt; more != (len(a.Missing) > 0) {
			t.Fatalf("cut at %v, missing %q", a.CutAt, a.Missing)
		}
	}
	if len(seen) != entries {
		t.Errorf("the answers have %d of %d entries", len(seen), entries)
	}
}

func TestAnOutageOfATopicBeginsWithTheFailure(t *testing.T) {
	f := fill(t, 1<<20)
	start := time.Unix(1_700_000_000, 0)
	change := func(partition string, from, to int32, isr ...int32) []entry.Decision {
		return []entry.Decision{{Partition: partition, From: entry.State{Leader: from, ISR: isr}, To: entry.State{Leader: to, ISR: isr[:1]}}}
	}
	f.open(Origin{7, 1})
	for seconds, e := range []entry.Entry{
		0:  {Kind: entry.Decided, Trigger: "BrokersChanged", Detail: "broker 3 is offline", Decisions: change("other-0", 1, 1, 1, 3)},
		18: {Kind: entry.Decided, Trigger: "BrokersChanged", Detail: "broker 2 is offline", Decisions: change("pair-0", 2, -1, 2)},
		24: {Kind: entry.Decided, Trigger: "BrokersChanged", Detail: "broker 2 registered", Decisions: change("pair-0", -1, 2, 2)},
	} {
		if e.Kind != "" {
			f.add(start.Add(time.Duration(seconds)*time.Second), e)
		}
	}
	f.close()
	for _, topic := range []string{"", "pair"} {
		l, err := f.j.Events(t.Context(), entry.Filter{Topic: topic})
		if err != nil || !slices.ContainsFunc(l.Events, func(e entry.Event) bool { return strings.Contains(e.Text, "after 24 seconds") }) {
			t.Errorf("topic %q: %+v, %v", topic, l.Events, err)
		}
	}
}
