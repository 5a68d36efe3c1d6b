package sim

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/controller/journal/entry"
	"baton/internal/phrase"
)

// `history` finds the same events whatever the words of the journal are.
func TestHistoryDoesNotDependOnWords(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 2, 1) }, false, func(plain *cluster) {
		c := advised{cluster: plain}
		c.journaled = true
		p, _ := c.settled()
		c.put("/brokers/topics/u", `{"version":1,"partitions":{"0":[2,3],"1":[3,1]}}`)
		time.Sleep(10 * time.Second)
		c.crash(2)
		c.run(2)
		c.well(p)
		c.must(p.Drain(c.t.Context(), admin.Drain{Brokers: []int32{1}, PerSecond: 100}, operator))
		_, err := c.brokers[3].Stop(c.t.Context())
		c.must(err)
		time.Sleep(10 * time.Second)
		read, err := p.History(c.t.Context(), entry.Filter{}, true)
		c.must(err)
		want := entry.Events(read.Entries)

		reword := func(text *string) { *text = strings.ReplaceAll(*text, " ", "~") }
		for i := range read.Entries {
			e := &read.Entries[i]
			reword(&e.Text)
			reword(&e.Detail)
			reword(&e.Cause)
			for k := range e.Notes {
				reword(&e.Notes[k].Text)
				if a := e.Notes[k].About; a != nil {
					reword(&a.Cause)
				}
			}
		}
		got := entry.Events(read.Entries)
		same := func(a, b entry.Event) bool {
			a.Text, b.Text = "", ""
			return reflect.DeepEqual(a, b)
		}
		if !slices.EqualFunc(got, want, same) {
			c.t.Errorf("with other words:\n%+v\nwant:\n%+v", got, want)
		}
		all := strings.Join(phrase.Each(got, func(e entry.Event) string { return e.Text }), "\n")
		for _, part := range []string{"claimed~/controller", "topic u was created", "broker 2 is offline: 2 partitions have a new leader, after ",
			"by test: started", "broker 3 is shutting down"} {
			if strings.Count(all, part) != 1 {
				c.t.Errorf("one event should have %q:\n%s", part, all)
			}
		}
	})
}
