package entry

import (
	"testing"
	"time"

	"baton/cluster/news"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

func TestHistoryEndsWithThePresentState(t *testing.T) {
	note := func(kind api.NoteKind, id, text string, brokers ...int32) func(*recording) {
		return func(r *recording) {
			r.add(Entry{Kind: Noted, Notes: []Note{{Kind: string(kind), Partition: id, Text: text, About: &news.About{Brokers: brokers}}}})
		}
	}
	command := func(text string) func(*recording) {
		return func(r *recording) { r.add(Entry{Kind: Command, Text: text, Who: "ann"}) }
	}
	decision := func(d api.Decision, s partition.Strategy) func(*recording) {
		d.Strategy = s
		return func(r *recording) { r.decide(3, "a", d) }
	}
	preferred := moved(1, 2, isr.Set{1, 2}, isr.Set{1, 2})
	preferred.Asked = &api.Asked{Cause: "preferred election"}
	drain := moved(2, 1, isr.Set{1, 2}, isr.Set{1, 2})
	drain.Asked = &api.Asked{Cause: "drain"}
	for _, c := range []struct {
		state, opposite func(*recording)
		texts           [2]string
	}{
		{command("job pause"), command("job resume"), [2]string{"job pause by ann: done", "job resume by ann: done"}},
		{note(api.NoteBroker, "", "drained", 3), note(api.NoteBroker, "", "undrained", 3), [2]string{"drained", "undrained"}},
		{note(api.NoteJob, "", "waits"), note(api.NoteJob, "", "goes on"), [2]string{"waits", "goes on"}},
		{note(api.NoteDirectory, "a-0", "offline"), note(api.NoteDirectory, "a-0", "online"), [2]string{"offline", "online"}},
		{decision(api.Decision{New: true}, partition.Initial), note(api.NoteTopic, "a--1", "deleted"),
			[2]string{"topic a was created with 3 partitions", "deleted"}},
		{decision(moved(1, 1, isr.Set{1}, isr.Set{1, 2}), api.ISRChange),
			decision(moved(1, 1, isr.Set{1, 2}, isr.Set{1}), api.ISRChange),
			[2]string{"broker 2 joined the ISR of 3 partitions", "broker 2 left the ISR of 3 partitions, at the request of their leaders"}},
		{decision(drain, partition.OfflineElection), decision(preferred, partition.OfflineElection),
			[2]string{"drain: 3 partitions have a new leader", "preferred election: 3 partitions have a new leader"}},
		{decision(preferred, partition.OfflineElection), func(r *recording) { r.note(api.NoteBroker, "", "broker 2 registered") },
			[2]string{"preferred election: 3 partitions have a new leader", "broker 2 registered"}},
	} {
		r := record(t)
		for _, step := range []func(*recording){c.state, c.opposite, c.state} {
			step(r)
			r.after(time.Second)
		}
		r.want(c.texts[0], c.texts[1], c.texts[0])
	}
}

func TestABrokerJoinsNoBurstFromBeforeItsLastEvent(t *testing.T) {
	r := record(t)
	texts := []string{"broker 1 is offline", "broker 2 registered", "broker 2 is offline"}
	for _, text := range texts {
		r.note(api.NoteBroker, "", "%s", text)
	}
	r.want(texts...)
}

func TestStatesOfOtherSubjectsStayCombined(t *testing.T) {
	r := record(t)
	for _, id := range []string{"a-0", "a-1", "a-2"} {
		r.note(api.NoteDirectory, id, "%s is offline", id)
		r.note(api.NoteDirectory, id, "%s is online", id)
	}
	r.want("a-0 is offline (and 2 more like this)", "a-0 is online (and 2 more like this)")
}
