package loss

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"baton/partition"
)

var (
	noon = time.Date(2026, 12, 25, 12, 0, 0, 0, time.UTC)
	t0   = partition.ID{Topic: "t"}
)

func at(seconds int32) time.Time { return noon.Add(time.Duration(seconds) * time.Second) }

// elected is an election in t-0 that replaces a leader epoch, as many seconds after noon.
func elected(epoch int32, uncompared ...int32) Elected {
	return Elected{Topic: "t", When: at(epoch), Election: &Election{Created: 7, LeaderEpoch: epoch, Uncompared: uncompared}}
}

func (u Elected) with(change func(*Elected)) Elected {
	u.Election = new(*u.Election)
	change(&u)
	return u
}

func unclean(epoch int32, uncompared ...int32) Elected {
	return elected(epoch, uncompared...).with(func(e *Elected) { e.Unclean, e.Election.Doubt = true, true })
}

func intact(broker int32, lost int64) Compared {
	return Compared{ID: t0, Broker: broker, SinceEpoch: 4, When: at(60), Measured: true, Intact: true, Lost: lost}
}

func damaged(broker int32, lost int64) Compared {
	u := intact(broker, lost)
	u.Intact = false
	return u
}

func ahead(broker int32, lost, beyond int64) Compared {
	u := intact(broker, lost)
	u.Beyond = beyond
	return u
}

func unmeasured(broker int32) Compared {
	return Compared{ID: t0, Broker: broker, SinceEpoch: 4, When: at(60)}
}

func found(second int32, records int64, after time.Time) Found {
	return Found{Entry{Topic: "t", When: at(second), Records: records}, after}
}

// describe returns each entry with its second after noon, and what else the record has.
func describe(r Record) string {
	var parts []string
	for _, e := range r.List {
		text := fmt.Sprintf("%v@%v %d", e.ID(), e.When.Sub(noon).Seconds(), e.Records)
		add := func(is bool, what ...any) {
			if is {
				text += " " + fmt.Sprint(what...)
			}
		}
		add(e.Exact, "exact")
		add(e.Unclean, "unclean")
		add(e.Who != "", "by ", e.Who, ": ", e.Why)
		if open := e.Election; open != nil {
			add(len(open.Uncompared) > 0, "uncompared", open.Uncompared)
			add(len(open.Unmeasured) > 0, "unmeasured", open.Unmeasured)
			add(len(open.Ahead) > 0, "ahead", open.Ahead)
			add(open.Doubt, "doubt")
		}
		parts = append(parts, text)
	}
	for _, u := range r.Unlisted {
		parts = append(parts, fmt.Sprintf("unlisted %d@%v", u.Broker, u.When.Sub(noon).Seconds()))
	}
	if r.Incomplete {
		parts = append(parts, "incomplete")
	}
	return strings.Join(parts, "; ")
}

func TestUpdates(t *testing.T) {
	proven := elected(4, 1).with(func(e *Elected) { e.Records = 9 })
	inDoubt := proven.with(func(e *Elected) { e.Election.Doubt = true })
	confirmed := func(u Compared) Compared { u.Known = 9; return u }
	for name, c := range map[string]struct {
		updates []Update
		want    string
	}{
		"an election": {[]Update{elected(4, 1, 2)}, "t-0@4 0 uncompared[1 2]"},
		"its second record adds what is known then": {[]Update{unclean(4, 1), unclean(4, 1).with(func(e *Elected) {
			e.When, e.Records, e.Who, e.Why = at(5), 3, "ann", "disk"
		})}, "t-0@4 3 unclean by ann: disk uncompared[1] doubt"},
		"its second record lowers no number":      {[]Update{proven, elected(4, 1)}, "t-0@4 9 uncompared[1]"},
		"two elections":                           {[]Update{elected(4, 1), elected(6, 2)}, "t-0@4 0 uncompared[1]; t-0@6 0 uncompared[2]"},
		"another replica is elected in its place": {[]Update{Proposed(proven), elected(4, 2)}, "t-0@4 0 uncompared[2]"},
		"the same epoch of a recreated topic": {[]Update{elected(4, 1), elected(4, 2).with(func(e *Elected) {
			e.When, e.Election.Created = at(9), 8
		})}, "t-0@4 0 uncompared[1]; t-0@9 0 uncompared[2]"},

		"one of two logs is compared":          {[]Update{elected(4, 1, 2), intact(1, 0)}, "t-0@4 0 uncompared[2]"},
		"the leader has all records":           {[]Update{elected(4, 1, 2), intact(1, 0), intact(2, 0)}, ""},
		"the largest difference is the loss":   {[]Update{elected(4, 1, 2), intact(1, 5), intact(2, 3)}, "t-0@4 5 exact"},
		"a log cannot be measured":             {[]Update{elected(4, 1, 2), unmeasured(1), intact(2, 0)}, "t-0@4 0 unmeasured[1]"},
		"an intact log ends a doubt":           {[]Update{unclean(4, 1), intact(1, 0)}, ""},
		"a damaged log ends no doubt":          {[]Update{unclean(4, 1), damaged(1, 0)}, "t-0@4 0 unclean doubt"},
		"a damaged log raises no doubt":        {[]Update{elected(4, 1), damaged(1, 0)}, ""},
		"a damaged log gives a lower bound":    {[]Update{elected(4, 1), damaged(1, 5)}, "t-0@4 5 doubt"},
		"a comparison lowers no proven loss":   {[]Update{inDoubt, intact(1, 2)}, "t-0@4 9 doubt"},
		"records count for the last election":  {[]Update{elected(4, 1), elected(6, 1), intact(1, 5)}, "t-0@6 5 exact"},
		"an earlier election stays open":       {[]Update{elected(2, 1), elected(4, 1), intact(1, 0)}, "t-0@2 0 uncompared[1]"},
		"a confirmed loss does not return":     {[]Update{confirmed(intact(1, 9)), confirmed(unmeasured(2))}, ""},
		"a loss is larger than was confirmed":  {[]Update{confirmed(intact(1, 10))}, "t-0@60 10 exact"},
		"AllCompared ends no listed election":  {[]Update{elected(4, 1), AllCompared{1}}, "t-0@4 0 uncompared[1]"},
		"a loss is found":                      {[]Update{found(30, 5, time.Time{})}, "t-0@30 5"},
		"more is found than was proven":        {[]Update{proven, found(4, 12, time.Time{})}, "t-0@4 12 uncompared[1] doubt"},
		"two Batons find the same loss":        {[]Update{found(30, 5, at(20)), found(31, 8, at(20)), found(32, 6, at(20))}, "t-0@30 8"},
		"a later loss is found":                {[]Update{found(30, 5, at(20)), found(50, 2, at(40))}, "t-0@30 5; t-0@50 2"},
		"less is found than is known exactly":  {[]Update{elected(4, 1), intact(1, 5), found(30, 3, at(0))}, "t-0@4 5 exact"},
		"more is found than was known exactly": {[]Update{elected(4, 1), intact(1, 5), found(30, 6, at(0))}, "t-0@4 6 doubt"},
		"updates were dropped":                 {[]Update{Overflow{}, elected(4, 1), intact(1, 0)}, "incomplete"},

		"records above the high watermark": {[]Update{elected(4, 1), ahead(1, 0, 1)}, "t-0@4 0 unmeasured[1] ahead[{1 1}]"},
		"records on both sides of it":      {[]Update{elected(4, 1), ahead(1, 5, 2)}, "t-0@4 5 unmeasured[1] ahead[{1 2}]"},
		"a sample has covered some":        {[]Update{proven, ahead(1, 5, 7)}, "t-0@4 9 unmeasured[1] ahead[{1 3}]"},
		"a sample has covered all":         {[]Update{inDoubt, ahead(1, 5, 4)}, "t-0@4 9 exact"},
		"another log refutes none": {
			[]Update{unclean(4, 1, 2), ahead(1, 0, 1), intact(2, 0)}, "t-0@4 0 unclean unmeasured[1] ahead[{1 1}]"},
		"they count for the last election": {
			[]Update{elected(4, 1), elected(6, 2), ahead(1, 0, 3)}, "t-0@6 0 uncompared[2] unmeasured[1] ahead[{1 3}]"},
		"they undo no confirmation": {[]Update{ahead(1, 0, 3)}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			if got := describe(Record{}.With(c.updates...)); got != c.want {
				t.Errorf("all at once: %q, want %q", got, c.want)
			}
			var r Record
			for _, u := range c.updates {
				before, next := describe(r), r.With(u)
				if describe(r) != before {
					t.Errorf("%+v has changed the original from %q to %q", u, before, describe(r))
				}
				if r = next; describe(r.With(u)) != describe(r) {
					t.Errorf("%+v once: %q, twice: %q", u, describe(r), describe(r.With(u)))
				}
			}
			if got := describe(r); got != c.want {
				t.Errorf("one by one: %q, want %q", got, c.want)
			}
		})
	}
}

// forPartitions returns an update for each of the first partitions of t.
func forPartitions(n int32, update func(n int32) Update) (all []Update) {
	for i := range n {
		all = append(all, update(i))
	}
	return all
}

// largeIncident has 3,000 elections without broker 1, one in each second.
func largeIncident() []Update {
	return forPartitions(3000, func(n int32) Update { return elected(4, 1).with(func(e *Elected) { e.Partition, e.When = n, at(n) }) })
}

func in(n int32, u Compared) Compared { u.ID.Number = n; return u }

func TestListOfUncomparedPartitionsIsLimited(t *testing.T) {
	full := Record{}.With(largeIncident()...)
	if len(full.List) != MaxUncompared || !full.HasMore() || !reflect.DeepEqual(full.With(largeIncident()...), full) {
		t.Fatalf("%d entries, and %d after the same updates; unlisted %v", len(full.List), len(full.With(largeIncident()...).List), full.Unlisted)
	}
	other := func(e Elected) Elected { e.Topic = "u"; return e }
	for name, c := range map[string]struct {
		update Update
		want   string // after the first MaxUncompared entries
	}{
		"another broker":    {other(elected(4, 1, 2)), "unlisted 1@1000; unlisted 2@4"},
		"an unclean one":    {other(unclean(4, 1)), "u-0@4 0 unclean uncompared[1] doubt; unlisted 1@1000"},
		"a proven loss":     {other(elected(4, 1).with(func(e *Elected) { e.Records = 3 })), "u-0@4 3 uncompared[1]; unlisted 1@1000"},
		"an equal log":      {in(2000, intact(1, 0)), "unlisted 1@1000"},
		"a longer log":      {in(2000, intact(1, 3)), "t-2000@60 3 exact; unlisted 1@1000"},
		"an unmeasured log": {in(2000, unmeasured(1)), "unlisted 1@1000"},
		"its last log":      {AllCompared{1}, ""},
		"another last log":  {AllCompared{2}, "unlisted 1@1000"},
	} {
		r := full.With(c.update, c.update)
		if r.List = r.List[MaxUncompared:]; describe(r) != c.want {
			t.Errorf("%s: %q, want %q", name, describe(r), c.want)
		}
	}
	compared := full.With(forPartitions(3000, func(n int32) Update { return in(n, intact(1, 0)) })...)
	if got := describe(compared); got != "unlisted 1@1000" {
		t.Errorf("after all comparisons: %.200q", got)
	}
	if got := describe(compared.With(in(2000, unmeasured(1)), AllCompared{1})); got != "unlisted 1@1000" {
		t.Errorf("after a comparison has failed: %.200q, want the broker to stay", got)
	}
	if end := compared.With(AllCompared{1}); describe(end) != "" || end.HasMore() {
		t.Errorf("in the end: %.200q", describe(end))
	}
}

func TestWithoutUnmade(t *testing.T) {
	r := Record{Unlisted: []Unlisted{{Broker: 3, When: noon}}}.With(elected(4, 1), elected(6, 2), found(30, 5, time.Time{}))
	before := describe(r)
	got := describe(r.WithoutUnmade(func(id partition.ID, e Election) bool { return id == t0 && e.Created == 7 && e.LeaderEpoch == 6 }))
	if want := "t-0@4 0 uncompared[1]; t-0@30 5; unlisted 3@0"; got != want || describe(r) != before {
		t.Errorf("got %q, want %q; the original is %q", got, want, describe(r))
	}
}

func TestPassedOver(t *testing.T) {
	r := Record{Unlisted: []Unlisted{{Broker: 5, When: at(20)}}}.With(elected(4, 1, 2, 3), unmeasured(2), found(30, 5, time.Time{}))
	open := Election{Created: 7, LeaderEpoch: 4, Uncompared: []int32{1, 3}, Unmeasured: []int32{2}}
	want := []PassedOver{{t0, 1, open, 6000}, {t0, 3, open, 6000}, {Broker: 5}} // the clock of another Baton was ahead
	if got := r.PassedOver(at(10)); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestConfirmed(t *testing.T) {
	shown := Record{}.With(elected(4, 1))
	more := Record{List: shown.List, Incomplete: true, Unlisted: []Unlisted{{Broker: 2, When: noon}}}
	for name, c := range map[string]struct {
		stored, shown Record
		want          string
		larger        int
	}{
		"what was shown":            {shown, shown, "", 0},
		"nothing":                   {shown, Record{}, "t-0@4 0 uncompared[1]", 0},
		"a loss that has grown":     {shown.With(intact(1, 5)), shown, "t-0@4 5 exact", 1},
		"another loss since":        {shown.With(elected(6, 2)), shown, "t-0@6 0 uncompared[2]", 0},
		"more than the list has":    {more, Record{List: shown.List, Incomplete: true}, "", 0},
		"more than was shown to be": {more, shown, "unlisted 2@0; incomplete", 0},
	} {
		before := describe(c.stored)
		if got, larger := c.stored.Confirmed(c.shown); describe(got) != c.want || larger != c.larger || describe(c.stored) != before {
			t.Errorf("%s: %q and %d larger, want %q and %d; the original is %q", name, describe(got), larger, c.want, c.larger, describe(c.stored))
		}
	}
}

// Release 0.5.0 has no elections in its entries. They stay as they are, and wait for no comparison.
func TestReleasedRecordOpensUnchanged(t *testing.T) {
	const released = `{"losses":[` +
		`{"topic":"t","partition":0,"when":"2026-12-25T12:00:01Z","records":50,"exact":true,"unclean":true,"who":"ann","why":"disk"},` +
		`{"topic":"t","partition":1,"when":"2026-12-25T12:00:02Z","records":0,"unclean":true},` +
		`{"topic":"u","partition":2,"when":"2026-12-25T12:00:03Z","records":7}],"incomplete":true}`
	var r Record
	if err := json.Unmarshal([]byte(released), &r); err != nil {
		t.Fatal(err)
	}
	if got, want := describe(r), "t-0@1 50 exact unclean by ann: disk; t-1@2 0 unclean; u-2@3 7; incomplete"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	r = r.With(elected(4, 1), intact(1, 0), in(1, intact(1, 0)), AllCompared{1})
	r = r.WithoutUnmade(func(partition.ID, Election) bool { return true })
	if written, err := json.Marshal(r); err != nil || string(written) != released || len(r.PassedOver(noon)) > 0 {
		t.Errorf("written as %s, %v; passed over: %v", written, err, r.PassedOver(noon))
	}
}

func TestUnmadeElectionIsRemoved(t *testing.T) {
	r := Record{}.With(elected(4, 1))
	if got := r.With(Unmade{r.List[0].ID(), 3}); len(got.List) != 1 {
		t.Errorf("another leader epoch has removed it")
	}
	if got := r.With(Unmade{r.List[0].ID(), 4}); len(got.List) != 0 {
		t.Errorf("it stays: %s", describe(got))
	}
}

func TestUnlistedReplicaWithMoreRecordsStaysAPossibleLoss(t *testing.T) {
	r := Record{Unlisted: []Unlisted{{Broker: 1, When: noon}}}.With(ahead(1, 0, 1), AllCompared{1})
	if len(r.List) > 0 || !r.HasMore() {
		t.Errorf("got %q, want only the broker", describe(r))
	}
}

func TestLossIsCertainOnlyWhenItsElectionIsWritten(t *testing.T) {
	proven := elected(4, 1).with(func(e *Elected) { e.Records = 3 })
	for name, c := range map[string]struct {
		then []Update
		want string
	}{
		"the write has no known outcome":       {nil, "t-0@4 0 uncompared[1] unmeasured[1] doubt"},
		"it is written":                        {[]Update{proven}, "t-0@4 3 uncompared[1]"},
		"it is written, and a replica returns": {[]Update{proven, intact(1, 5)}, "t-0@4 5 exact"},
		"a better replica is elected instead":  {[]Update{Proposed(elected(4, 1)), elected(4, 1), intact(1, 0)}, ""},
		"a replica may lack the same records":  {[]Update{intact(1, 0)}, "t-0@4 0 unmeasured[1]"},
		"a replica proves the loss":            {[]Update{intact(1, 3)}, "t-0@4 3 unmeasured[1]"},
	} {
		if got := describe(Record{}.With(Proposed(proven)).With(c.then...)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestCertainCountsNoRecordTwice(t *testing.T) {
	first, again := Entry{Topic: "t", Records: 5, Exact: true}, Entry{Topic: "t", Records: 3, Exact: true}
	other := Entry{Topic: "u", Records: 2, Exact: true}
	if records, exact := Certain([]Entry{first, other}); records != 7 || !exact {
		t.Errorf("two partitions: %d records, exact: %t", records, exact)
	}
	if records, exact := Certain([]Entry{first, other, again}); records != 7 || exact {
		t.Errorf("two elections in one partition: %d records, exact: %t", records, exact)
	}
}

func mayLead(broker int32) Compared {
	u := unmeasured(broker)
	u.MayLead = true
	return u
}

// Broker 1 was passed over, and leads before it has truncated its log. What its own election has proved stays certain.
func TestReplicaMayBringRecordsBack(t *testing.T) {
	lacking := func(u Elected, records int64) Elected { return u.with(func(e *Elected) { e.Records = records }) }
	got := Record{}.With(lacking(unclean(4, 1), 3), lacking(elected(6, 2), 1), mayLead(1))
	if len(got.List) != 2 || got.List[0].Records != 0 || got.List[0].Exact || got.List[1].Records != 1 {
		t.Errorf("got %q, want a possible loss and a certain one of 1 record", describe(got))
	}
}
