package compare

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster/observed"
	"baton/isr"
	"baton/partition"
)

// script writes what a Baton sees of a cluster with the brokers 1, 2 and 3 and the partition t-0. Broker 3 is the controller.
type script struct {
	now        time.Time
	zxid       int64
	epoch      int32 // controller epoch
	epochs     map[int32]int64
	id         partition.ID
	assignment *partition.Assignment
	state      observed.State
	changes    []observed.Change
}

// skew is how far ZooKeeper's clock is ahead.
const skew = time.Hour

var start = time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)

func newScript(leader int32, members ...int32) *script {
	s := &script{now: start, zxid: 100, epoch: 1, epochs: map[int32]int64{1: 1, 2: 2, 3: 3}, id: partition.ID{Topic: "t"}, assignment: &partition.Assignment{Replicas: []int32{1, 2, 3}}}
	s.state = observed.State{Leader: leader, LeaderEpoch: 5, ISR: members, Version: 9, ControllerEpoch: 1, Zxid: 50, Time: start.Add(skew).UnixMilli()}
	return s.begin().wait(time.Minute)
}

func (s *script) add(c observed.Change) *script {
	c.At = s.now
	s.changes = append(s.changes, c)
	return s
}

func (s *script) next() int64 { s.zxid++; return s.zxid }

func (s *script) wait(d time.Duration) *script { s.now = s.now.Add(d); return s }

func (s *script) begin() *script {
	s.add(observed.Change{Began: true})
	for b := int32(1); b <= 3; b++ {
		if s.epochs[b] != 0 {
			s.add(observed.Change{Registered: &observed.Registration{Broker: b, Zxid: s.epochs[b]}})
		}
	}
	return s.add(observed.Change{Claimed: &observed.Claim{Broker: 3, Epoch: s.epoch}})
}

func (s *script) end(why string) *script { return s.add(observed.Change{Ended: why}) }

func (s *script) ends(brokers ...int32) *script {
	for _, b := range brokers {
		delete(s.epochs, b)
		s.add(observed.Change{Unregistered: &observed.Registration{Broker: b, Zxid: s.next()}})
	}
	return s
}

func (s *script) registers(brokers ...int32) *script {
	for _, b := range brokers {
		s.epochs[b] = s.next()
		s.add(observed.Change{Registered: &observed.Registration{Broker: b, Zxid: s.epochs[b]}})
	}
	return s
}

func (s *script) refuses(b int32) *script {
	return s.add(observed.Change{Refused: &observed.Refusal{Broker: b, Epoch: s.epochs[b], Since: s.now}})
}

// unseen changes the state without a report.
func (s *script) unseen(leaderEpochs, leader int32, members ...int32) *script {
	s.state = observed.State{Leader: leader, LeaderEpoch: s.state.LeaderEpoch + leaderEpochs, ISR: members, Version: s.state.Version + 1, ControllerEpoch: s.epoch, Zxid: s.next(), Time: s.now.Add(skew).UnixMilli()}
	return s
}

func (s *script) report(before observed.State) *script {
	return s.add(observed.Change{Written: &observed.Write{ID: s.id, Assignment: s.assignment, Before: before, After: s.state}})
}

// decides is a write of the controller, and alters one that the leader has requested.
func (s *script) decides(leader int32, members ...int32) *script {
	before := s.state
	return s.unseen(1, leader, members...).report(before)
}

func (s *script) alters(members ...int32) *script {
	before := s.state
	return s.unseen(0, before.Leader, members...).report(before)
}

func (s *script) creates(leader int32, members ...int32) *script {
	s.state = observed.State{LeaderEpoch: -1, Version: -1}
	return s.unseen(1, leader, members...).report(observed.State{})
}

func (s *script) assigns(a partition.Assignment) *script {
	before := s.assignment
	s.assignment = &a
	return s.add(observed.Change{Assigned: &observed.Assigned{ID: s.id, Zxid: s.next(), Before: before, After: &a}})
}

func (s *script) untouched() *script {
	return s.add(observed.Change{Untouched: &observed.Write{ID: s.id, Assignment: s.assignment, Before: s.state, After: s.state}})
}

// play gives changes to a watcher, which takes a step each second until some time after the last one.
func play(w *Watcher, changes []observed.Change, after time.Duration) (out []Record) {
	for now, end := changes[0].At, changes[len(changes)-1].At.Add(after); !now.After(end); now = now.Add(time.Second) {
		for ; len(changes) > 0 && !changes[0].At.After(now); changes = changes[1:] {
			w.Add(changes[0])
		}
		for more := true; more; {
			var r *Record
			if r, more = w.Step(now); r != nil {
				out = append(out, *r)
			}
		}
	}
	return out
}

func (s *script) result(after time.Duration) Report {
	return Summarize(play(&Watcher{}, s.changes, after), Query{All: true})
}

// brief has the causes with their numbers, and the differences.
func brief(r Report) string {
	var parts []string
	for _, c := range r.Causes {
		text := c.Cause + ":"
		for i, n := range []int{c.Same, c.ByLogs, c.Different - c.Unexplained, c.Unexplained, c.NotJudged, c.OlderBrokers} {
			if n > 0 {
				text += fmt.Sprintf(" %d %s", n, []string{"same", "by logs", "explained", "unexplained", "not judged", "older"}[i])
			}
		}
		parts = append(parts, text)
	}
	for _, d := range r.Differences {
		parts = append(parts, d.Text)
	}
	return strings.Join(parts, " | ")
}

const none = isr.NoLeader

func TestVerdicts(t *testing.T) {
	all := func() *script { return newScript(1, 1, 2, 3) }
	on := func(s *script, replicas ...int32) *script {
		s.assignment = &partition.Assignment{Replicas: replicas}
		return s
	}
	moving := partition.Assignment{Replicas: []int32{3, 2, 1}, Adding: []int32{3}, Removing: []int32{1}}
	moved := partition.Assignment{Replicas: []int32{3, 2}}
	for name, c := range map[string]struct {
		*script
		want string
	}{
		"leader lost": {all().ends(1).decides(2, 2, 3), "broker lost: 1 same"},
		"state read before the end": {func() *script {
			s := all().ends(1).decides(2, 2, 3)
			slices.Reverse(s.changes[len(s.changes)-2:])
			return s
		}(), "broker lost: 1 same"},
		"another leader":        {all().ends(1).decides(3, 2, 3), "broker lost: 1 unexplained | Kafka's controller decided on leader 3, ISR [2 3]; Baton on leader 2, ISR [2 3]."},
		"no leader for a while": {all().ends(1).decides(none, 2, 3).decides(2, 2, 3), "broker lost: 1 same"},
		"controller lost":       {all().ends(3).decides(1, 1, 2), "broker lost that was the controller: 1 same"},
		"controlled shutdown":   {all().decides(2, 2, 3).wait(2 * time.Second).ends(1), "broker shut down: 1 same"},
		"no reason": {all().decides(2, 1, 2, 3),
			"other: 1 unexplained | Kafka's controller changed leader 1, ISR [1 2 3] to leader 2, ISR [1 2 3]; Baton sees no reason."},
		"missed restart": {all().ends(1).registers(1).wait(30 * time.Second).untouched(), "restart that Kafka's controller missed: 1 explained | " +
			"Broker 1 registered again and may have lost records in a restart, but stayed in the ISR under Kafka's controller; Baton keeps only replicas that have not restarted."},
		"restarted replica elected in a shutdown": {all().ends(2).registers(2).wait(time.Hour).decides(2, 2, 3).wait(2 * time.Second).ends(1), "broker shut down: 1 explained | " +
			"Broker 2 registered again and may have lost records in a restart, but stayed in the ISR under Kafka's controller; Baton keeps only replicas that have not restarted."},
		"restarted replica elected later": {all().ends(2).registers(2).wait(time.Hour).ends(1).decides(2, 2, 3), "broker lost: 1 explained | " +
			"Broker 2 registered again and may have lost records in a restart, but stayed in the ISR under Kafka's controller; Baton keeps only replicas that have not restarted."},
		"one failure known first":    {all().ends(1, 2).decides(2, 2, 3).decides(3, 3), "broker lost: 2 same 1 older"},
		"preferred election":         {newScript(2, 1, 2, 3).decides(1, 1, 2, 3), "preferred election: 1 same"},
		"ISR change":                 {all().alters(1, 2), ""},
		"last in-sync replica lost":  {newScript(1, 1).ends(1).decides(none, 1), "broker lost: 1 same"},
		"unclean election requested": {newScript(1, 1).ends(1).decides(none, 1).wait(time.Minute).decides(2, 2), "broker lost: 1 same | unclean election: 1 same"},
		"unclean election not allowed": {newScript(1, 1).ends(1).decides(2, 2), "unclean election: 1 unexplained | " +
			"Kafka's controller elected 2, which was not in sync, although unclean elections are not allowed; Baton waits for an in-sync replica."},
		"unclean election allowed for the topic": {newScript(1, 1).ends(1).decides(2, 2).add(observed.Change{Config: &observed.Config{Topic: "t", Unclean: new(true), Zxid: 7}}), "unclean election: 1 same"},
		"all restarted":                          {newScript(1, 1, 2).ends(1, 2).registers(1, 2).decides(1, 1), "broker lost: 1 by logs"},
		"offline partition led again": {newScript(1, 1).ends(1).decides(none, 1).wait(time.Minute).registers(1).decides(1, 1),
			"broker lost: 1 same | broker returned, partitions are led again: 1 by logs"},
		"aborted shutdown":                        {all().decides(2, 2, 3), "other: 1 explained | Broker 1 left the ISR as in a controlled shutdown, but stayed online: the shutdown may have been aborted."},
		"recreated topic":                         {all().creates(1, 1, 2, 3).wait(5*time.Second).creates(1, 1, 2, 3), "new partitions: 2 same"},
		"new partition without an offline broker": {all().ends(1).creates(2, 2, 3), "new partitions: 1 same"},
		"preferred election before a shutdown": {newScript(2, 1, 2, 3).decides(1, 1, 2, 3).wait(3*time.Second).decides(2, 2, 3).wait(time.Second).ends(1),
			"broker shut down: 1 same | preferred election: 1 same"},
		"crash after a shrink by the leader": {all().alters(1, 3).wait(2*time.Minute).ends(2).ends(1).decides(3, 3), "broker lost: 1 same"},
		"failed directory before a restart":  {all().add(observed.Change{FailedDir: new(int32(1))}).decides(2, 2, 3).wait(20 * time.Second).ends(1), "log directory failed: 1 same"},
		"failed directory of any broker":     {all().add(observed.Change{FailedDir: new(observed.AnyBroker)}).decides(1, 1, 3), "log directory failed: 1 same"},
		"reassignment": {on(newScript(1, 1, 2), 1, 2).assigns(moving).decides(1, 1, 2).wait(time.Minute).alters(1, 2, 3).decides(3, 1, 2, 3).decides(3, 2, 3).assigns(moved),
			"reassignment: 2 same"},
		"reassignment seen as one write": {func() *script {
			s := on(newScript(1, 1, 2), 1, 2)
			before := s.state
			return s.unseen(1, 1, 1, 2).unseen(0, 1, 1, 2, 3).unseen(2, 3, 2, 3).report(before).assigns(moved)
		}(), "reassignment: 1 same"},
		"election and ISR change seen as one": {func() *script {
			s := all().ends(1)
			before := s.state
			return s.unseen(1, 2, 2, 3).unseen(0, 2, 2).report(before)
		}(), "broker lost: 1 not judged"},
		"connection lost during a failure": {all().ends(1).decides(none, 2, 3).end(observed.Disconnected), "broker lost: 1 not judged"},
		"writes of a Baton": {func() *script {
			s := all()
			s.epoch++
			s.decides(3, 3).end(observed.Takeover).wait(time.Hour)
			s.epoch++
			return s.begin().ends(3).decides(none, 3)
		}(), "broker lost that was the controller: 1 same"},
	} {
		if got := brief(c.result(6 * time.Minute)); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

// After a failover, Kafka's controller removes offline replicas broker by broker.
func TestWritesOfOneDecision(t *testing.T) {
	r := newScript(1, 1, 2, 3).ends(2, 3).wait(time.Minute).decides(1, 1, 3).decides(1, 1).result(time.Minute)
	if got := brief(r); got != "broker lost: 1 same" {
		t.Error(got)
	}
}

func TestSlowShutdown(t *testing.T) {
	s := newScript(1, 1, 2, 3).decides(2, 2, 3)
	if got := brief(s.result(3 * time.Minute)); got != "" {
		t.Errorf("before the broker has ended: %s", got)
	}
	if got := brief(s.wait(3 * time.Minute).ends(1).result(time.Second)); got != "broker shut down: 1 same" {
		t.Error(got)
	}
}

func TestUncleanElectionsOfTheBrokersFiles(t *testing.T) {
	s := newScript(1, 1).ends(1).decides(2, 2)
	allowing := &Watcher{unclean: uncleanSince{Unclean: Unclean{Allowed: true}}}
	if got := brief(Summarize(play(allowing, s.changes, time.Minute), Query{})); got != "unclean election: 1 same" {
		t.Error(got)
	}
}

func TestTimeWithoutALeader(t *testing.T) {
	for name, c := range map[string]struct {
		*script
		want string
	}{
		"killed":       {newScript(1, 1, 2, 3).refuses(1).wait(14*time.Second).ends(1).wait(time.Second).decides(2, 2, 3), "[{15000 1 [t-0] false}]"},
		"silent host":  {newScript(1, 1, 2, 3).ends(1).wait(250*time.Millisecond).decides(2, 2, 3), "[{250 1 [t-0] true}]"},
		"only replica": {newScript(1, 1).refuses(1).wait(9*time.Second).ends(1).decides(none, 1).wait(time.Hour).registers(1).decides(1, 1), "[{3609000 1 [t-0] false}]"},
		"shut down":    {newScript(1, 1, 2, 3).decides(2, 2, 3).wait(time.Second).refuses(1).ends(1), "[]"},
	} {
		var got []Outage
		for _, in := range c.result(time.Minute).Incidents {
			got = append(got, in.Outages...)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: %v, want %s", name, got, c.want)
		}
	}
}

func TestGaps(t *testing.T) {
	s := newScript(1, 1, 2, 3).end(observed.Disconnected).wait(4 * time.Minute).begin().wait(2 * time.Minute).end(observed.Takeover).wait(time.Hour).begin().wait(3 * time.Minute).end(observed.Stopped)
	r := s.result(time.Minute)
	if r.WatchedMS != 6*60_000 || r.GapsMS != 4*60_000 || !slices.Equal(r.GapReasons, []string{observed.Disconnected}) {
		t.Errorf("watched %d ms, gaps %d ms: %v", r.WatchedMS, r.GapsMS, r.GapReasons)
	}
}

// Each Baton misses one of three incidents, and the records of one are in two journals.
func TestTwoBatons(t *testing.T) {
	seenBy := func(baton int32, missed int) []Record {
		s := newScript(1, 1, 2, 3)
		for i, step := range []func(){func() { s.ends(1).decides(2, 2, 3) }, func() { s.registers(1).alters(1, 2, 3).decides(1, 1, 2, 3) }, func() { s.ends(2).decides(1, 1, 3) }} {
			if i == missed {
				s.end(observed.Stopped)
			}
			if step(); i == missed {
				s.wait(time.Second).begin().wait(-time.Second)
			}
			s.wait(time.Minute)
		}
		return play(&Watcher{Baton: baton}, s.changes, time.Minute)
	}
	one, two := seenBy(1, 0), seenBy(2, 2)
	if got := brief(Summarize(slices.Concat(one, two, one), Query{})); got != "broker lost: 2 same | preferred election: 1 same" {
		t.Error(got)
	}
	if got := brief(Summarize(one, Query{Since: start.Add(skew + 150*time.Second)})); got != "broker lost: 1 same" {
		t.Errorf("since the second incident: %s", got)
	}
}

// lostOfFive is the failure of one of five brokers with that many partitions on it.
func lostOfFive(partitions int) []observed.Change {
	s := newScript(1, 1, 2, 3).registers(4, 5).wait(time.Minute).ends(1)
	for i := range partitions {
		others := []int32{2 + int32(i%4), 2 + int32((i+1)%4)}
		replicas := slices.Insert(slices.Clone(others), i%3, 1)
		s.id, s.assignment = partition.ID{Topic: fmt.Sprint("t", i/50), Number: int32(i % 50)}, &partition.Assignment{Replicas: replicas}
		s.unseen(0, replicas[0], replicas...).wait(100*time.Microsecond).decides(others[0], others...)
		s.changes[len(s.changes)-1].Written.Before.Zxid = 102 // before the failure
	}
	return s.changes
}

func TestLargeFailureHasASmallRecord(t *testing.T) {
	records := play(&Watcher{}, lostOfFive(6000), time.Minute)
	r := Summarize(records, Query{All: true})
	if brief(r) != "broker lost: 6000 same" || r.NewLeaders != 2000 || r.Causes[0].Times != 1 {
		t.Fatalf("%s, %+v", brief(r), r.Causes)
	}
	waited := 0
	for _, o := range r.Incidents[0].Outages {
		if waited += o.Count; len(o.Partitions) > maxNamed {
			t.Errorf("%d names", len(o.Partitions))
		}
	}
	if waited != 2000 || len(r.Incidents[0].Outages) > maxOutages {
		t.Errorf("%d partitions in %d rows", waited, len(r.Incidents[0].Outages))
	}
}

func BenchmarkBrokerLost(b *testing.B) {
	changes := lostOfFive(60_000)
	b.ReportAllocs()
	for b.Loop() {
		play(&Watcher{}, changes, time.Minute)
	}
}
