package balance

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/internal/units"
	"baton/testbed/kit/balancetest"
)

const (
	mb = units.MB
	gb = units.GB
	tb = units.TB
)

type ids = []int32

func times(n int, replicas ...ids) []ids { return slices.Repeat(replicas, n) }

// grown is a cluster with 12 partitions of 10 GB on three brokers, and a fourth one that is new.
func grown(racks ...string) *balancetest.Cluster {
	if racks == nil {
		racks = []string{"", "", "", ""}
	}
	return balancetest.WithRacks(tb, racks...).Add("orders", 10*gb, mb, times(4, ids{1, 2, 3}, ids{2, 3, 1}, ids{3, 1, 2})...)
}

func propose(t *testing.T, d *snapshot.Document, o Options) *Proposal {
	t.Helper()
	p, err := Propose(d, o)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *Proposal) broker(id int32) Broker {
	return p.Brokers[slices.IndexFunc(p.Brokers, func(b Broker) bool { return b.ID == id })]
}

func wantText(t *testing.T, p *Proposal, text string) {
	t.Helper()
	if all := fmt.Sprint(p.Unsolved, p.Notes, p.Skipped); !strings.Contains(all, text) {
		t.Errorf("%q is missing in %s", text, all)
	}
}

func wantSteps(t *testing.T, p *Proposal, want ...ids) {
	t.Helper()
	var got []ids
	for _, s := range p.Steps {
		got = append(got, s.After)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got the steps %v, want %v", got, want)
	}
}

func TestNewBrokerGetsItsShare(t *testing.T) {
	p, _ := judged(t, "grown", grown())
	if b := p.broker(4); b.Then.Replicas != 9 || b.Then.Leaders != 3 || b.State != "is new" || p.Copies != 9 || p.OutsideThen != 0 {
		t.Errorf("got %+v", p)
	}
	if want := int64(91); p.Seconds != want { // 90 GB at 1 GB/s, of which new records take a thousandth
		t.Errorf("it takes %d s, want %d", p.Seconds, want)
	}
}

func TestRefusals(t *testing.T) {
	first := func(d *snapshot.Document) *snapshot.Partition { return &d.Topics[0].Partitions[0] }
	empty3, racks := Options{Empty: ids{3}}, []string{"a", "b", "c", "a"}
	to4 := Options{Empty: ids{3}, To: ids{4}}
	factor := func(n int) Options { return Options{Topics: []string{"orders"}, Factor: n} }
	for _, c := range []struct {
		want    string
		usage   bool
		racks   []string
		change  func(*snapshot.Document)
		options Options
		accept  func(*Options) // makes the refusal go away
	}{
		{want: "unknown broker 9: name one of the brokers 1, 2, 3, 4", usage: true, options: Options{Empty: ids{9}}},
		{want: "unknown broker 9", usage: true, options: Options{Empty: ids{3}, To: ids{9}}},
		{want: "unknown broker 9", usage: true, options: Options{Brokers: ids{1, 9}}},
		{want: "remove it from --to", usage: true, options: Options{Empty: ids{3}, To: ids{3}}},
		{want: `unknown topic "order"`, usage: true, options: Options{ExcludeTopics: []string{"order"}}},
		{want: "only some topics", usage: true, change: func(d *snapshot.Document) { d.Only = []string{"orders"} }},
		{want: "add up to more than", usage: true, change: func(d *snapshot.Document) { first(d).Sizes[0] = maxTotal }},
		{want: "migration to KRaft", change: func(d *snapshot.Document) { d.Migration = "dual write" }},
		{want: "a reassignment of orders-0 is running", change: func(d *snapshot.Document) { first(d).Adding = ids{3} }},
		{want: "has no load", change: func(d *snapshot.Document) { d.Load = nil }},
		{want: "older than 10 minutes", change: func(d *snapshot.Document) { d.Load.Taken = d.Taken.Add(-11 * time.Minute) }},
		{want: "broker 4 has not reported its sizes:", change: func(d *snapshot.Document) { d.Brokers[3].LogDirs = nil },
			accept: func(o *Options) { o.Brokers = ids{1, 2, 3} }},
		{want: "(denied)", change: func(d *snapshot.Document) { d.Brokers[3].LoadError = "denied" }},
		{want: "directories of broker 4 have failed", change: func(d *snapshot.Document) { d.Brokers[3].LogDirs[0].Error = "failed" }},
		{want: "3 of 36 replicas are missing", change: func(d *snapshot.Document) { first(d).Sizes = nil }},
		{want: "set broker.rack on broker 4", racks: []string{"a", "b", "c", ""}, accept: func(o *Options) { o.AcceptRacks = true }},
		{want: "12 partitions would lose a rack", racks: racks, options: empty3, accept: func(o *Options) { o.AcceptRacks = true }},
		{want: "would lose a rack", racks: []string{"a", "b", "c", "a", "c"}, options: to4, accept: func(o *Options) { o.To = ids{5} }},
		{want: "min.insync.replicas, 2", options: factor(1), change: func(d *snapshot.Document) { d.Topics[0].MinISR.Value = 2 },
			accept: func(o *Options) { o.Factor = 2 }},
		{want: "cannot be read", options: factor(2), change: func(d *snapshot.Document) { d.Topics[0].MinISR.From = snapshot.Unknown },
			accept: func(o *Options) { o.Factor = 4 }},
		{want: "needs 5 brokers", options: factor(5)},
		{want: "needs 3 brokers", options: Options{Empty: ids{3, 4}}},
		{want: "two replicas on one broker", options: Options{Empty: ids{3}, To: ids{2}}},
		{want: "beyond 85 %", options: empty3, change: func(d *snapshot.Document) { d.Brokers[3].LogDirs[0].UsableBytes = 260 * gb }},
		{want: "is a Baton", options: Options{Empty: ids{3}, To: ids{balancetest.Baton}}},
		{want: "`baton undrain 4`", options: to4, change: func(d *snapshot.Document) { d.Drained = ids{4} }},
		{want: "(broker 4 is drained)", options: empty3, change: func(d *snapshot.Document) { d.Drained = ids{4} }},
		{want: "4 accepts no connections", options: to4, change: func(d *snapshot.Document) { d.Brokers[3].Suspected = true }},
		{want: "4 is shutting down", options: to4, change: func(d *snapshot.Document) { d.Brokers[3].Leaving = true }},
		{want: "4 is offline", options: to4,
			change: func(d *snapshot.Document) { d.Brokers, d.Away = d.Brokers[:3], []snapshot.Away{{ID: 4}} }},
		{want: "no broker can receive", change: func(d *snapshot.Document) { d.Drained = ids{1, 2, 3, 4} }},
		{want: "or has stopped", change: func(d *snapshot.Document) { d.Brokers[0].Leaving = true },
			accept: func(o *Options) { o.Empty = ids{1} }},
		{want: "use --rate 32MB/s", options: empty3, change: func(d *snapshot.Document) { first(d).BytesIn = 16 * mb },
			accept: func(o *Options) { o.Rate = 32 * mb }},
	} {
		d := grown(c.racks...).Snapshot()
		if c.change != nil {
			c.change(d)
		}
		_, err := Propose(d, c.options)
		if e, ok := errors.AsType[*Error](err); !ok || e.Usage != c.usage || !strings.Contains(e.Text, c.want) {
			t.Errorf("got %#v, want %q", err, c.want)
		}
		if c.accept != nil {
			c.accept(&c.options)
			if _, err := Propose(d, c.options); err != nil {
				t.Errorf("%s: %v", c.want, err)
			}
		}
	}
}

func TestReplacementGetsExactlyTheReplicas(t *testing.T) {
	c := grown("a", "b", "c", "c", "c")
	c.Brokers = slices.Delete(c.Brokers, 2, 3) // broker 3 is dead, and its rack unknown
	p := propose(t, c.Snapshot(), Options{Empty: ids{3}, To: ids{5}})
	for _, s := range p.Steps {
		want := slices.Clone(s.Before)
		if want[slices.Index(want, 3)] = 5; !slices.Equal(s.After, want) || s.Bytes != 10*gb {
			t.Errorf("got %+v", s)
		}
	}
	if len(p.Steps) != 12 {
		t.Errorf("got %d steps", len(p.Steps))
	}
}

func TestEmptyBrokerMovesNothingElse(t *testing.T) {
	c := grown("", "", "", "", "").Add("uneven", gb, mb, times(20, ids{1, 2})...).Add("single", gb, 0, ids{3}).Add("skip", gb, 0, ids{3, 1})
	c.Brokers = slices.Delete(c.Brokers, 2, 3)
	p := propose(t, c.Snapshot(), Options{Empty: ids{3}, ExcludeTopics: []string{"sk*"}})
	for _, s := range p.Steps {
		if s.Topic != "orders" || s.Bytes != 10*gb || slices.Contains(s.After, 3) || s.Before[0] != 3 && s.After[0] != s.Before[0] {
			t.Errorf("got %+v", s)
		}
	}
	wantSkipped(t, p, "single-0: there is no leader", "skip-0: the topic is excluded")
}

func TestReplicationFactor(t *testing.T) {
	c := balancetest.WithRacks(tb, "a", "a", "b", "c").Add("up", gb, 0, ids{1, 3}, ids{4}).
		Add("down", gb, 0, ids{2, 1, 3}, ids{1, 3, 4}, ids{4, 1})
	d := c.Snapshot()
	d.Topic("down").Partitions[1].ISR, d.Topic("down").Partitions[1].Leader = ids{3, 4}, 3
	wantSteps(t, propose(t, d, Options{Topics: []string{"up"}, Factor: 3}), ids{4, 2, 3}, ids{1, 3, 4})
	p := propose(t, d, Options{Topics: []string{"down"}, Factor: 2})
	wantSteps(t, p, ids{2, 3}, ids{3, 4})
	if p.Removals != 2 || p.Bytes != 0 || len(p.Skipped) != 0 {
		t.Errorf("got %+v", p)
	}
}

func TestRacksAreRepairedIfThereIsRoom(t *testing.T) {
	d := balancetest.WithRacks(tb, "a", "a", "b").Add("__consumer_offsets", mb, 0, ids{1, 2}).Snapshot()
	p := propose(t, d, Options{})
	if wantSteps(t, p, ids{1, 3}); p.RackRepairs != 1 {
		t.Errorf("%d partitions are repaired", p.RackRepairs)
	}
	d.Brokers[2].LogDirs[0].UsableBytes = 100 * gb
	p = propose(t, d, Options{})
	wantSteps(t, p)
	wantText(t, p, "1 partition could be spread more evenly over the racks")
	wantText(t, p, "A disk of broker 3 stays above 85 %")
}

func TestWhatStays(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*snapshot.Document)
		options Options
		text    string
	}{
		"excluded":     {func(*snapshot.Document) {}, Options{ExcludeTopics: []string{"ord*"}}, "may not change"},
		"other topics": {func(*snapshot.Document) {}, Options{Topics: []string{"tiny"}}, "may not change"},
		"internal":     {func(d *snapshot.Document) { d.Topics[0].Name = "__consumer_offsets" }, Options{}, "may not change"},
		"remote":       {func(d *snapshot.Document) { d.Topics[0].RemoteStorage = true }, Options{}, "remote storage"},
		"deleted":      {func(d *snapshot.Document) { d.Topics[0].Marked = true }, Options{}, "marked for deletion"},
		"drained":      {func(d *snapshot.Document) { d.Drained = ids{4} }, Options{}, ""},
		"not named":    {func(*snapshot.Document) {}, Options{Brokers: ids{1, 2, 3}}, ""},
		"small disk": {func(d *snapshot.Document) { d.Brokers[3].LogDirs[0] = snapshot.LogDir{TotalBytes: gb, UsableBytes: gb} }, Options{},
			"fits below 85 %"},
	} {
		t.Run(name, func(t *testing.T) {
			d := grown().Add("tiny", 1, 0, ids{1}).Snapshot()
			c.change(d)
			p := propose(t, d, c.options)
			if slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Bytes > 1 }) {
				t.Errorf("got %+v", p.Steps)
			}
			wantText(t, p, c.text)
		})
	}
}

func TestPartitionWithoutSizeStays(t *testing.T) {
	d := grown().Add("more", gb, 0, times(20, ids{1, 2, 3})...).Snapshot()
	d.Topic("orders").Partitions[5].Sizes = nil
	p := propose(t, d, Options{Empty: ids{3}})
	wantSkipped(t, p, "orders-5: the size is unknown")
	if len(p.Steps) != 31 {
		t.Errorf("got %d steps, and skipped %v", len(p.Steps), p.Skipped)
	}
}

// The disks and the counts are even, and broker 1 has nearly all the traffic.
func TestWhenTrafficCausesCopies(t *testing.T) {
	cluster := func(in int64) *snapshot.Document {
		return balancetest.WithRacks(tb, "", "").Add("busy", gb, in, times(10, ids{1})...).
			Add("idle", gb, 0, times(10, ids{2})...).Snapshot()
	}
	if p := propose(t, cluster(mb), Options{}); p.Copies != 9 || p.OutsideThen != 0 {
		t.Errorf("got %+v", p)
	}
	p := propose(t, cluster(10*units.KB), Options{})
	wantSteps(t, p)
	wantText(t, p, "below 100 kB/s")
	young := cluster(mb)
	young.Load.Since = young.Taken.Add(-59 * time.Minute)
	p = propose(t, young, Options{})
	wantSteps(t, p)
	wantText(t, p, "less than an hour")
}

// Busy partitions with a short retention are the cheapest to move.
func TestYoungTrafficChoosesAmongCopies(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "").Add("busy", mb, mb, times(6, ids{1}, ids{2})...).
		Add("idle", 2*mb, 0, times(12, ids{1}, ids{2})...).Add("large", 100*gb, 0, ids{1}, ids{2}, ids{3}).Snapshot()
	d.Load.Since = d.Taken.Add(-50 * time.Minute)
	if b := propose(t, d, Options{}).broker(3).Then; b.BytesIn != 4*mb || b.Replicas < 12 {
		t.Errorf("the new broker gets %+v", b)
	}
	for _, kind := range balancetest.Kinds[:2] {
		for seed := range uint64(20) {
			d := balancetest.Small(kind, seed).Snapshot()
			d.Load.Since = d.Taken.Add(-time.Minute)
			var now, then, mean int64
			for _, b := range propose(t, d, Options{Rate: gb}).Brokers {
				now, then, mean = max(now, b.Now.BytesIn), max(then, b.Then.BytesIn), mean+b.Now.BytesIn/int64(len(d.Brokers))
			}
			if then > max(now, mean*111/100) {
				t.Errorf("%s %d: the busiest broker goes from %d to %d", kind, seed, now, then)
			}
		}
	}
}

func TestLittleTrafficDoesNotKeepDisksUneven(t *testing.T) {
	c := balancetest.WithRacks(tb, "", "").Add("t", 20*gb, 500, times(20, ids{1}, ids{2})...).Add("u", 0, 0, times(20, ids{1}, ids{2})...)
	c.Brokers[1].Capacity *= 3
	if p := propose(t, c.Snapshot(), Options{}); p.broker(1).Then.Bytes > 220*gb {
		t.Errorf("got %+v", p.Brokers)
	}
}

func TestIdleClusterStays(t *testing.T) {
	c := balancetest.WithRacks(tb, "", "", "", "").Add("a", mb, 100, times(4, ids{1, 2})...).Add("b", 0, 0, times(4, ids{2, 1})...).
		Add("c", 0, 0, times(4, ids{3, 4}, ids{4, 3})...)
	if p := propose(t, c.Snapshot(), Options{}); len(p.Steps) > 0 || p.OutsideNow > 0 {
		t.Errorf("got %+v", p)
	}
}

func TestLeadersAreEvenedOutByTraffic(t *testing.T) {
	c := balancetest.WithRacks(tb, "", "").Add("busy", gb, mb, times(4, ids{1, 2})...).Add("idle", gb, 0, times(4, ids{2, 1})...)
	d := c.Snapshot()
	p := propose(t, d, Options{})
	if b := p.broker(2).Then; b.Leaders != 4 || b.LeaderBytesIn != 2*mb || p.Copies != 0 || p.LeaderChanges != 4 {
		t.Errorf("got %+v", p)
	}
	for i := range d.Topics[0].Partitions {
		d.Topics[0].Partitions[i].ISR = ids{1}
	}
	wantSteps(t, propose(t, d, Options{})) // replicas that are out of sync do not lead
}

func TestCausesAreNamed(t *testing.T) {
	wantText(t, propose(t, grown("a", "b", "c", "a").Snapshot(), Options{}), "The racks give brokers 2, 3 more replicas")
	wantText(t, propose(t, grown().Add("hot", 0, 14*mb, ids{1, 2, 3}).Snapshot(), Options{}), "hot-0 alone gets 14 MB/s")
}

func TestEachReplicaHasItsOwnSize(t *testing.T) {
	d := balancetest.WithRacks(0, "", "", "").Add("t", 0, 0, ids{1, 2}).Snapshot()
	d.Topics[0].Partitions[0].Sizes = []int64{gb, 5 * gb}
	p := propose(t, d, Options{Empty: ids{2}})
	if p.broker(2).Now.Bytes != 5*gb || p.broker(3).Then.Bytes != gb || p.Bytes != gb {
		t.Errorf("got %+v", p)
	}
	wantText(t, p, "The capacity of brokers 1, 3 is unknown")
}

func TestEachDiskNeedsRoom(t *testing.T) {
	dir := func(path string, usable int64) snapshot.LogDir {
		return snapshot.LogDir{Path: path, TotalBytes: tb, UsableBytes: usable * gb}
	}
	for name, c := range map[string]struct {
		dirs     []snapshot.LogDir
		capacity int64
		to       int32
		logDirs  []string
	}{
		"fits the broker, but no disk": {[]snapshot.LogDir{dir("/a", 240), dir("/b", 230)}, 0, 2, nil},
		"fits one disk":                {[]snapshot.LogDir{dir("/a", 200), dir("/b", 900)}, 0, 3, []string{"/b"}},
		"fits each disk":               {[]snapshot.LogDir{dir("/a", 800), dir("/b", 900)}, 0, 3, nil},
		"fits only a failed disk":      {[]snapshot.LogDir{dir("/a", 200), {Path: "/b", Error: "failed"}}, 0, 2, nil},
		"exceeds the working half":     {[]snapshot.LogDir{{Path: "/a"}, {Path: "/b", Error: "failed"}}, 220 * gb, 2, nil},
		"exceeds the setting":          {[]snapshot.LogDir{{Path: "/a"}}, 110 * gb, 2, nil},
	} {
		d := balancetest.WithRacks(tb, "", "", "").Add("t", 100*gb, 0, ids{1}).Add("u", 200*gb, 0, ids{2}).Snapshot()
		d.Brokers[2].LogDirs, d.Brokers[2].CapacityBytes = c.dirs, c.capacity
		if s := propose(t, d, Options{Empty: ids{1}}).Steps[0]; s.After[0] != c.to || !slices.Equal(s.LogDirs, c.logDirs) {
			t.Errorf("%s: got %+v", name, s)
		}
	}
	d := grown().Snapshot()
	d.Brokers[3].LogDirs = []snapshot.LogDir{dir("/a", 900), dir("/b", 900)}
	if got := propose(t, d, Options{}).broker(4).CapacityBytes; got != tb {
		t.Errorf("two directories on one file system have %d bytes", got)
	}
}

// Each disk has room for one more replica, so the steps have to take turns.
func TestStepsWaitForRoom(t *testing.T) {
	c := balancetest.WithRacks(tb, "", "").Add("busy", 75*gb, mb, times(10, ids{1})...).Add("idle", 75*gb, 0, times(10, ids{2})...)
	if p, _ := judged(t, "full", c); len(p.Steps) != 9 || p.StepsAtOnce != 2 {
		t.Errorf("%d of %d steps have room at once", p.StepsAtOnce, len(p.Steps))
	}
}

func TestLimitRelievesFullDiskFirst(t *testing.T) {
	c := balancetest.WithRacks(tb, "", "", "", "").Add("a", 60*gb, 0, times(12, ids{1})...).Add("b", 20*gb, 0, times(20, ids{2})...)
	d := c.Snapshot()
	d.Brokers[1].LogDirs[0].UsableBytes = 50 * gb
	p := propose(t, d, Options{MaxBytes: 70 * gb})
	if p.Bytes != 60*gb || slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Before[0] != 2 }) {
		t.Errorf("got %+v", p.Steps)
	}
	wantText(t, p, "--max-bytes")
}

func TestLimitedProposalsAddUp(t *testing.T) {
	for _, kind := range balancetest.Kinds[:7] {
		c := balancetest.Small(kind, 1)
		limit := c.Bytes() / 20
		for round := 0; ; round++ {
			p := propose(t, c.Snapshot(), Options{MaxBytes: limit, Rate: gb})
			if c = applied(t, string(kind), c, p); p.Bytes > limit || round > 20 {
				t.Fatalf("%s: round %d copies %d of %d bytes", kind, round, p.Bytes, limit)
			}
			if len(p.Steps) == 0 {
				break
			}
		}
	}
}

func TestTopicIsSpreadOverReceivers(t *testing.T) {
	c := balancetest.WithRacks(tb, "", "", "").Add("a", gb, 0, times(30, ids{1})...).Add("b", gb, 0, times(30, ids{1})...)
	p, _ := judged(t, "spread", c)
	count := map[string]int{}
	for _, s := range p.Steps {
		count[fmt.Sprint(s.Topic, s.After)]++
	}
	for _, key := range []string{"a[2]", "a[3]", "b[2]", "b[3]"} {
		if count[key] < 7 {
			t.Fatalf("got %v", count)
		}
	}
}

func TestClusterWithoutPartitions(t *testing.T) {
	wantSteps(t, propose(t, balancetest.WithRacks(tb, "a").Snapshot(), Options{}))
}

// The search moves some replicas several times on its way.
func TestEachPartitionHasOneStep(t *testing.T) {
	for _, kind := range balancetest.Kinds {
		p, _ := judged(t, string(kind), balancetest.Small(kind, 2))
		seen := map[string]bool{}
		for _, s := range p.Steps {
			seen[fmt.Sprint(s.Topic, "-", s.Partition)] = true
		}
		if len(seen) != len(p.Steps) {
			t.Errorf("%s: %d partitions have %d steps", kind, len(seen), len(p.Steps))
		}
	}
}

func TestSmallBrokerDoesNotStopTheOthers(t *testing.T) {
	d := grown("", "", "", "", "").Snapshot()
	d.Brokers[4].LogDirs[0] = snapshot.LogDir{TotalBytes: gb, UsableBytes: gb}
	p := propose(t, d, Options{})
	named := slices.ContainsFunc(p.Unsolved, func(u Unsolved) bool { return slices.Contains(u.Brokers, 5) })
	if p.broker(5).Then.Replicas != 0 || p.broker(4).Then.Replicas < 8 || !named {
		t.Errorf("got %+v, %+v", p.Brokers, p.Unsolved)
	}
}

func TestProposalNamesALoadThatItMakesWorse(t *testing.T) {
	c := balancetest.WithRacks(tb, "", "", "", "").Add("orders", gb, 0, slices.Repeat([]ids{{1}, {1}, {2}, {2}, {3}, {3}, {4}}, 30)...)
	c.Brokers[3].Capacity = tb / 2
	wantText(t, propose(t, c.Snapshot(), Options{}), "above the fair share: that is further than today")
}
