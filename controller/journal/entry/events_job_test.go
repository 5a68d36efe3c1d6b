package entry

import (
	"slices"
	"testing"
	"time"

	"baton/cluster/news"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// A job leaves its start, its waits and its end in the history, and whatever was not its own work.
func TestAJobIsThreeEvents(t *testing.T) {
	const cause = "job repair"
	note := func(text string, a news.About) Entry {
		return Entry{Kind: Noted, Notes: []Note{{Kind: string(api.NoteJob), Text: text, About: &a}}}
	}
	as := func(s partition.Strategy, cause string, d api.Decision) api.Decision {
		if d.Strategy = s; cause != "" {
			d.Asked = &api.Asked{Cause: cause, Who: "ann", ByJob: true}
		}
		return d
	}
	start := []Entry{
		{Kind: Command, Text: "repair, a job of 3 steps", Who: "ann", About: &news.About{What: news.Started, Cause: cause}},
		note("job repair starts", news.About{What: news.JobStarted, Cause: cause}),
	}
	join := as(isrChange, "", moved(1, 1, isr.Set{1}, isr.Set{1, 4}))
	for range 2 {
		r := record(t)
		r.add(start...)
		r.decide(3, "orders", as(partition.Reassign, cause, moved(1, 1, isr.Set{1}, isr.Set{1})))
		r.add(note("job repair waits", news.About{}))
		r.after(30 * time.Second)
		r.decide(2, "orders", join)
		r.decide(2, "orders", as(partition.Reassign, cause, moved(1, 1, isr.Set{1, 4}, isr.Set{1, 4})))
		r.decide(2, "orders", as(partition.PreferredElection, cause, moved(1, 4, isr.Set{1, 4}, isr.Set{1, 4})))
		r.add(Entry{Kind: Noted, Notes: []Note{{Kind: string(api.NoteElections), Text: "elected",
			About: &news.About{Cause: cause}}}})
		r.decide(1, "orders", as(isrChange, "", moved(4, 4, isr.Set{1, 4}, isr.Set{1, 4, 3})))
		r.add(note("job repair has ended", news.About{What: news.JobEnded}))
		r.decide(3, "orders", join)
		r.want("repair, a job of 3 steps by ann: started", "job repair waits", "broker 4 joined the ISR of 3 partitions",
			"broker 3 joined the ISR of 1 partition", "job repair has ended")
		slices.Reverse(start)
	}
}

// The history of a topic lacks the start of the job, so it has the steps. The new leader epoch at the start of one is not its end.
func TestAStepEndsWhenItEnds(t *testing.T) {
	r := record(t)
	begun, ended := moved(1, 1, isr.Set{1}, isr.Set{1}), moved(1, 5, isr.Set{1, 5}, isr.Set{5})
	begun.Strategy, ended.Strategy = partition.Reassign, partition.Reassign
	begun.Asked = &api.Asked{Cause: "job repair", ByJob: true}
	ended.Asked = begun.Asked
	r.decide(1, "orders", begun)
	r.after(29 * time.Second)
	r.decide(1, "orders", ended)
	if all := Events(r.entries); len(all) != 1 || !all[0].Time.Equal(r.at) {
		t.Errorf("%+v", all)
	}
}
