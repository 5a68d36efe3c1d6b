package entry

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster/news"
	"baton/controller/api"
	"baton/isr"
	"baton/partition/election"
	"baton/partition/unclean"
)

func (r *recording) tell(kind, partition, text string, a news.About) {
	r.add(Entry{Kind: Noted, Notes: []Note{{Kind: kind, Partition: partition, Text: text, About: &a}}})
}

func (r *recording) claim(failed int32) {
	r.add(Entry{Kind: Role, Text: "Baton 1 claimed /controller", About: &news.About{What: news.Claim, Baton: failed}})
	r.tell(string(api.NoteBroker), "", "claimed the controller role", news.About{What: news.Claim, Brokers: []int32{1, 2, 3}})
}

// wantTop checks the most important event, as a short list has it, in each form of the entries.
func (r *recording) wantTop(want string) {
	r.t.Helper()
	for _, parse := range []func([]byte) (Entry, error){Parse, ParseBrief} {
		var entries []Entry
		for _, e := range r.entries {
			parsed, err := parse(e.Append(nil))
			if err != nil {
				r.t.Fatal(err)
			}
			entries = append(entries, parsed)
		}
		all := Events(entries)
		if got := (Filter{Limit: 1, Important: true}).Cut(all)[0].Text; got != want {
			r.t.Errorf("%s\nwant:\n%s", got, want)
		}
		if slices.ContainsFunc(all, func(e Event) bool { return strings.HasPrefix(e.Text, "elections wait") }) {
			r.t.Errorf("a wait has no outcome: %+v", all)
		}
	}
}

func TestAPowerFailureIsOneEvent(t *testing.T) {
	const begin = "all 3 brokers failed, probably at 22:13:20Z, when Baton crashed or lost power, too: " +
		"13 partitions of orders had no leader. Baton waited for the logs of brokers 1 and 2, which might have had more records. " +
		"That ended at 22:16:20Z, after 3 minutes. " +
		"Broker 3 lacked 975 records, which Baton saved by electing longer logs. "
	for end, after := range map[string]func(*recording){
		noLoss: func(*recording) {},
		"No loss is proven, but the newest records may be lost if no replica had flushed them": func(r *recording) {
			r.note(api.NoteShortLog, "orders-1", "orders-1: a log has lost records")
		},
		"At least 47 acknowledged records were lost, in 2 partitions": func(r *recording) {
			r.after(time.Minute)
			r.tell(LeaderLog, "orders-1", "records are lost", news.About{What: news.Loss, Count: 40})
			r.tell(string(api.NoteReturned), "orders-1", "the same records", news.About{What: news.Loss, Count: 40})
			r.tell(LeaderLog, "orders-2", "records are lost", news.About{What: news.Loss, Count: 7})
		},
	} {
		r, all := record(t), isr.Set{1, 2, 3}
		r.tell(news.BatonCrash, "", "Baton 1 has crashed", news.About{Baton: 1, MS: 100_000})
		r.after(time.Second)
		r.claim(2) // in the last moment of its life
		r.after(119 * time.Second)
		r.claim(0)
		offline := moved(1, isr.NoLeader, all, all)
		offline.Trigger = &api.Trigger{Event: "Claimed"}
		r.decide(13, "orders", offline)
		r.tell(string(api.NoteRescue), "", "elections wait for offline brokers [1 2]", news.About{Brokers: []int32{1, 2}})
		r.after(time.Minute)
		elected := moved(isr.NoLeader, 1, all, isr.Set{1})
		elected.Measured = []unclean.Candidate{{ID: 1, Log: &election.Log{End: 100}}, {ID: 3, Log: &election.Log{End: 25}}}
		r.decide(13, "orders", elected)
		after(r)
		r.wantTop(begin + end)
	}
}

func TestAnOutageEnds(t *testing.T) {
	const begin = "broker 2 failed at 22:13:20Z: 2 partitions of single had no leader. "
	led := moved(isr.NoLeader, 2, isr.Set{2}, isr.Set{2})
	risky := led
	risky.Loss = &api.ElectionLoss{}
	for end, after := range map[string]func(*recording){
		"Baton has elected none since for 1 of them":                   func(r *recording) { r.decide(1, "single", led) },
		"That ended at 2023-11-15 00:13:20Z, after 2 hours. " + noLoss: func(r *recording) { r.decide(2, "single", led) },
		"That ended at 2023-11-15 00:13:20Z, after 2 hours. Records may have been lost in 2 partitions": func(r *recording) {
			r.decide(2, "single", risky)
		},
		"Another controller has ended that, at an unknown time": func(r *recording) {
			r.decide(2, "single", moved(2, 3, isr.Set{2, 3}, isr.Set{3}))
		},
		"That ended at 2023-11-15 00:14:20Z, after 2 hours. " + noLoss: func(r *recording) {
			r.after(time.Minute)
			r.tell(string(api.NoteTopic), "single--1", "topic single no longer exists", news.About{What: news.Deleted})
		},
	} {
		r := record(t)
		r.after(-100 * time.Hour) // an old crash of this Baton explains nothing
		r.tell(news.BatonCrash, "", "Baton 1 has crashed", news.About{Baton: 1, MS: 5000})
		r.after(100 * time.Hour)
		r.claim(0)
		r.decide(2, "single", because("broker 2 is offline", moved(2, isr.NoLeader, isr.Set{2}, isr.Set{2})))
		r.after(2 * time.Hour)
		after(r)
		r.wantTop(begin + end)
	}
}

// No journal has the registration of a broker under Kafka's controller.
func TestSecondFailureAfterAReturnUnderAnotherController(t *testing.T) {
	r := record(t)
	for _, topic := range []string{"first", "second"} {
		r.claim(0)
		r.after(time.Minute)
		r.decide(2, topic, because("broker 2 is offline", moved(2, isr.NoLeader, isr.Set{2}, isr.Set{2})))
		r.after(time.Hour)
	}
	const want = "broker 2 failed at 23:15:20Z: 2 partitions of second had no leader"
	if all := Events(r.entries); !slices.ContainsFunc(all, func(e Event) bool { return strings.HasPrefix(e.Text, want) }) {
		t.Errorf("%+v", all)
	}
}

func TestOtherIncidentsAreOneEvent(t *testing.T) {
	r := record(t)
	for range 2 {
		r.tell(news.ZooKeeperData, "", "ZooKeeper has lost the cluster", news.About{What: news.Lost})
	}
	r.after(time.Hour)
	for range 2 {
		r.tell(news.ZooKeeperData, "", "ZooKeeper was restored", news.About{What: news.Returned})
		r.tell(news.EmptyDisk, "", "broker 3 has returned with an empty disk", news.About{Brokers: []int32{3}, Epoch: 9})
	}
	r.after(time.Minute)
	join := moved(1, 1, isr.Set{1}, isr.Set{1, 3})
	join.Strategy = api.ISRChange
	r.decide(2, "orders", join)
	r.tell(news.BatonCrash, "", "Baton 2 has crashed", news.About{Baton: 2})
	r.after(time.Second)
	r.claim(2)
	r.want("ZooKeeper has lost the cluster. At 23:13:20Z, ZooKeeper was restored",
		"broker 3 has returned with an empty disk. It has copied its logs again, the last one so far at 23:14:20Z",
		"broker 3 joined the ISR of 2 partitions", "Baton 1 claimed /controller. Baton 2 has crashed")
	if e := Events(r.entries)[0]; e.Importance != crash {
		t.Errorf("the crash of a Baton is routine: %+v", e)
	}
}

func TestAShortListKeepsTheEndOfWhatItShows(t *testing.T) {
	r := record(t)
	r.tell(news.Restart, "", "the rolling restart has stopped", news.About{What: news.RestartStopped})
	r.after(time.Hour)
	r.tell(news.Restart, "", "the rolling restart is done with broker 1", news.About{What: news.RestartStep})
	for range 5 {
		r.after(time.Hour)
		r.add(Entry{Kind: Role, Text: "handover"})
	}
	if got := (Filter{Limit: 3, Important: true}).Cut(Events(r.entries)); len(got) != 3 || got[2].EndedBy != got[1].Key() {
		t.Errorf("%+v", got)
	}
}
