package judge

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"baton/testbed/judge/exemption"
)

// clock is the time of a record, in seconds.
type clock int64

func at(second int64) time.Time { return time.Unix(second, 0) }
func (c *clock) now() time.Time { return at(int64(*c)) }

// started returns a record whose brokers have been healthy since second 0.
func started(brokers ...int32) (*Record, *clock) {
	c := new(clock)
	r := NewRecord(c.now)
	for _, b := range brokers {
		r.Set(b, Ended|Unregistered, 0)
	}
	return r, c
}

func TestCouldAnswer(t *testing.T) {
	for condition := Ended; condition <= Isolated; condition <<= 1 {
		r, now := started(1)
		*now = 10
		r.Set(1, condition, condition)
		*now = 20
		r.Set(1, condition, 0)
		answers := condition == Stopping || condition == Isolated
		for _, c := range []struct {
			from, until int64
			want        bool
		}{{0, 9, true}, {0, 10, answers}, {12, 15, answers}, {5, 25, answers}, {19, 30, answers}, {20, 30, true}} {
			if got := r.CouldAnswer(1, at(c.from), at(c.until)); got != c.want {
				t.Errorf("condition %b from 10 to 20 s: from %d to %d s it could answer: %t", condition, c.from, c.until, got)
			}
		}
		if got := r.Works(1, at(5)); got != (condition == CutOff) || !r.Works(1, at(20)) || r.Is(1, condition) {
			t.Errorf("condition %b from 10 to 20 s: it has worked since 5 s: %t", condition, got)
		}
		if began, left := r.Began(1, condition), r.Left(1, condition); !slices.Equal(began, []time.Time{at(10)}) || Last(left) != at(20) {
			t.Errorf("condition %b has begun at %v, and ended at %v", condition, began, left)
		}
	}
}

func TestDroppedRequest(t *testing.T) {
	r, now := started(1)
	*now = 10
	r.Drop(1)
	if r.CouldAnswer(1, at(9), at(11)) || !r.CouldAnswer(1, at(10), at(11)) || r.CouldAnswer(2, at(0), at(1)) {
		t.Error("only broker 1 could answer, and only after the request was dropped")
	}
}

func TestSlowness(t *testing.T) {
	r, now := started(1)
	for ; *now < 100; *now += 5 {
		r.Delay(1, 5*time.Second)
	}
	if got, busy := r.Slowness([]int32{1, 2}, at(12)); got != 18*time.Second || busy != 88*time.Second {
		t.Errorf("writes may stop for %v of %v, expected the rest of one request and three more", got, busy)
	}
}

func TestWaits(t *testing.T) {
	usual := Limits{Short: time.Minute, Long: 10 * time.Minute}
	for name, c := range map[string]struct {
		Limits
		Outage
		shortest, longest time.Duration
	}{
		"all replicas are online":      {usual, Outage{ClusterHasLoss: true}, 0, 0},
		"one has fallen behind before": {usual, Outage{Offline: true, Silent: true}, 0, 0},
		"one may have led since":       {usual, Outage{Restored: true, Stayed: true, Silent: true}, 0, 2 * time.Minute},
		"all answer after a restore":   {usual, Outage{Restored: true, Stayed: true}, 0, 0},
		"one may have more":            {usual, Outage{MayHaveMore: true}, time.Minute, time.Minute},
		"another log has lost records": {usual, Outage{MayHaveMore: true, ClusterHasLoss: true}, time.Minute, usual.Long},
		"this log has lost records": {usual, Outage{MayHaveMore: true, Silent: true, Incomplete: true, LossIsVisible: true},
			usual.Long, usual.Long},
		"the disks are lost":           {usual, Outage{Incomplete: true, Marked: true}, 0, Endless},
		"unclean elections":            {usual, Outage{MayHaveMore: true, Unclean: true}, 0, time.Minute},
		"no short wait, and many logs": {Limits{Long: time.Hour}, Outage{MayHaveMore: true, ManyOnline: true}, 0, 0},
		"no short wait, and one log":   {Limits{Long: time.Hour}, Outage{MayHaveMore: true}, 0, time.Minute},
	} {
		if longest, row := c.Longest(c.Outage); c.Shortest(c.Outage) != c.shortest || longest != c.longest || row == nil != (longest == 0) {
			t.Errorf("%s: it waits from %v to %v, by the row %v", name, c.Shortest(c.Outage), longest, row)
		}
	}
	o := Outage{MayHaveMore: true, ClusterHasLoss: true}
	if usual.PassOver(o, time.Second) != nil || usual.PassOver(o, time.Minute) != exemption.WaitEnded {
		t.Error("an election may pass a replica over exactly when the wait has ended")
	}
	if row := usual.PassOver(Outage{MayHaveMore: true}, time.Hour); row != nil {
		t.Errorf("%v allows a loss, although no log has lost records", row)
	}
}

func TestAllowsLoss(t *testing.T) {
	r, _ := started(1, 4)
	r.Set(4, Stopping, Stopping)
	online, offline, forgotten, stopping := Copy{Broker: 1}, Copy{Broker: 2}, Copy{Broker: 3, Forgotten: true}, Copy{Broker: 4}
	ended, unclean := exemption.WaitEnded, exemption.UncleanAllowed
	for name, c := range map[string]struct {
		Election
		copies []Copy
		want   *exemption.Row
	}{
		"a controller has deleted the last copy": {Election{PassOver: ended}, nil, nil},
		"only the forgotten broker has it":       {Election{}, []Copy{forgotten}, exemption.OnlyForgotten},
		"an offline broker has it, too":          {Election{}, []Copy{forgotten, offline}, nil},
		"the wait for that one has ended":        {Election{PassOver: ended}, []Copy{forgotten, offline}, ended},
		"an online broker has it":                {Election{PassOver: ended}, []Copy{offline, online}, nil},
		"a broker that shuts down is awaited":    {Election{}, []Copy{stopping}, nil},
		"but only like an offline one":           {Election{PassOver: ended}, []Copy{stopping}, ended},
		"its log has diverged from the leader's": {Election{}, []Copy{{Broker: 1, Diverged: true}}, exemption.Diverged},
		"an unknown log leads after the wait":    {Election{PassOver: ended}, []Copy{{Broker: 1, Outranked: true}}, exemption.UnmeasuredLeads},
		"but not before":                         {Election{}, []Copy{{Broker: 1, Outranked: true}}, nil},
		"its directory has failed":               {Election{}, []Copy{{Broker: 2, NotAwaited: true}}, exemption.NotAwaited},
		"it has fetched without a session":       {Election{}, []Copy{{Broker: 2, Unseen: true}}, exemption.OneCopy},
		"but it is online again":                 {Election{}, []Copy{{Broker: 1, Unseen: true}}, nil},
		"it has only just registered":            {Election{PassOver: ended, Notice: time.Minute}, []Copy{online}, ended},
		"no in-sync replica is online":           {Election{PassOver: unclean, LikeKafka: true, ISR: []int32{2}}, []Copy{online}, unclean},
		"an in-sync replica is online":           {Election{PassOver: unclean, LikeKafka: true, ISR: []int32{1}}, []Copy{online}, nil},
	} {
		c.At = at(10)
		if got := r.AllowsLoss(c.Election, c.copies); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestOpenFaultsCrowdOutNoFailure(t *testing.T) {
	defer func(all []OpenFault) { openFaults = all }(openFaults)
	openFaults = []OpenFault{{"jobs", "a job is slow", regexp.MustCompile(`is slow`)}}
	var kept []string
	for range 2 * mostViolations {
		kept = Keep(kept, "the job is slow")
	}
	if kept = Keep(kept, "a record is lost"); !slices.Equal(kept, []string{"the job is slow", "a record is lost"}) {
		t.Errorf("the run keeps %q", kept)
	}
}
