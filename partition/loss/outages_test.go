package loss

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/partition"
)

// restarted is the election of t-n among restarted replicas. Its leader has failed, and it is elected, so many seconds after noon.
func restarted(n, failed, elected int32) Update {
	ms := int64(elected-failed) * 1000
	return Outage{Elected: partition.ID{Topic: "t", Number: n}, OfflineMS: ms, AliveMS: ms}.At(at(elected))
}

// short is a short log of a partition whose leader has failed, and when it is measured.
func short(failed, measured int32) Update {
	return Outage{Short: true, ShortMS: int64(measured-failed) * 1000, WaitMS: 600_000}.At(at(measured))
}

// outages returns the partitions that are reported because of an outage, each with the time from which to send again.
func outages(r Record) string {
	var parts []string
	for _, e := range r.List {
		if resend, is := e.Outage(); is {
			parts = append(parts, fmt.Sprint(e.ID(), " ", resend.Format("15:04")))
		}
	}
	return strings.Join(parts, "; ")
}

// reread returns a record as the next Baton reads it.
func reread[T any](t *testing.T, from any) (out T) {
	t.Helper()
	data, err := json.Marshal(from)
	if err == nil {
		err = json.Unmarshal(data, &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestOutages(t *testing.T) {
	t0, t1 := partition.ID{Topic: "t"}, partition.ID{Topic: "t", Number: 1}
	for name, c := range map[string]struct {
		updates []Update
		want    string
	}{
		"no log is short":                     {[]Update{restarted(0, 0, 100), restarted(1, 0, 110)}, ""},
		"all replicas have kept running":      {[]Update{short(0, 100)}, ""},
		"an election after the short log":     {[]Update{short(0, 100), restarted(0, 0, 110)}, "t-0 11:55"},
		"an election before it":               {[]Update{restarted(0, 0, 100), short(0, 7200)}, "t-0 11:55"},
		"an election long after the wait":     {[]Update{short(0, 100), restarted(0, 0, 7200)}, "t-0 11:55"},
		"the short log's session ends later":  {[]Update{restarted(0, 0, 10), short(30, 100)}, "t-0 11:55"},
		"an earlier outage":                   {[]Update{restarted(0, 0, 10), restarted(1, 300, 400), short(300, 410)}, "t-1 12:00"},
		"another outage during the long wait": {[]Update{short(0, 100), restarted(1, 600, 620)}, "t-1 12:05"},
		"another outage after it":             {[]Update{short(0, 100), restarted(0, 0, 700), restarted(1, 710, 720)}, "t-0 11:55"},
		"a second outage with a short log": {
			[]Update{short(0, 9), restarted(0, 0, 10), short(900, 909), restarted(0, 900, 910)}, "t-0 11:55; t-0 12:10"},
		"an election is recorded twice": {[]Update{restarted(0, 10, 10), short(0, 10), restarted(0, 11, 11)}, "t-0 11:55"},
		"the earliest time of an outage": {
			[]Update{restarted(0, 60, 100), restarted(1, 0, 110), short(0, 120)}, "t-0 11:55; t-1 11:55"},
		"only the election shows the loss": {
			[]Update{restarted(0, 0, 10), Outage{Elected: t1, Short: true, ShortMS: 300_000}.At(at(300))}, "t-0 11:55; t-1 12:00"},
		"the leader was last seen long before": {[]Update{Outage{Elected: t1, AliveMS: 3_600_000, Short: true}.At(noon)}, "t-1 10:55"},
		"it was never seen":                    {[]Update{Outage{Elected: t1, AliveMS: -1, Short: true}.At(noon)}, "t-1 00:00"},
		"a returning replica proves the loss": {
			[]Update{restarted(0, 0, 4), elected(4, 1), restarted(1, 0, 4), Compared{ID: t0, Broker: 1, Measured: true, Lost: 10}},
			"t-0 11:55; t-1 11:55"},
		"a sample proves it": {
			[]Update{restarted(0, 0, 4), Found{Entry: Entry{Topic: "t", When: at(9), Records: 3}}, restarted(1, 0, 900)}, "t-0 11:55; t-1 11:55"},
		"a loss in a partition that has kept running": {
			[]Update{restarted(1, 0, 4), Found{Entry: Entry{Topic: "t", When: at(9), Records: 3}}}, ""},
		"a loss long after the restart": {[]Update{restarted(0, 0, 4), Found{Entry: Entry{Topic: "t", When: at(900), Records: 3}}}, ""},
		"an unclean election": {
			[]Update{restarted(0, 0, 4), Found{Entry: Entry{Topic: "t", When: at(4), Records: 3, Unclean: true}}}, ""},
		"a restart while a partition waits for an operator": {
			[]Update{restarted(0, 3600, 3610), restarted(1, 7100, 7110), short(0, 7200)}, "t-1 13:53"},
		"an intact log returns": {
			[]Update{short(0, 3), restarted(0, 0, 4), elected(4, 1), intact(1, 0), AllCompared{1}}, "t-0 11:55"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := outages(Record{}.With(c.updates...)); got != c.want {
				t.Errorf("all at once: %q, want %q", got, c.want)
			}
			var r Record
			for _, u := range c.updates {
				before, next := fmt.Sprint(r), r.With(u)
				if fmt.Sprint(r) != before || outages(next.With(u)) != outages(next) {
					t.Errorf("%+v changes the original, or has another effect the second time", u)
				}
				r = reread[Record](t, next)
			}
			if got := outages(r); got != c.want || r.HasMore() {
				t.Errorf("with failovers: %q, want %q", got, c.want)
			}
		})
	}
}

func TestOtherLossesDoNotJoinThatOfAnOutage(t *testing.T) {
	r := Record{}.With(short(0, 3), restarted(0, 0, 30), found(30, 5, at(20)))
	if got, want := describe(r), "t-0@30 0; t-0@30 5"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestConfirmationEndsAnOutageForThePartitionsThatWereShown(t *testing.T) {
	r := Record{}.With(restarted(0, 0, 10), short(0, 20))
	r, _ = r.Confirmed(r)
	if got, want := outages(r.With(short(0, 30), restarted(1, 0, 7200))), "t-1 11:55"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOutageOfALargeClusterIsBounded(t *testing.T) {
	elections := append(forPartitions(100_000, func(n int32) Update { return restarted(n, 60, 100) }), restarted(100_000, 0, 100))
	harmless := Record{}.With(elections...)
	if len(harmless.List) > 0 || harmless.HasMore() || len(harmless.Restarts[0].Partitions["t"]) != MaxInOutage {
		t.Errorf("without a short log: %d entries, more: %t", len(harmless.List), harmless.HasMore())
	}
	after := Record{}.With(short(0, 90)).With(elections...)
	for name, r := range map[string]Record{"before": harmless.With(short(0, 200)), "after": after} {
		if len(r.List) != MaxInOutage || !r.HasMore() || !strings.Contains(outages(r), "11:55") || len(r.Restarts) > 0 {
			t.Errorf("elections %s the short log: %d entries, more: %t", name, len(r.List), r.HasMore())
		}
	}
	many := Record{}.With(forPartitions(100, func(n int32) Update { return restarted(n, n*1000, n*1000+10) })...)
	if len(many.Restarts) != maxRestarts || outages(many.With(short(99_000, 99_020))) != "t-99 15:25" {
		t.Errorf("after 100 outages: %+v", many.Restarts)
	}
}

func TestOutageSurvivesTheKeysOfTheLastRelease(t *testing.T) {
	type released struct {
		List []struct {
			Topic     string    `json:"topic"`
			Partition int32     `json:"partition"`
			When      time.Time `json:"when"`
			Why       string    `json:"why,omitempty"`
		} `json:"losses"`
	}
	rewritten := reread[released](t, Record{}.With(short(0, 3), restarted(0, 0, 4)))
	if got, want := outages(reread[Record](t, rewritten)), "t-0 11:55"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
