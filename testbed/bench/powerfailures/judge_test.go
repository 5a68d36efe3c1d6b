package main

import (
	"strings"
	"testing"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
)

var (
	orders0  = load.Target{Topic: orders}
	offsets0 = load.Target{Topic: kafka.OffsetsTopic}
)

// logOf has an entry for each character. + is a commit marker, and - an abort marker.
func logOf(t load.Target, text string) (log []entry) {
	for i, c := range text {
		e := entry{id: string(c)}
		switch {
		case c == '+':
			e = entry{id: text[:i+1], kind: commitMarker}
		case c == '-':
			e = entry{id: text[:i+1], kind: abortMarker}
		case t == offsets0:
			e.kind = fromCoordinator
		}
		log = append(log, e)
	}
	return log
}

// disksOf reads the logs of one partition on brokers 1, 2 and 3, such as "abc,ab,".
func disksOf(t load.Target, text string) disks {
	d := disks{}
	for i, log := range strings.Split(text, ",") {
		d[i+1] = logs{t: logOf(t, log)}
	}
	return d
}

func observe(t load.Target, acknowledged, before, after, final string) observation {
	o := observation{before: disksOf(t, before), after: disksOf(t, after), final: logs{t: logOf(t, final)}}
	for _, c := range acknowledged {
		o.acknowledged = append(o.acknowledged, record{t, string(c)})
	}
	return o
}

func TestHoldersOfLostRecords(t *testing.T) {
	for _, c := range []struct {
		name, acknowledged, after, final string
		late                             []int
		want                             losses
	}{
		{name: "the best log leads", acknowledged: "abcd", after: "ab,abcd,", final: "abcd"},
		{name: "an empty disk leads", acknowledged: "abcd", after: "ab,abcd,", want: losses{timelyBroker: 4}},
		{name: "no log is complete", acknowledged: "abcd", after: "ab,abc,a", final: "abc", want: losses{noDisk: 1}},
		{name: "the best log is late", acknowledged: "abcd", after: "ab,a,abcd", late: []int{3}, final: "ab", want: losses{lateBroker: 2}},
		{name: "one of each", acknowledged: "abcd", after: "a,ab,abc", late: []int{3}, final: "a", want: losses{1, 1, 1}},
		{name: "not acknowledged", acknowledged: "ab", after: "ab,abcd,", final: "ab"},
		{name: "written after the damage", acknowledged: "abcdx", after: "abcd,,", final: "abcd", want: losses{timelyBroker: 1}},
		{name: "offsets used again", acknowledged: "abcdxy", after: "ab,abcd,", final: "abxy", want: losses{timelyBroker: 2}},
	} {
		o := observe(orders0, c.acknowledged, "abcd,abcd,abcd", c.after, c.final)
		o.late = c.late
		v := new(judge).judge(o)
		if v.records != c.want || v.partitions[orders0] != c.want || (len(v.evidence) > 0) != (c.want[timelyBroker] > 0) {
			t.Errorf("%s: %+v, want %v", c.name, v, c.want)
		}
	}
}

func TestEachLossCountsOnce(t *testing.T) {
	var j judge
	j.judge(observe(orders0, "abc", "abc,abc,abc", "ab,ab,ab", "ab"))
	if v := j.judge(observe(orders0, "x", "abx,abx,abx", "a,abx,a", "a")); v.records != (losses{timelyBroker: 2}) {
		t.Errorf("%v, want b and x, which a timely broker had", v.records)
	}
}

func TestInternalRecordsCountIfAllReplicasHadThem(t *testing.T) {
	v := new(judge).judge(observe(offsets0, "", "abcd,abcd,abc", "a,abcd,", "a"))
	if v.internal != (losses{timelyBroker: 2}) || v.records != (losses{}) || len(v.evidence) != 1 {
		t.Errorf("%+v, want the loss of b and c", v)
	}
}

func TestBrokenTransactions(t *testing.T) {
	for _, c := range []struct {
		end    outcome
		final  [partitions]string
		broken int
	}{
		{committed, [...]string{"a+", "a+", "a+"}, 0},
		{committed, [...]string{"a+", "a+", ""}, 1},
		{committed, [...]string{"a+", "a+", "a"}, 1},
		{committed, [...]string{"a+", "a+", "ab-"}, 1},
		{committed, [...]string{"", "", ""}, 1},
		{aborted, [...]string{"a-b+", "a", ""}, 0},
		{aborted, [...]string{"a-b+", "a-b+", "ab+"}, 1},
		{uncertain, [...]string{"a+", "a+", "a+"}, 0},
		{uncertain, [...]string{"a-", "a-", "a"}, 0},
		{uncertain, [...]string{"a+", "a-", "a+"}, 1},
	} {
		o := observation{transactions: map[string]outcome{"a": c.end}, final: logs{}}
		for i, target := range targets(payments) {
			o.final[target] = logOf(target, c.final[i])
		}
		var j judge
		if v := j.judge(o); v.broken != (harm{c.broken, c.broken}) || len(v.evidence) != c.broken {
			t.Errorf("outcome %d, logs %q: %+v, want %d broken", c.end, c.final, v, c.broken)
		}
		if v := j.judge(observation{final: o.final}); v.broken.all != 0 {
			t.Errorf("outcome %d, logs %q: it counts again after the next failure", c.end, c.final)
		}
	}
}

func TestMarkerEndsOnlyItsProducersTransaction(t *testing.T) {
	ids := committedIn([]entry{{id: "a", producer: 1}, {id: "b", producer: 2}, {kind: commitMarker, producer: 2}})
	if ids["a"] || !ids["b"] {
		t.Errorf("committed: %v, want only b", ids)
	}
}

func TestOffsetsThatWentBack(t *testing.T) {
	for after, want := range map[string]harm{"a,ab,a": {2, 2}, "a,a,a": {2, 0}} {
		o := observe(offsets0, "", "ab,ab,ab", after, "a")
		o.commits = map[position]int64{{group: "same"}: 5, {group: "ahead"}: 5, {group: "back"}: 5, {group: "missing"}: 5}
		o.offsets = map[position]int64{{group: "same"}: 5, {group: "ahead"}: 6, {group: "back"}: 4}
		if got := new(judge).judge(o).wentBack; got != want {
			t.Errorf("disks %q: %+v, want %+v", after, got, want)
		}
	}
}
