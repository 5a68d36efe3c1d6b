package unclean

//tier:background The package has no goroutines and no clock.

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"baton/partition/election"
)

// knownLog is a log whose last epoch is known.
type knownLog struct {
	epoch int32
	end   int64
}

func (a knownLog) ahead(b knownLog) bool {
	return a.epoch > b.epoch || a.epoch == b.epoch && a.end > b.end
}

// possibleLogs returns a log for each epoch in the range of l.
func possibleLogs(l election.Log) (out []knownLog) {
	for e := l.Last.Min; e <= l.Last.Max; e++ {
		out = append(out, knownLog{e, l.End})
	}
	return out
}

func logs(epochs int32, ends int64) (out []election.Log) {
	for lo := range epochs {
		for hi := lo; hi < epochs; hi++ {
			for end := range ends {
				out = append(out, election.Log{End: end + 1, Last: election.Epochs{Min: lo, Max: hi}})
			}
		}
	}
	return out
}

// TestCompareForAllPossibleEpochs compares all pairs of logs that the two epoch ranges allow.
func TestCompareForAllPossibleEpochs(t *testing.T) {
	for _, a := range logs(4, 4) {
		for _, b := range logs(4, 4) {
			var ahead, behind bool
			for _, x := range possibleLogs(a) {
				for _, y := range possibleLogs(b) {
					ahead, behind = ahead || x.ahead(y), behind || y.ahead(x)
				}
			}
			want := election.Unknown
			switch {
			case ahead && !behind:
				want = election.Ahead
			case behind && !ahead:
				want = election.Behind
			case !ahead && !behind && a.Last.Known() && b.Last.Known():
				want = election.Equal
			}
			if got := election.Compare(a, b); got != want {
				t.Fatalf("%+v with %+v: %d, want %d", a, b, got, want)
			}
			chosen := Choose([]Candidate{{ID: 0, Log: &a}, {ID: 1, Log: &b}}, Selection{By: Longest}).Leader
			if want == election.Ahead && chosen != 0 || want == election.Behind && chosen != 1 {
				t.Fatalf("%+v with %+v: the choice of %d does not agree with %d", a, b, chosen, want)
			}
		}
	}
}

// TestNoLogIsAheadOfCertainChoice checks all sets of three live replicas, some of them without a measured log.
func TestNoLogIsAheadOfCertainChoice(t *testing.T) {
	all := []*election.Log{nil}
	for _, l := range logs(3, 2) {
		all = append(all, &l)
	}
	sure := 0
	for _, a := range all {
		for _, b := range all {
			for _, c := range all {
				live := []Candidate{{ID: 3, Log: a}, {ID: 1, Log: b}, {ID: 2, Log: c}}
				for _, w := range []Selection{{By: Longest}, {By: First}, {By: ByID, ID: 2}} {
					ch := Choose(live, w)
					checkChoice(t, live, w, ch)
					if len(ch.Doubts) == 0 {
						sure++
					}
				}
			}
		}
	}
	if sure == 0 {
		t.Error("no choice is certain")
	}
}

func checkChoice(t *testing.T, live []Candidate, w Selection, ch Choice) {
	t.Helper()
	notMeasured := slices.ContainsFunc(live, func(c Candidate) bool { return c.Log == nil })
	none := !slices.ContainsFunc(live, func(c Candidate) bool { return c.Log != nil })
	if none && w.By == Longest {
		if ch.Leader != -1 {
			t.Fatalf("%d is chosen as the longest although no log was measured", ch.Leader)
		}
		return
	}
	i := slices.IndexFunc(live, func(c Candidate) bool { return c.ID == ch.Leader })
	if i < 0 {
		t.Fatalf("%v: no replica of %v is chosen", w, live)
	}
	mayBeBehind := false
	if !notMeasured {
		for _, x := range possibleLogs(*live[i].Log) {
			for j := range live {
				for _, y := range possibleLogs(*live[j].Log) {
					mayBeBehind = mayBeBehind || j != i && y.ahead(x)
				}
			}
		}
	}
	if hasDoubts := len(ch.Doubts) > 0; hasDoubts != (notMeasured || mayBeBehind) {
		t.Fatalf("%v: %d chosen, doubts %q; not measured %v, may be behind %v", w, ch.Leader, ch.Doubts, notMeasured, mayBeBehind)
	}
}

func log(epoch int32, end int64) *election.Log {
	return &election.Log{End: end, Last: election.KnownEpoch(epoch)}
}

func TestChoose(t *testing.T) {
	longerButOlder := []Candidate{{ID: 1, Log: log(4, 2000)}, {ID: 2, Log: log(5, 900)}}
	unknownEpoch := []Candidate{{ID: 1, Log: &election.Log{End: 2000, Last: election.Epochs{Min: 4, Max: 6}}}, {ID: 2, Log: log(5, 900)}}
	notMeasured := []Candidate{{ID: 1, Silent: "timed out"}, {ID: 2, Log: log(5, 900)}}
	for _, c := range []struct {
		name, which string
		live        []Candidate
		leader      int32
		doubts      string // a part of them
	}{
		{"the longer log has an older epoch", "longest", longerButOlder, 2, ""},
		{"the longer log, by its id", "1", longerButOlder, 1, "2 has more: last epoch 5, end 900, and 1 has last epoch 4, end 2000"},
		{"Kafka's own choice", "first", longerButOlder, 1, "2 has more"},
		{"epochs overlap", "longest", unknownEpoch, 1, "epoch unknown: 2 may have more than 1"},
		{"one replica was not measured", "longest", notMeasured, 2, "1 could not be measured: timed out"},
		{"that replica, by its id", "1", notMeasured, 1, "1 could not be measured"},
		{"no replica was measured", "longest", notMeasured[:1], -1, "no live replica could be measured"},
		{"no replica was measured, first", "first", notMeasured[:1], 1, "1 could not be measured"},
		{"not live", "7", notMeasured, -1, "7 is not a live replica"},
		{"no replica is live", "longest", nil, -1, "no replica is live"},
		{"equal logs: the preferred replica", "longest", []Candidate{{ID: 9, Log: log(5, 9)}, {ID: 1, Log: log(5, 9)}}, 9, ""},
	} {
		w, err := ParseSelection(c.which)
		if err != nil {
			t.Fatal(err)
		}
		got := Choose(c.live, w)
		text := strings.Join(got.Doubts, "; ")
		if got.Leader != c.leader || (text == "") != (c.doubts == "") || !strings.Contains(text, c.doubts) {
			t.Errorf("%s: %d, %q; want %d, %q", c.name, got.Leader, text, c.leader, c.doubts)
		}
	}
	for _, bad := range []string{"", "-1", "Longest", "1x", "99999999999"} {
		if _, err := ParseSelection(bad); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

// TestDivergesAt: two logs are the same up to the end of the newest epoch that both have, in the log with fewer
// records of it.
func TestDivergesAt(t *testing.T) {
	c := func(end int64, h ...election.EpochEntry) Candidate {
		return Candidate{Log: &election.Log{End: end}, History: h}
	}
	for _, tc := range []struct {
		name string
		a, b Candidate
		want int64 // -1: not known
	}{
		{"a later leader, elected without the other log's last records", c(90, began(0, 0)), c(65, began(0, 0), began(2, 60)), 60},
		{"one log is a prefix of the other", c(40, began(0, 0)), c(65, began(0, 0), began(2, 60)), 40},
		{"later epochs in both logs", c(90, began(1, 0), began(4, 70)), c(80, began(1, 0), began(3, 50), began(5, 60)), 50},
		{"equal logs", c(9, began(1, 3)), c(9, began(1, 3)), 9},
		{"no epoch in common", c(9, began(1, 3)), c(9, began(2, 3)), -1},
		{"no history", c(9), c(9, began(2, 3)), -1},
		{"not measured", Candidate{}, c(9, began(2, 3)), -1},
	} {
		for _, x := range [][2]Candidate{{tc.a, tc.b}, {tc.b, tc.a}} {
			got, known := DivergesAt(x[0], x[1])
			if known != (tc.want >= 0) || known && got != tc.want {
				t.Errorf("%s: %d, %v, want %d", tc.name, got, known, tc.want)
			}
		}
	}
}

func TestLoss(t *testing.T) {
	c := Candidate{ID: 2, Log: &election.Log{Start: 100, End: 1000, Last: election.KnownEpoch(5)}}
	longer := Candidate{ID: 3, Log: &election.Log{Start: 100, End: 1200, Last: election.KnownEpoch(5)}}
	stale := Candidate{ID: 4, Log: &election.Log{End: 3000, Last: election.KnownEpoch(4)}}
	wrong := Candidate{ID: 5, Log: log(4, 1300), History: election.History{began(2, 0), began(4, 800)}}
	right := Candidate{ID: 6, Log: log(5, 1000), History: election.History{began(2, 0), began(4, 800), began(5, 930)}}
	kept := func(end int64, epoch int32) *Sample {
		return &Sample{End: end, Most: end, Epoch: epoch, History: []Span{{epoch, Unbounded}}}
	}
	sampled := func(end, most int64, epoch int32, history ...Span) *Sample {
		return &Sample{End: end, Most: most, AgeMS: 720, PaceMS: 95_000, Epoch: epoch, History: history}
	}
	const age = "the leader's log 0.7 s before it was lost"
	const pace = age + ", if it grew no faster than in the 95 s before that"
	for _, tc := range []struct {
		name   string
		live   []Candidate
		leader *Sample
		want   string
		from   string
	}{
		{"no other log", []Candidate{c}, nil, "unknown", ""},
		{"another replica has more records", []Candidate{c, longer}, nil, "at least 200", "replica 3"},
		{"a longer log with an older epoch", []Candidate{c, stale}, nil, "unknown", ""},
		{"a longer log with an older epoch, with histories", []Candidate{right, wrong}, nil, "unknown", ""},
		{"the leader's log itself", []Candidate{c, longer}, kept(1500, 5), "500", "the leader's log"},
		{"the leader's log itself, as long as the candidate's", []Candidate{c}, kept(1000, 5), "0", "the leader's log"},
		{"the leader's log itself, divergence unknown", []Candidate{c}, kept(1500, 4), "500…1400", "the leader's log"},
		{"the leader's log itself, divergence unknown, shorter", []Candidate{c}, kept(900, 4), "0…800", "the leader's log"},
		{"a single sample, so the growth is unknown", []Candidate{c}, sampled(1500, Unbounded, 5), "at least 500", age},
		{"a sample with fewer records than another replica", []Candidate{c, longer}, sampled(1100, Unbounded, 5), "at least 200", "replica 3"},
		{"an idle leader", []Candidate{c}, sampled(1500, 1500, 5), "500", pace},
		{"a busy leader", []Candidate{c}, sampled(1500, 1530, 5), "500…530", pace},
		{"a busy leader, and the candidate has newer records than the sample", []Candidate{c}, sampled(990, 1020, 5), "0…20", pace},
		{"a busy leader, and another replica has newer records than the sample", []Candidate{c, longer}, sampled(1100, 1300, 5), "200…300", pace + ", and replica 3"},
		{"the log grew faster than before", []Candidate{c, longer}, sampled(1100, 1150, 5), "200", pace + ", and replica 3"},
		{"the candidate ends in the epoch before the leader's", []Candidate{c}, sampled(1500, 1500, 7, Span{7, 1200}, Span{5, Unbounded}), "500", pace},
		{"the same, with records that the leader never had", []Candidate{c}, sampled(1500, 1500, 7, Span{7, 900}, Span{5, Unbounded}), "600", pace},
		{"the leader already led in the candidate's epoch", []Candidate{c}, sampled(1500, 1500, 7, Span{4, 900}), "500", pace},
		{"the candidate's epoch is not in the leader's history", []Candidate{c}, sampled(1500, 1500, 9, Span{9, 1200}, Span{8, 950}, Span{6, 940}), "560…1400", pace},
		{"an epoch without records in the leader's log", []Candidate{c}, sampled(1500, 1500, 9, Span{9, 950}, Span{4, Unbounded}), "550…1400", pace},
	} {
		got := EstimateLoss(c, tc.live, tc.leader)
		if got.String() != tc.want || got.From != tc.from {
			t.Errorf("%s: %v (%s), want %s (%s)", tc.name, got, got.From, tc.want, tc.from)
		}
	}
	if got := EstimateLoss(wrong, []Candidate{right, wrong}, nil); got.String() != "at least 70" {
		t.Errorf("the longer log, which diverges: %v, want at least 70", got)
	}
	if got := EstimateLoss(Candidate{ID: 2}, nil, kept(5, 5)); got.Known {
		t.Errorf("the loss of a replica that was not measured: %v", got)
	}
}

// logRecord is a record: its leader epoch, and an id that no other record has.
type logRecord struct {
	epoch int32
	id    int
}

// randomReplicas simulates three replicas over some leader epochs. In each epoch one replica leads and writes, and
// others copy. begun is the history of the last leader, which has led without interruption in the newest reign epochs
// of it.
func randomReplicas(r *rand.Rand) (logs [3][]logRecord, leader int, epoch int32, begun []Span, reign int) {
	for epoch = range int32(1 + r.IntN(6)) {
		was := leader
		if leader = r.IntN(3); leader != was || epoch == 0 {
			begun, reign = nil, 0
			for at, rec := range logs[leader] {
				if len(begun) == 0 || begun[0].Epoch != rec.epoch {
					begun = append([]Span{{rec.epoch, int64(at)}}, begun...)
				}
			}
		}
		own := &logs[leader]
		begun, reign = append([]Span{{epoch, int64(len(*own))}}, begun...), reign+1
		for range r.IntN(4) {
			*own = append(*own, logRecord{epoch, r.Int()})
		}
		for id := range logs {
			if id != leader && r.IntN(2) == 0 {
				common := commonLength(logs[id], *own)
				upTo := common + r.IntN(len(*own)-common+1)
				logs[id] = slices.Clone((*own)[:upTo])
			}
		}
	}
	return logs, leader, epoch, begun, reign
}

func commonLength(a, b []logRecord) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// TestLossIsWithinEstimate simulates many partitions, removes the leader, and compares the real loss with the
// estimate from a sample that is older than the failure and has a part of the leader's history.
func TestLossIsWithinEstimate(t *testing.T) {
	exact := 0
	for seed := range uint64(20_000) {
		r := rand.New(rand.NewPCG(seed, 1))
		logs, leader, epoch, history, reign := randomReplicas(r)
		whole := logs[leader]
		end := len(whole) - r.IntN(min(3, len(whole)+1))
		known := history[r.IntN(reign):] // an older and incomplete measurement
		known = known[:r.IntN(len(known)+1)]
		if len(known) > 0 && r.IntN(2) == 0 {
			known = slices.Clone(known)
			known[len(known)-1].Start = Unbounded
		}
		s := &Sample{End: int64(end), Most: int64(len(whole) + r.IntN(2)), AgeMS: 5, Epoch: epoch, History: known}
		for id, l := range logs {
			if id == leader {
				continue
			}
			c := Candidate{ID: int32(id), Log: &election.Log{End: int64(len(l)), Last: election.KnownEpoch(election.NoEpoch)}}
			if len(l) > 0 {
				c.Log.Last = election.KnownEpoch(l[len(l)-1].epoch)
			}
			got, real := EstimateLoss(c, nil, s), int64(len(whole)-commonLength(l, whole))
			if real < got.Min || real > got.Max {
				t.Fatalf("seed %d: %d lost, estimated %v: leader %v, candidate %v, history %v of %v", seed, real, got, whole, l, known, history)
			}
			if got.Min == got.Max {
				exact++
			}
		}
	}
	t.Logf("exact: %d of 40000", exact)
	if exact < 5_000 {
		t.Errorf("only %d of 40000 are exact", exact)
	}
}

func began(epoch int32, at int64) election.EpochEntry {
	return election.EpochEntry{Epoch: epoch, Offset: at}
}
