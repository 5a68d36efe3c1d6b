package whatif

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/partition"
)

// away takes a broker offline that leads nothing and is in no ISR.
func away(d *snapshot.Document, id int32) {
	d.Brokers = slices.DeleteFunc(d.Brokers, func(b snapshot.Broker) bool { return b.ID == id })
	d.Away = append(d.Away, snapshot.Away{ID: id, Epoch: 500})
	for _, p := range d.AllPartitions() {
		if slices.Contains(p.Replicas, id) {
			p.Offline = append(p.Offline, id)
		}
	}
}

// withTopicBefore puts a topic with the same partitions before the topic t.
func withTopicBefore(d *snapshot.Document, change func(*snapshot.Topic)) *snapshot.Document {
	first := d.Topics[0]
	first.Name, first.Partitions, d.Static.DeleteTopics = "a", slices.Clone(first.Partitions), true
	change(&first)
	d.Topics = slices.Insert(d.Topics, 0, first)
	return d
}

var deletions = map[string]func(*snapshot.Topic){
	"marked":   func(t *snapshot.Topic) { t.Marked, t.Held = true, "it is marked for deletion" },
	"deleting": func(t *snapshot.Topic) { t.Deleting, t.Held = true, "it is being deleted" },
}

// A topic that is being deleted counts for nothing, and does not hide the topics after it.
func TestDeletedTopicsAreLeftOut(t *testing.T) {
	for name, deletion := range deletions {
		d := withTopicBefore(document(led(ids3(1, 2, 3), []int32{1, 2})), deletion)
		if plan, err := Drain(d, []int32{1}); err != nil || plan.Leads != 1 || plan.Moves != 1 {
			t.Errorf("%s: drain: %+v, %v", name, plan, err)
		}
		if why := WhyNotInSync(d, []int32{3}, Accept{}); why == nil || !slices.Equal(why.Examples, []string{"t-0"}) {
			t.Errorf("%s: not in sync: %+v", name, why)
		}
		if last := RestartOrder(d, 0).Steps[3]; last.Leads != 1 || last.Hosts != 1 {
			t.Errorf("%s: the last restart: %+v", name, last)
		}
		if r, err := Fail(d, []int32{1}, Options{}); err != nil || r.Totals.Moves != 1 {
			t.Errorf("%s: failure: %+v, %v", name, r, err)
		}
		away(d, 3)
		v, err := CanStop(d, 2)
		i := slices.IndexFunc(v.Reasons, func(r Reason) bool { return strings.Contains(r.Text, "replica on broker 3") })
		if err != nil || i < 0 || !slices.Equal(v.Reasons[i].Examples, []string{"t-0"}) {
			t.Errorf("%s: can-stop: %+v, %v", name, v, err)
		}
	}
}

func TestDrainLeavesWhatTheControllerCannotChange(t *testing.T) {
	healthy, unreadable := led(ids3(1, 2, 3), ids3(1, 2, 3)), led(ids3(1, 2, 3), ids3(1, 2, 3))
	unreadable.Unreadable = "no JSON"
	d := document(snapshot.Partition{Replicas: []int32{1}, Leader: -1, New: true}, unreadable, healthy)
	plan, err := Drain(withTopicBefore(d, func(t *snapshot.Topic) { t.Held = "brokers reject it" }), []int32{1})
	if err != nil || plan.Moves != 1 || plan.Staying == nil || plan.Staying.Count != plan.Leads-1 {
		t.Errorf("%+v, %v", plan, err)
	}
}

func TestAPartitionIsNotInSyncOnce(t *testing.T) {
	offline := led(ids3(4, 2, 3), []int32{4})
	offline.Leader = -1
	d := document(offline, led(ids3(1, 2, 3), []int32{1}))
	away(d, 4)
	if why := WhyNotInSync(d, []int32{2, 3}, Accept{}); why == nil || why.Count != 1 || why.Examples[0] != "t-1" {
		t.Errorf("%+v: want t-1, and not the partition without a leader to copy from", why)
	}
}

func TestRestartStepsCountTheirPartitions(t *testing.T) {
	// The first partition keeps two replicas without rack a, but only one without rack b.
	d := racked(document(led([]int32{1, 2, 3, 4}, []int32{1, 2, 3, 4}), led(ids3(3, 4, 1), ids3(3, 4, 1)), led([]int32{3}, []int32{3})))
	show := func(atOnce int) (out []string) {
		for _, s := range RestartOrder(d, atOnce).Steps {
			out = append(out, fmt.Sprint(s.Brokers, s.Leads, s.Hosts, s.Single, strings.Contains(s.Why, "together")))
		}
		return out
	}
	for atOnce, want := range map[int][]string{
		0: {"[2 1] 1 2 0 true", "[4] 0 2 0 false", "[3] 2 3 1 false"},
		2: {"[2 1] 1 2 0 true", "[4] 0 2 0 false", "[3] 2 3 1 false"},
		1: {"[2] 0 1 0 false", "[1] 1 2 0 false", "[4] 0 2 0 false", "[3] 2 3 1 false"},
	} {
		if got := show(atOnce); !slices.Equal(got, want) {
			t.Errorf("%d at once: %q, want %q", atOnce, got, want)
		}
	}
}

// Each broker of a large rack is in one step, also after another one has had to wait.
func TestRestartOrderOfOneRack(t *testing.T) {
	d := document(led([]int32{1, 2}, []int32{1, 2}), led([]int32{2}, []int32{2}), led([]int32{3}, []int32{3}), led([]int32{4}, []int32{4}))
	for i := range d.Brokers {
		d.Brokers[i].Rack = new("a")
	}
	for atOnce, want := range map[int]string{0: "[1 3 4][2]", 2: "[1 3][2 4]", 1: "[1][2][3][4]"} {
		got := ""
		for _, s := range RestartOrder(d, atOnce).Steps {
			if got += fmt.Sprint(s.Brokers); strings.Contains(s.Why, "together") {
				t.Errorf("%d at once: %+v", atOnce, s)
			}
		}
		if got != want {
			t.Errorf("%d at once: %s, want %s", atOnce, got, want)
		}
	}
}

func TestCanStopWithOtherBrokersOffline(t *testing.T) {
	d := document(led([]int32{1, 2, 3, 4, 5, 6}, ids3(1, 2, 3)))
	d.Brokers = append(d.Brokers, snapshot.Broker{ID: 7, Epoch: 17, Leaving: true})
	for _, id := range []int32{4, 5, 6, 8} {
		away(d, id)
	}
	v, err := CanStopTogether(d, []int32{1, 4}, Accept{OfflineBrokers: []int32{5}})
	if err != nil || len(v.Reasons) != 1 || !strings.Contains(v.Reasons[0].Text, "broker 6") || v.Reasons[0].Count != 1 {
		t.Fatalf("%+v, %v: want only broker 6 as a reason", v, err)
	}
	if len(v.Notes) != 2 || !strings.Contains(v.Notes[0].Text, "broker 5") || !strings.HasSuffix(v.Notes[1].Text, ": 8, 7") {
		t.Errorf("%+v: want the accepted broker 5, and the brokers 8 and 7 without common partitions", v.Notes)
	}
}

func TestCanStopDuringAReassignment(t *testing.T) {
	moving := led([]int32{1, 2, 3, 4}, ids3(1, 2, 3))
	moving.Adding, moving.Removing = []int32{4}, []int32{3}
	reassigned := func(list []Reason) bool {
		return slices.ContainsFunc(list, func(r Reason) bool { return strings.Contains(r.Text, "reassigned") })
	}
	d := document(moving)
	if v, err := CanStop(d, 2); err != nil || !reassigned(v.Reasons) || len(v.Notes) > 0 {
		t.Errorf("the target is online, so the reassignment needs the broker: %+v, %v", v, err)
	}
	away(d, 4)
	if v, err := CanStop(d, 2); err != nil || reassigned(v.Reasons) || !reassigned(v.Notes) {
		t.Errorf("the reassignment waits for its target anyway: %+v, %v", v, err)
	}
}

// A broker whose registration is unreadable may be running.
func TestBrokerWithAnUnreadableRegistration(t *testing.T) {
	d := document(led([]int32{4}, []int32{4}))
	d.Brokers, d.Unreadable = d.Brokers[:3], []int32{4}
	if v, err := CanStop(d, 4); err != nil || v.Gone {
		t.Errorf("%+v, %v", v, err)
	}
	if r, err := Fail(d, []int32{4}, Options{}); err != nil || len(r.Changes) != 1 || r.Changes[0].After.Leader != -1 {
		t.Errorf("%+v, %v", r, err)
	}
}

// The controller has work left when the snapshot is taken. The result tells that apart from the effects of the failure.
func TestPartitionsThatGetALeaderAnyway(t *testing.T) {
	failedDir := led(ids3(1, 2, 3), ids3(1, 2, 3))
	failedDir.FailedDirs, failedDir.Offline = []int32{1}, []int32{1}
	d := document(snapshot.Partition{Replicas: []int32{2, 3}, Leader: -1, New: true}, failedDir, led([]int32{1, 4}, []int32{1, 4}))
	r, err := Fail(d, []int32{4}, Options{Unclean: true})
	if err != nil {
		t.Fatal(err)
	}
	if want := (Totals{Under: 1, Led: 2}); r.Totals != want || !r.Unclean || !slices.Equal(r.Failed, []int32{4}) {
		t.Errorf("%+v, want %+v", r, want)
	}
	if want := []Gain{{Broker: 1, Before: 2, After: 1}, {Broker: 2, After: 2}}; !slices.Equal(r.Leaders, want) {
		t.Errorf("leaders %+v, want %+v", r.Leaders, want)
	}
}

func TestAReturningBrokerHasANewerEpoch(t *testing.T) {
	d := document(led([]int32{1}, []int32{1}))
	away(d, 4)
	w, err := Open(d, Options{})
	if err != nil {
		t.Fatal(err)
	}
	id := partition.ID{Topic: "t"}
	if err := w.Fail(1); err != nil || w.Led(id) {
		t.Fatalf("after the failure: led %v, %v", w.Led(id), err)
	}
	if err := w.Return(1, 4); err != nil || !w.Led(id) || w.Partition(id).State.PartitionEpoch != 8 {
		t.Errorf("after the return: %+v, %v", w.Partition(id).State, err)
	}
	if image := w.m.View().Image; image.Broker(1).Epoch <= 500 || image.Broker(4).Epoch <= image.Broker(1).Epoch {
		t.Errorf("broker epochs %d and %d", image.Broker(1).Epoch, image.Broker(4).Epoch)
	}
}
