package entry

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"baton/cluster/news"
	"baton/controller/api"
	"baton/isr"
)

func TestACrashIsMoreImportantThanARestart(t *testing.T) {
	r := record(t)
	broker := func(text, offlineTopic string) {
		if offlineTopic != "" {
			r.decide(2, offlineTopic, because(text, moved(2, isr.NoLeader, isr.Set{2}, isr.Set{2})))
		}
		r.note(api.NoteBroker, "", "%s", text)
		r.after(time.Minute)
	}
	run := func(what news.Kind, text string) {
		r.add(Entry{Kind: Noted, Notes: []Note{{Kind: news.Restart, Text: text, About: &news.About{What: what}}}})
	}
	broker("broker 3 is offline", "")
	run("", "has begun")
	run(news.RestartStep, "is restarting")
	broker("broker 1 is shutting down", "")
	broker("broker 1 is offline", "")
	broker("broker 1 registered", "")
	broker("broker 2 is shutting down", "")
	broker("broker 2 is offline", "single")
	broker("broker 2 registered", "")
	broker("broker 2 is offline", "my-ledger")
	broker("broker 1 registered again", "")
	run(news.RestartStopped, "has stopped")
	r.add(Entry{Kind: Command, Text: "config reload"})

	for f, want := range map[Filter]string{
		{}:                          "3 1 0 0 0 0 0 2single 0 4my-ledger 3 2 0 ",
		{Limit: 2}:                  "2 0 ",
		{Limit: 2, Important: true}: "4my-ledger 3 ",
		{Limit: 4, Important: true}: "3 4my-ledger 3 2 ",
	} {
		var got []byte
		for _, e := range slices.Backward(f.Cut(Events(r.entries))) {
			got = fmt.Appendf(got, "%d%s ", e.Importance, e.OfflineTopics)
		}
		if string(got) != want {
			t.Errorf("%+v: %s, want %s", f, got, want)
		}
	}
}
