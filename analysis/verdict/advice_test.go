package verdict

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
)

// The list of brokers skips the simulation for healthy partitions. It has to agree with `can-stop` about all others.
func TestBrokersAgreeWithCanStop(t *testing.T) {
	for name, change := range map[string]func(*snapshot.Topic, *snapshot.Partition){
		"marked for deletion": func(t *snapshot.Topic, _ *snapshot.Partition) { t.Marked = true },
		"being deleted":       func(t *snapshot.Topic, _ *snapshot.Partition) { t.Deleting = true },
		"an invalid topic":    func(t *snapshot.Topic, _ *snapshot.Partition) { t.Unreadable = "no JSON" },
		"an invalid state":    func(_ *snapshot.Topic, p *snapshot.Partition) { p.Unreadable = "no JSON" },
		"adding a replica":    func(_ *snapshot.Topic, p *snapshot.Partition) { p.Adding = []int32{3} },
		"removing a replica":  func(_ *snapshot.Topic, p *snapshot.Partition) { p.Removing = []int32{3} },
		"an offline replica":  func(_ *snapshot.Topic, p *snapshot.Partition) { p.Offline = []int32{3} },
		"no spare replica":    func(t *snapshot.Topic, _ *snapshot.Partition) { t.MinISR.Value = 3 },
	} {
		d := document(3)
		d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 2, 3}, 1, 2, 3))}
		change(&d.Topics[0], &d.Topics[0].Partitions[0])
		for _, b := range Brokers(d) {
			if v, err := whatif.CanStop(d, b.ID); err != nil || v.OK != b.CanStop || b.ID == 1 && b.CanStop {
				t.Errorf("%s: the list has %+v, can-stop says %+v, %v", name, b, v, err)
			}
		}
	}
}

// The broker that repairs most is started first, and each step says what it repairs.
func TestStartOrder(t *testing.T) {
	on := func(ids ...int32) snapshot.Partition { return led(ids[0], ids, ids...) }
	for name, c := range map[string]struct {
		topics []snapshot.Topic
		want   []Gain
	}{
		"leaders before writes": {[]snapshot.Topic{topic("a", 2, on(1, 2), on(1, 2)), topic("b", 1, on(3))},
			[]Gain{{Broker: 3, Leaders: 1}, {Broker: 2, Writes: 2}}},
		"either broker repairs the writes": {[]snapshot.Topic{topic("a", 2, on(1, 2, 3)), topic("b", 1, on(1, 3))},
			[]Gain{{Broker: 3, Writes: 1}, {Broker: 2}}},
		"the writes need both": {[]snapshot.Topic{topic("a", 3, on(1, 2, 3)), topic("b", 1, on(1, 3))},
			[]Gain{{Broker: 3}, {Broker: 2, Writes: 1}}},
		"a leader is counted once": {[]snapshot.Topic{topic("a", 1, on(2, 3)), topic("b", 1, on(1, 3))},
			[]Gain{{Broker: 3, Leaders: 1, Waiting: 1}, {Broker: 2}}},
	} {
		d := document(3)
		d.Topics = c.topics
		stop(d, 2, 3)
		if r := Judge(&Facts{Now: d.Taken, Cluster: d}, 0); !slices.Equal(r.Causes[0].Start, c.want) {
			t.Errorf("%s: %+v, want %+v", name, r.Causes[0].Start, c.want)
		}
	}
}

// Each state of the controllers has the step that ends it.
func TestStepsForTheRole(t *testing.T) {
	none := func(f *Facts) { f.Control.Active, f.Control.Batons[0].Active = "", false }
	replaced := func(f *Facts) { none(f); f.Control.Active, f.Control.ReplacedByBroker = "broker 2", true }
	noQuorum := func(offline ...int) func(*Facts) {
		return func(f *Facts) {
			f.Control.NoSession = "no connection"
			for i := range f.Control.ZooKeeper {
				f.Control.ZooKeeper[i].Role, f.Control.ZooKeeper[i].Offline = "", slices.Contains(offline, i)
			}
		}
	}
	for _, c := range []struct {
		change     func(*Facts)
		kind, step string
	}{
		{none, "no-controller", "Find out what keeps Baton from taking the role"},
		{func(f *Facts) { none(f); f.Control.Batons, f.Control.Unasked = nil, "no Baton runs" }, "no-controller", "Start a Baton"},
		{func(f *Facts) {
			none(f)
			f.Control.Batons, f.Control.Unasked, f.Control.NoTakeover = nil, "no Baton runs", true
		}, "no-controller", "Read controller.log on the brokers"},
		{func(f *Facts) {
			none(f)
			f.Control.Batons, f.Control.Unasked, f.Control.Held = nil, "no Baton runs", true
		}, "no-controller", "Read controller.log on the brokers"},
		{func(f *Facts) { none(f); f.Control.Batons = nil }, "no-controller", "Find out"}, // a Baton makes the report
		{func(f *Facts) { none(f); f.Control.Held = true }, "no-controller", "Give the role to Baton"},
		{func(f *Facts) { none(f); f.Control.Batons[1].Watches = true }, "no-controller", "Give the role to Baton"},
		{func(f *Facts) { none(f); stop(f.Cluster, 1, 2, 3, 4) }, "no-controller", "Start the brokers"},
		{replaced, "replaced-by-broker", "Give the role to Baton now"},
		{func(f *Facts) { replaced(f); f.Control.Batons, f.Control.Unasked = nil, "no Baton runs" }, "replaced-by-broker", "Start a Baton"},
		{func(f *Facts) { f.Control.Batons = f.Control.Batons[:1] }, "no-standby", "Start a second Baton"},
		{func(f *Facts) { f.Control.Batons[1].Watches = true }, "no-standby", "Allow Baton 2 (b) to take over"},
		{noQuorum(), "zookeeper-offline", "Read the logs of the ZooKeeper servers"},
		{noQuorum(0), "zookeeper-offline", "Read the logs of the ZooKeeper servers"},
		{noQuorum(0, 1, 2), "zookeeper-offline", "Start ZooKeeper on 2 of these servers: zk1, zk2, zk3"},
		{func(f *Facts) { noQuorum(0)(f); f.Control.ZooKeeper = f.Control.ZooKeeper[:1] }, "zookeeper-offline", "Start ZooKeeper on zk1"},
	} {
		f := shop()
		c.change(f)
		causes := Judge(f, 0).Causes
		i := slices.IndexFunc(causes, func(x Cause) bool { return x.Kind == c.kind })
		if i < 0 || !strings.HasPrefix(causes[i].Steps[0].Do, c.step) {
			t.Errorf("want %s with the step %q in %+v", c.kind, c.step, causes)
		}
	}
}

// A report of lost records says who caused the loss, and does not claim to know more than it does.
func TestLossesAreDescribed(t *testing.T) {
	for want, l := range map[string]Loss{
		"t-0 has lost 5 records at |did not have them":                 {Records: 5, Exact: true},
		"t-0 has lost at least 1 record at | in an unclean election":   {Records: 1, Unclean: true},
		"t-0 may have lost records at | election by ann (disk failed)": {Unclean: true, Who: "ann", Why: "disk failed"},
	} {
		l.Topic = "t"
		if start, end, _ := strings.Cut(want, "|"); !strings.HasPrefix(l.String(), start) || !strings.HasSuffix(l.String(), end) {
			t.Errorf("%q, want %q", l, want)
		}
	}
	f := shop()
	f.Losses, f.MoreLosses = []Loss{{Topic: "ledger", Records: 5, Exact: true}}, true
	if c := Judge(f, 0).Causes[0]; !strings.Contains(c.Title, "at least 5") || !strings.Contains(fmt.Sprint(c.Details), "more losses") {
		t.Errorf("an incomplete list: %+v", c)
	}
}

// A broker without replicas may have been removed on purpose, so it is not reported for ever.
func TestEmptyBrokerIsForgotten(t *testing.T) {
	for _, c := range []struct {
		id       int32
		shutDown bool
		age      time.Duration
		reported bool
	}{
		{4, true, 59 * time.Minute, true}, {4, true, 61 * time.Minute, false},
		{4, false, 23 * time.Hour, true}, {4, false, 25 * time.Hour, false},
		{1, true, 25 * time.Hour, true}, // it has replicas
	} {
		f := shop()
		stop(f.Cluster, c.id)
		f.Cluster.Away[0].Since, f.Cluster.Away[0].InOrder = f.Now.Add(-c.age), c.shutDown
		if r := Judge(f, 0); (len(r.Causes) > 0) != c.reported {
			t.Errorf("%+v: %s", c, r.Summary)
		}
	}
}

// An unclean election is offered as the last step, and only if it could elect a replica.
func TestUncleanElectionIsOffered(t *testing.T) {
	for name, change := range map[string]func(*snapshot.Topic){
		"":                       func(*snapshot.Topic) {},
		"no replica is online":   func(t *snapshot.Topic) { t.Partitions[0].Replicas = []int32{1} },
		"it has had no state":    func(t *snapshot.Topic) { t.Partitions[0].New = true },
		"brokers reject a topic": func(t *snapshot.Topic) { t.Held = "brokers reject it" },
	} {
		d := document(2)
		d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1}, 1, 2))}
		stop(d, 1)
		change(&d.Topics[0])
		steps := Judge(&Facts{Now: d.Taken, Cluster: d}, 0).Causes[0].Steps
		if last := steps[len(steps)-1]; (last.Loses && last.Command == "baton elect unclean t-0 --candidate longest") != (name == "") {
			t.Errorf("%q: %+v", name, steps)
		}
	}
}

// Partitions with the same offline replicas are one problem, except those for which the start of that broker is not enough.
func TestSpecialCausesAreListedApart(t *testing.T) {
	d := document(2)
	for _, name := range []string{"a", "b", "held", "invalid", "lost"} {
		d.Topics = append(d.Topics, topic(name, 1, led(1, []int32{1}, 1, 2)))
	}
	stop(d, 1)
	d.Topics[2].Held, d.Topics[3].Partitions[0].Unreadable, d.Topics[4].Partitions[0].LostRecords = "brokers reject it", "no JSON", true
	if list := List(d, 10).Problems; len(list) != 4 || !slices.Equal(list[0].Examples, []string{"a-0", "b-0"}) {
		t.Errorf("%+v", list)
	}
}
