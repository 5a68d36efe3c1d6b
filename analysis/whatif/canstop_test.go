package whatif

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/partition"
)

// A refusal names a flag. An operator who repeats the command with that flag can stop the broker.
func TestNamedFlagAcceptsTheReason(t *testing.T) {
	for name, c := range map[string]struct {
		p      snapshot.Partition
		minISR int32
		change func(*snapshot.Topic)
	}{
		"the only replica":                  {p: led([]int32{1}, []int32{1}), minISR: 1},
		"the only in-sync replica":          {p: led(ids3(1, 2, 3), []int32{1}), minISR: 1},
		"under min.insync.replicas":         {p: led(ids3(2, 1, 3), []int32{2, 1}), minISR: 2},
		"under min.insync.replicas already": {p: led(ids3(2, 1, 3), []int32{2, 1}), minISR: 3},
		"a deletion": {p: led(ids3(1, 2, 3), ids3(1, 2, 3)), minISR: 1,
			change: func(t *snapshot.Topic) { t.Marked = true }},
		"an invalid topic": {p: led(ids3(1, 2, 3), ids3(1, 2, 3)), minISR: 1,
			change: func(t *snapshot.Topic) { t.Unreadable = "no JSON" }},
	} {
		d := document(c.p)
		if d.Topics[0].MinISR.Value = c.minISR; c.change != nil {
			c.change(&d.Topics[0])
		}
		v, err := CanStop(d, 1)
		if err != nil || len(v.Reasons) != 1 {
			t.Errorf("%s: want one reason: %+v, %v", name, v, err)
			continue
		}
		accept := map[string]Accept{
			AcceptSingleReplica: {SingleReplica: true}, AcceptOffline + " t": {Offline: []string{"t"}}, AcceptDelay + " t": {Delay: []string{"t"}},
			AcceptOfflineBroker + " 3": {OfflineBrokers: []int32{3}},
		}[v.Reasons[0].Accept]
		if again, err := CanStopAccepting(d, 1, accept); err != nil || !again.OK {
			t.Errorf("%s: with %q: %+v, %v", name, v.Reasons[0].Accept, again, err)
		}
	}
}

// The refusal stays short, and names the flag that accepts the offline broker and nothing else.
func TestReasonsOfManyTopics(t *testing.T) {
	for n, want := range map[int]string{
		5: "5 partitions also have a replica on broker 3, which is offline (t0-0, t1-0, t2-0, t3-0, t4-0) --accept-offline-broker 3",
		6: "6 partitions also have a replica on broker 3, which is offline (t0-0, t1-0, t2-0, t3-0, t4-0, …) --accept-offline-broker 3",
	} {
		p := led([]int32{1, 2, 3, 4}, ids3(1, 2, 4))
		p.Offline = []int32{3}
		d := document(p)
		d.Brokers, d.Away, d.Topics = slices.Delete(d.Brokers, 2, 3), []snapshot.Away{{ID: 3}}, slices.Repeat(d.Topics, n)
		for i := range d.Topics {
			d.Topics[i].Name = fmt.Sprint("t", i)
		}
		v, err := CanStop(d, 1)
		if err != nil || len(v.Reasons) != 1 || len(v.Notes) > 0 || !strings.HasPrefix(v.Reasons[0].String()+" "+v.Reasons[0].Accept, want) {
			t.Errorf("%d topics: %+v, %v", n, v, err)
		}
	}
}

// A rolling restart names its topics once, and must not fail when one of them is deleted meanwhile.
func TestAcceptKeepsKnownTopics(t *testing.T) {
	got := Accept{Offline: []string{"deleted", "t"}, Delay: []string{"t", "deleted"}}.Known(document())
	if !slices.Equal(got.Offline, []string{"t"}) || !slices.Equal(got.Delay, []string{"t"}) {
		t.Errorf("%+v", got)
	}
}

func TestTheLastCompleteReplicaCannotStop(t *testing.T) {
	p := led(ids3(1, 2, 3), ids3(1, 2, 3))
	p.Gaps = []partition.Gap{{Broker: 2, To: 30}}
	d := document(p)
	for _, ids := range [][]int32{{1}, {2}, {3}, {1, 2}, {2, 3}, {1, 3}, {1, 2, 3}} {
		loses := slices.Contains(ids, 1) && slices.Contains(ids, 3)
		v, err := CanStopTogether(d, ids, Accept{Offline: []string{"t"}})
		if err != nil || v.OK == loses || loses && (v.Reasons[0].Brief() != "t-0 would lose records" || v.Reasons[0].Accept != "") {
			t.Errorf("brokers %v: %+v, %v", ids, v, err)
		}
	}
	if r, err := Fail(d, []int32{1, 3}, Options{}); err != nil || !strings.Contains(r.Changes[0].Why, "2 lacks its oldest records") {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestOfflinePartitionInAFailedDirectoryAllowsTheRestart(t *testing.T) {
	p := led([]int32{1, 3}, []int32{1})
	p.Leader, p.Offline, p.FailedDirs = -1, []int32{1, 3}, []int32{1}
	d := document(p)
	d.Brokers, d.Away = slices.Delete(d.Brokers, 2, 3), []snapshot.Away{{ID: 3}}
	if v, err := CanStop(d, 1); err != nil || !v.OK {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestFlagsTakeListsAndPatterns(t *testing.T) {
	d := document(led([]int32{1, 2}, []int32{1, 2}))
	d.Topics = slices.Repeat(d.Topics, 7)
	for i := range d.Topics {
		d.Topics[i].Name = fmt.Sprint("t", i)
	}
	for value, want := range map[string]string{"t0": "--accept-offline t1,t2,t3,t4,t5,t6", "t*": "", "t[0-4], t6": "--accept-offline t5",
		"t0,u*": "unknown topic u*", "t0,": "unknown topic ", "[": "unknown topic ["} {
		got := ""
		if v, err := CanStopAccepting(d, 1, Accept{Offline: []string{value}}); err != nil {
			got = err.Error()
		} else if !v.OK {
			got = v.Reasons[0].Accept
		}
		if got != want {
			t.Errorf("%q: %q, want %q", value, got, want)
		}
	}
}
