package usage

//tier:background The package has no goroutines and no clock.

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/internal/units"
	"baton/partition"
	"baton/testbed/kit/tier"
)

var start = time.Date(2026, 11, 23, 0, 0, 0, 0, time.UTC)

// world has one partition, t-0, and a round each minute.
type world struct {
	h   *History
	now time.Time
}

// Sizes that stand for no log, and for no answer.
const none, silent = -1, -2

// round reports a size for each of the brokers 1, 2 and so on. Each has a disk of 1 TB.
func (w *world) round(sizes ...int64) {
	if w.now = w.now.Add(time.Minute); w.h == nil {
		w.now = start
	}
	var answers []Answer
	for i, size := range sizes {
		a := Answer{Broker: int32(i) + 1, At: w.now, Dirs: []Dir{{Path: "/d", TotalBytes: units.TB, UsableBytes: units.TB - max(size, 0)}}}
		if size == silent {
			a.Err = "no response"
		} else if size != none {
			a.Dirs[0].Logs = []Log{{ID: partition.ID{Topic: "t"}, Size: size}}
		}
		answers = append(answers, a)
	}
	w.h = w.h.Next(w.now, answers)
}

// document returns a filled snapshot with brokers 1 to 3, in which t-0 has some replicas.
func document(h *History, replicas ...int32) *snapshot.Document {
	d := &snapshot.Document{Taken: h.taken, Brokers: []snapshot.Broker{{ID: 1}, {ID: 2}, {ID: 3}},
		Topics: []snapshot.Topic{{Name: "t", Partitions: []snapshot.Partition{{Replicas: replicas, ISR: replicas, Leader: replicas[0]}}}}}
	h.FillBrokers(d, func(int32) int64 { return 0 })
	h.FillPartitions(d)
	return d
}

func near(got, want int64) bool { return math.Abs(float64(got-want)) <= 0.01*float64(want) }

func TestLastTrafficShowsThatWritesHaveStopped(t *testing.T) {
	var w world
	for i, c := range []struct {
		sizes []int64
		want  int64 // -1: unknown
	}{
		{[]int64{0, 0}, -1},
		{[]int64{60_000, 60_000}, 1000},
		{[]int64{10, 10}, 1000}, // retention hides the growth
		{[]int64{10, 10}, 0},
		{[]int64{120_010, silent, none}, 2000},
		{[]int64{silent, silent, none}, 0},
		{[]int64{silent, silent, silent}, -1},
	} {
		w.round(c.sizes...)
		got, known := w.h.LastTraffic()
		if known != (c.want >= 0) || known && got != (Traffic{From: w.now.Add(-time.Minute), Until: w.now, BytesIn: c.want}) {
			t.Errorf("round %d: %+v, %t, want %d", i, got, known, c.want)
		}
		if !known || c.sizes[0] == silent {
			continue
		}
		d := document(w.h, 1, 2)
		report, err := Summarize(d, 0)
		broker, topic := report.WithLastTraffic().Brokers[0], ListTopics(d).WithLastTraffic().Topics[0]
		if err != nil || broker.BytesIn != c.want || broker.LeaderBytesIn != c.want || topic.BytesIn != c.want {
			t.Errorf("round %d: %+v, %+v, %v, want %d", i, broker, topic, err, c.want)
		}
		if report.Brokers[0].BytesIn == 0 {
			t.Errorf("round %d: the shared report has lost its moving average", i)
		}
	}
}

// In each case, producers write 1,000 bytes a second, which is 60,000 in a round.
func TestTraffic(t *testing.T) {
	const step = 60_000
	for name, sizes := range map[string]func(n int64) []int64{
		"steady": func(n int64) []int64 { return []int64{n * step, n * step, n * step} },
		"retention shrinks the logs in different rounds": func(n int64) []int64 {
			return []int64{n % 5 * step, (n + 2) % 5 * step}
		},
		"one of two followers catches up": func(n int64) []int64 { return []int64{1e9 + n*step, 1e9 + n*step, n * 50 * step} },
		"the only follower catches up":    func(n int64) []int64 { return []int64{1e9 + n*step, n * 50 * step} },
		"one of two followers is stuck":   func(n int64) []int64 { return []int64{n * step, n * step, 0} },
		"one replica gets two copies": func(n int64) []int64 {
			if n < 3 {
				return []int64{1e9 + n*step, none, none}
			}
			return []int64{1e9 + n*step, n * 50 * step, n * 50 * step}
		},
		"the only replica is replaced": func(n int64) []int64 {
			if n < 3 {
				return []int64{n * step, none}
			}
			return []int64{none, n * step}
		},
		"the only replica is replaced by a copy that takes some rounds": func(n int64) []int64 {
			switch {
			case n < 3:
				return []int64{1e9 + n*step, none}
			case n < 6:
				return []int64{1e9 + n*step, n * 1e8}
			}
			return []int64{none, 1e9 + n*step}
		},
		"the only broker is silent for a while": func(n int64) []int64 {
			if 3 < n && n < 9 {
				return []int64{silent}
			}
			return []int64{n * step}
		},
	} {
		var w world
		for n := range int64(12) {
			w.round(sizes(n)...)
			if p := document(w.h, 1, 2).Topics[0].Partitions[0]; n > 0 && (!near(p.BytesIn, 1000) || !near(p.RecentBytesIn, 1000)) {
				t.Errorf("%s, round %d: %d bytes a second, and %d recently", name, n, p.BytesIn, p.RecentBytesIn)
			}
		}
	}
}

func TestTrafficIsMeasuredAgainAfterAllReplicasHaveMoved(t *testing.T) {
	var w world
	w.round(1e9, none)
	w.round(1e9, 1e8)
	for n := range int64(30) {
		w.round(none, 1e9+n*60_000)
	}
	if p := document(w.h, 2).Topics[0].Partitions[0]; !near(p.RecentBytesIn, 1000) {
		t.Errorf("%d bytes a second, want 1,000", p.RecentBytesIn)
	}
}

func TestAnInterruptedCopyIsNoTraffic(t *testing.T) {
	for name, sizes := range map[string][]int64{
		"the receiver does not answer": {none, silent},
		"the source does not answer":   {silent, 1e8},
		"the copy pauses":              {1e9, 1e8},
	} {
		var w world
		w.round(1e9, none)
		w.round(1e9, 1e8)
		w.round(sizes...)
		w.round(none, 1e9)
		if p := document(w.h, 2).Topics[0].Partitions[0]; p.RecentBytesIn != 0 {
			t.Errorf("%s: an idle partition has %d bytes a second", name, p.RecentBytesIn)
		}
	}
}

func TestASmallerCopyShowsTheTrafficWhileItsSourceDoesNotAnswer(t *testing.T) {
	var w world
	w.round(1e9, none)
	w.round(1e9+120_000, 1e8)
	for n := range int64(40) {
		w.round(silent, 1e8+n*60_000)
	}
	if p := document(w.h, 2, 1).Topics[0].Partitions[0]; !near(p.RecentBytesIn, 1000) {
		t.Errorf("%d bytes a second, want 1,000", p.RecentBytesIn)
	}
}

func TestMeansOfFiveMinutesAndOfADay(t *testing.T) {
	var w world
	var size int64
	for n := range 25*60 + 1 {
		if size += 60_000; n > 24*60 {
			size += 24 * 60_000
		}
		w.round(size)
	}
	if p := document(w.h, 1).Topics[0].Partitions[0]; !near(p.RecentBytesIn, 25_000) || !near(p.BytesIn, 1980) {
		t.Errorf("an hour after the traffic rose from 1,000 to 25,000: %d recently, %d in the day", p.RecentBytesIn, p.BytesIn)
	}
}

func TestForecast(t *testing.T) {
	const step = 10 * units.GB / 60 // 10 GB an hour
	for name, c := range map[string]struct {
		rounds int64
		sizes  func(n int64) []int64
		hours  int64 // until the disk of broker 1 is full; 0: not within a year
	}{
		"steady growth":     {120, func(n int64) []int64 { return []int64{550*units.GB + n*step} }, 43},
		"less than an hour": {59, func(n int64) []int64 { return []int64{550*units.GB + n*step} }, 0},
		"retention deletes what is written": {25 * 60, func(n int64) []int64 {
			return []int64{900*units.GB + n%7*step}
		}, 0},
		"bursts that retention deletes": {25 * 60, func(n int64) []int64 {
			return []int64{900*units.GB + n%70/10*step}
		}, 0},
		"growth in bursts":           {24 * 60, func(n int64) []int64 { return []int64{330*units.GB + n/10*10*step} }, 43},
		"the growth ended a day ago": {28 * 60, func(n int64) []int64 { return []int64{900*units.GB + min(n, 180)*step} }, 0},
		"a copy arrives": {120, func(n int64) []int64 {
			if n < 10 {
				return []int64{none, 900 * units.GB}
			}
			return []int64{min(n*10, 900) * units.GB, 900 * units.GB}
		}, 0},
	} {
		var w world
		for n := range c.rounds + 1 {
			w.round(c.sizes(n)...)
		}
		disk := Disks(document(w.h, 1).Broker(1))[0]
		in, _ := disk.FullIn()
		if in > 365*day {
			in = 0
		}
		if int64(in.Round(time.Hour).Hours()) != c.hours || disk.FillsUp() != (c.hours > 0) {
			t.Errorf("%s: full in %v, want %d hours; %+v", name, in, c.hours, disk)
		}
	}
}

func TestAnAnswerWithoutDirectoriesIsNoEmptyBroker(t *testing.T) {
	var w world
	w.round(100, 100, none)
	now := start.Add(time.Minute)
	d := document(w.h.Next(now, []Answer{{Broker: 1, At: now}, {Broker: 3, At: now, Dirs: []Dir{{Path: "/d"}}}}), 1, 2)
	if sizes := d.Topics[0].Partitions[0].Sizes; !slices.Equal(sizes, []int64{-1, -1}) || d.Brokers[0].LogDirs != nil {
		t.Errorf("sizes %v, directories %v", sizes, d.Brokers[0].LogDirs)
	}
	r, err := Summarize(d, 1)
	if err != nil || r.Brokers[0].Unknown != Denied || r.Brokers[1].Unknown == "" || r.Brokers[2].Unknown != "" ||
		r.Uneven != "" || r.Partitions[0].Bytes != snapshot.UnknownSize {
		t.Errorf("%+v, %v", r, err)
	}
	if _, err := Summarize(&snapshot.Document{}, 1); !errors.Is(err, ErrUnknown) {
		t.Errorf("without a load: %v", err)
	}
}

func TestDisks(t *testing.T) {
	log := func(n int32, size int64) []Log { return []Log{{ID: partition.ID{Topic: "t", Number: n}, Size: size}} }
	h := (*History)(nil).Next(start, []Answer{
		{Broker: 1, At: start, Dirs: []Dir{{Path: "/a", TotalBytes: units.TB, UsableBytes: 400 * units.GB},
			{Path: "/b", TotalBytes: units.TB, UsableBytes: 400*units.GB - 4096, Logs: log(0, 7)},
			{Path: "/c", TotalBytes: units.TB, UsableBytes: 300 * units.GB}, {Path: "/d", Err: "failed"}}},
		{Broker: 2, At: start, Dirs: []Dir{{Path: "/a", Logs: log(0, 5)}, {Path: "/b", Logs: log(1, 6)}, {Path: "/c", Err: "failed"}}}})
	d := document(h, 2, 1)
	if p := d.Topics[0].Partitions[0]; !slices.Equal(p.Sizes, []int64{5, 7}) || !slices.Equal(p.Dirs, []int32{0, 1}) {
		t.Errorf("sizes %v in the directories %v", p.Sizes, p.Dirs)
	}
	d.Brokers[1].CapacityBytes = 300
	for id, want := range map[int32][]Disk{
		1: {{Paths: []string{"/a", "/b"}, TotalBytes: units.TB, UsedBytes: 600*units.GB + 4096}, // the fuller reading counts
			{Paths: []string{"/c"}, TotalBytes: units.TB, UsedBytes: 700 * units.GB}, {Paths: []string{"/d"}, Error: "failed"}},
		2: {{Paths: []string{"/a", "/b"}, TotalBytes: 200, UsedBytes: 11}, {Paths: []string{"/c"}, Error: "failed"}},
		3: nil,
	} {
		if got := Disks(d.Broker(id)); !reflect.DeepEqual(got, want) {
			t.Errorf("broker %d: %+v, want %+v", id, got, want)
		}
	}
}

func TestLeftovers(t *testing.T) {
	var h *History
	id := func(topic string, n int32) partition.ID { return partition.ID{Topic: topic, Number: n} }
	for n := range int64(11) {
		now := start.Add(time.Duration(n) * time.Minute)
		h = h.Next(now, []Answer{
			{Broker: 1, At: now, Dirs: []Dir{
				{Path: "/a", Logs: []Log{{id("t", 0), 90, false}, {id("t", 1), 8, false}, {id("old", 0), 9, false}}},
				{Path: "/b", Logs: []Log{{id("t", 0), 7, true}}}}},
			{Broker: 2, At: now, Dirs: []Dir{{Path: "/a", Logs: []Log{{id("t", 0), 6, false}}},
				{Path: "/b", Logs: []Log{{id("t", 0), n, true}}}}}})
	}
	d := document(h, 1)
	var got []string
	for _, l := range d.Load.Leftovers {
		got = append(got, fmt.Sprintf("%s-%d@%d%s:%t", l.Topic, l.Partition, l.Broker, l.Path, l.Future))
	}
	if want := "old-0@1/a:false t-1@1/a:false t-0@1/b:true t-0@2/a:false"; strings.Join(got, " ") != want || d.Load.LeftoverBytes != 30 {
		t.Errorf("leftovers %v of %d bytes, want %s", got, d.Load.LeftoverBytes, want)
	}
	if got := d.Topics[0].Partitions[0].Leftovers; len(got) != 1 || got[0].Broker != 2 || got[0].Path != "/a" {
		t.Errorf("t-0 has the leftovers %+v", got)
	}
	if size := d.Topics[0].Partitions[0].Size(0); size != 90 {
		t.Errorf("the replica has %d bytes; its future log does not count", size)
	}
	d.Topics[0].Unreadable, d.Topics[0].Partitions = "invalid JSON", nil
	if h.FillPartitions(d); d.Load.LeftoverCount != 2 {
		t.Errorf("the logs of a topic with an invalid znode are leftovers: %+v", d.Load.Leftovers)
	}
	d.Only = []string{"t"}
	h.FillBrokers(d, func(int32) int64 { return 0 })
	if h.FillPartitions(d); d.Load.LeftoverCount != 0 {
		t.Errorf("the logs of topics that were not requested are leftovers: %+v", d.Load.Leftovers)
	}
}

// emptyRound has 100 brokers with four disks each.
func emptyRound(now time.Time) []Answer {
	answers := make([]Answer, 100)
	for i := range answers {
		answers[i] = Answer{Broker: int32(i), At: now,
			Dirs: []Dir{{Path: "/data-1"}, {Path: "/data-2"}, {Path: "/data-3"}, {Path: "/data-4"}}}
	}
	return answers
}

// largeRound adds 100,000 partitions with three replicas each.
func largeRound(now time.Time, partitionsOfTopic int) []Answer {
	answers := emptyRound(now)
	var name string
	for p := range 100_000 {
		if p%partitionsOfTopic == 0 {
			name = fmt.Sprint("payments.events.", p)
		}
		for r := range 3 {
			dir := &answers[(p+r)%100].Dirs[p/100%4]
			dir.Logs = append(dir.Logs, Log{ID: partition.ID{Topic: name, Number: int32(p % partitionsOfTopic)}, Size: now.Unix()})
		}
	}
	return answers
}

func heapBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestMemory(t *testing.T) {
	tier.Need(t, tier.CI) // it takes some seconds
	for _, partitionsOfTopic := range []int{1, 10} {
		before := heapBytes()
		var h *History
		for n := range 98 { // the forecasts get all points of a day
			now := start.Add(time.Duration(n) * pointEvery)
			h = h.Next(now, emptyRound(now))
		}
		for range 2 {
			now := h.taken.Add(time.Minute)
			h = h.Next(now, largeRound(now, partitionsOfTopic))
		}
		kept := heapBytes() - before
		t.Logf("100,000 partitions in topics of %d: %d bytes", partitionsOfTopic, kept)
		if kept > 10*units.MB || len(h.parts) != 100_000 {
			t.Errorf("topics of %d: %d bytes for %d partitions", partitionsOfTopic, kept, len(h.parts))
		}
	}
}

func BenchmarkRound100000(b *testing.B) {
	h, answers := (*History)(nil).Next(start, largeRound(start, 10)), largeRound(start.Add(time.Minute), 10)
	b.ReportAllocs()
	for b.Loop() {
		h.Next(start.Add(time.Minute), answers)
	}
}

func TestDirectoriesThatHaveDifferedStayApart(t *testing.T) {
	var h *History
	for i, c := range []struct {
		a, b  int64 // free GB
		disks int
	}{{500, 500, 1}, {500, 499, 2}, {499, 499, 2}, {499, 499, 2}, {498, 498, 1}} {
		a := Answer{Broker: 1, At: start.Add(time.Duration(i) * time.Minute), Dirs: []Dir{
			{Path: "/a", TotalBytes: units.TB, UsableBytes: c.a * units.GB}, {Path: "/b", TotalBytes: units.TB, UsableBytes: c.b * units.GB}}}
		ofJob, err := h.JobLoad(a, 0)
		h = h.Next(a.At, []Answer{a})
		if disks := Disks(document(h, 1).Broker(1)); err != nil || len(disks) != c.disks || len(ofJob.Disks) != c.disks {
			t.Errorf("round %d: %+v, and for a job %+v, %v", i, disks, ofJob, err)
		}
	}
}

// A round allocates its tables and one list of the replicas, and nothing that grows.
func TestGarbageOfARound(t *testing.T) {
	h, answers := (*History)(nil).Next(start, largeRound(start, 50)), largeRound(start.Add(time.Minute), 50)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	h.Next(start.Add(time.Minute), answers)
	if runtime.ReadMemStats(&after); int64(after.TotalAlloc-before.TotalAlloc) > 13*units.MB {
		t.Errorf("a round with 100,000 partitions allocates %d bytes", after.TotalAlloc-before.TotalAlloc)
	}
}
