package entry

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"baton/controller/api"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// written are entries as they are found on disk.
func written(t *testing.T, es []Entry) []Entry {
	t.Helper()
	out := make([]Entry, len(es))
	for i := range es {
		e, err := Parse(es[i].Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		out[i] = e
	}
	return out
}

// TestAlike: of rows of which any part differs each says its own, whichever are alike.
func TestAlike(t *testing.T) {
	trigger := &api.Trigger{Event: "BrokersChanged"}
	change := []func(d *api.Decision){
		func(*api.Decision) {},
		func(d *api.Decision) { d.New = true },
		func(d *api.Decision) { d.Strategy = partition.Unclean },
		func(d *api.Decision) { d.Unclean = "asked for" },
		func(d *api.Decision) { d.From.Leader = 9 },
		func(d *api.Decision) { d.From.PartitionEpoch = 9 },
		func(d *api.Decision) { d.To.LeaderEpoch = 9 },
		func(d *api.Decision) { d.To.ISR = isr.Set{3, 2} },
		func(d *api.Decision) { d.To.ISR = isr.Set{2} },
		func(d *api.Decision) { d.To.Recovery = isr.Recovering },
		func(d *api.Decision) { d.Replicas = d.Replicas[:2] },
		func(d *api.Decision) { d.Replicas = []partition.Considered{{ID: 1, InISR: true}, {ID: 2}, {ID: 3}} },
		func(d *api.Decision) { d.Measured = []unclean.Candidate{{ID: 2, Log: &election.Log{End: 5}}} },
		func(d *api.Decision) { d.Measured = []unclean.Candidate{{ID: 2, Log: &election.Log{End: 6}}} },
	}
	var ds []*api.Decision
	var ls []api.DecisionResult
	for i := range 5 * len(change) {
		d := &api.Decision{ID: partition.ID{Topic: fmt.Sprintf("orders-%d", i/20), Number: int32(i)}, Seq: uint64(100 + i + i/7*i), Strategy: partition.OfflineElection, Trigger: trigger,
			Replicas: []partition.Considered{{ID: 1}, {ID: 2, InISR: true}, {ID: 3, InISR: true}}}
		d.From.Leader, d.From.ISR, d.To.Leader, d.To.ISR = 1, isr.Set{1, 2, 3}, 2, isr.Set{2, 3}
		change[i%len(change)](d)
		ds = append(ds, d)
		ls = append(ls, api.DecisionResult{ID: d.ID, Seq: d.Seq, What: api.Outcome(i % 3), Version: int32(i % 2), Took: api.Millis(i % 5), Reason: strings.Repeat("x", i%4)})
	}
	made, learned := OfDecisions(7, ds), OfOutcomes(7, ls)
	if len(made) != 1 || len(made[0].Decisions) != len(ds)-4*(len(change)-2) || len(made[0].Alike) != 4 || len(learned[0].Outcomes) != 60 {
		t.Errorf("%d decisions are said in full, others in %d pieces; %d outcomes in full", len(made[0].Decisions), len(made[0].Alike), len(learned[0].Outcomes))
	}
	all := written(t, made)[0]
	for i, d := range ds {
		one := written(t, OfDecisions(7, ds[i:i+1]))[0]
		got, want := all.Decisions[i], one.Decisions[0]
		if !reflect.DeepEqual(all.Considered[got.Replicas], one.Considered[0]) {
			t.Errorf("%v: replicas %+v", d.ID, all.Considered[got.Replicas])
		}
		if got.Replicas = 0; !reflect.DeepEqual(got, want) {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
	}
	outcomes := written(t, learned)[0].Outcomes
	for i := range ls {
		if got, want := outcomes[i], OfOutcomes(7, ls[i:i+1])[0].Outcomes[0]; !reflect.DeepEqual(got, want) {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
	}
}

func TestLikeNothing(t *testing.T) {
	for _, rows := range []string{"", "1:-1", "1:1", "1:", "x", "1 ", "1+x", "1+-1"} {
		text := fmt.Sprintf(`{"seq":1,"decisions":[{"partition":"t-0"}],"alike":[{"topic":"t","write":2,"rows":%q}]}`, rows)
		if e, err := Parse([]byte(text)); err == nil {
			t.Errorf("%q: %+v", rows, e)
		}
	}
}
