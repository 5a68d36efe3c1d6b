package rolling

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/analysis/whatif"
	"baton/cluster/restart"
)

func (c *fakeCluster) expectCommands(err error, text string, n int) {
	c.t.Helper()
	if !strings.Contains(fmt.Sprint(err), text) || len(c.commands) != n {
		c.t.Fatalf("%v after the commands for %v; want %q after %d", err, c.commands, text, n)
	}
}

func TestANewOrGrownLossStopsTheRun(t *testing.T) {
	old := verdict.Loss{Topic: "t", When: time.Unix(1, 0), Records: 5}
	grown, possible := old, verdict.Loss{Topic: "t", Partition: 1, When: time.Unix(2, 0)}
	grown.Records++
	for _, after := range [][]verdict.Loss{{grown}, {old, possible}, {possible}} {
		for _, step := range []int{1, 6} {
			inCluster(t, func(c *fakeCluster) {
				c.losses = []verdict.Loss{old}
				c.expectCommands(c.runAnd(whatif.Accept{}, func(n int, _ int32) {
					if n == step {
						c.losses = after
					}
				}), "there is a new loss", step)
				c.expectCommands(c.run("blocks"), "there is a new loss", step)
				c.losses = nil // an operator has confirmed them
				c.expectDone(c.run("blocks"))
			})
		}
	}
}

func TestAConsentCoversOnlyAPossibleLossOfItsTopics(t *testing.T) {
	for loss, commands := range map[verdict.Loss]int{{Topic: "t"}: 6, {Topic: "u"}: 1, {Topic: "t", Records: 1}: 1} {
		inCluster(t, func(c *fakeCluster) {
			loss.When = time.Now()
			c.losses = []verdict.Loss{{Topic: "old", When: time.Unix(1, 0)}}
			err := c.runAnd(whatif.Accept{PossibleLoss: []string{"t"}}, func(n int, _ int32) {
				for i := range int32(6) {
					c.losses = append(c.losses, verdict.Loss{Topic: "t", Partition: i, When: time.Now()})
				}
				if n == 1 {
					c.losses = append(c.losses, loss)
				}
			})
			if len(c.commands) != commands || (err == nil) != (commands == 6) {
				t.Errorf("%v: %v after the commands for %v", loss, err, c.commands)
			}
		})
	}
}

func TestAnEmptiedDiskStopsTheRun(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		c.emptied = map[int32]time.Time{6: time.Now()} // by its last restart, which is no matter of this run
		o := c.options("blocks", never)
		o.Execute = func(id int32, line string) error {
			defer c.locked(func() { c.emptied[id] = time.Now() })
			return c.execute(id, line)
		}
		c.expectCommands(c.runWith(c.t.Context(), o), "broker 1 has returned with an empty disk", 1)
		delete(c.emptied, 1) // as from an address, whose next process has not seen it
		c.expectCommands(c.runWith(c.t.Context(), o), "to accept this: --accept-empty-disks 1", 1)
		o.EmptyDisks = []string{"1"}
		c.expectCommands(c.runWith(c.t.Context(), o), "has returned with an empty disk", 2)
		o.EmptyDisks = []string{AllBrokers}
		c.expectDone(c.runWith(c.t.Context(), o))
	})
}

// listen gives the brokers the listener CLIENT before their restart, or after it.
func (c *fakeCluster) listen(has func(id int32, restarted bool) bool) {
	c.change = func(d *snapshot.Document) {
		for i := range d.Brokers {
			b := &d.Brokers[i]
			n, at := c.lastStop(b.ID)
			if b.Endpoints, b.Since = []string{"INTERNAL://h:1"}, time.Unix(1, 0); n > 0 {
				b.Since = at
			}
			if has(b.ID, n > 0) {
				b.Endpoints = append(b.Endpoints, "CLIENT://h:2")
			}
		}
	}
}

func TestALostListenerStopsTheRunBeforeTheBrokerLeads(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		c.listen(func(id int32, restarted bool) bool { return !restarted && id == 1 })
		for range 2 {
			c.expectStop(c.run("blocks"), "to accept this: --accept-missing-listener CLIENT", 1)
		}
		o := c.options("blocks", never)
		o.MissingListeners = []string{"OTHER"}
		c.expectCommands(c.runWith(c.t.Context(), o), "broker 1 has returned without the listener CLIENT", 1)
		o.MissingListeners = []string{"CLIENT"}
		c.expectDone(c.runWith(c.t.Context(), o))
	})
}

func TestOtherListenersStopNothing(t *testing.T) {
	for name, has := range map[string]func(int32, bool) bool{
		"it is added":                   func(_ int32, restarted bool) bool { return restarted },
		"broker 2 has always lacked it": func(id int32, _ bool) bool { return id != 2 },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *fakeCluster) {
				c.listen(has)
				o := c.options("blocks", never)
				o.Pause = 2 * time.Hour
				c.expectDone(c.runWith(c.t.Context(), o))
			})
		})
	}
}

// The harm is in partitions that the brokers of the first steps do not have.
func TestNewHarmElsewhereHoldsTheNextCommand(t *testing.T) {
	for want, harm := range map[string]func(*snapshot.Partition){
		"t-5 rejects writes":             func(p *snapshot.Partition) { p.Replicas, p.ISR, p.Leader = []int32{6, 5}, []int32{6}, 6 },
		"read_committed cannot read t-5": func(p *snapshot.Partition) { p.HangingTransaction = new(int64(7)) },
	} {
		for _, lasts := range []time.Duration{100 * time.Second, time.Hour} {
			inCluster(t, func(c *fakeCluster) {
				c.change = func(d *snapshot.Document) {
					if len(c.stops[1]) > 0 && c.age(1) < lasts {
						harm(&d.Topics[0].Partitions[5])
					}
				}
				if err := c.run("blocks"); lasts == time.Hour {
					c.expectCommands(err, want, 1)
				} else if c.expectDone(err); c.age(1)-c.age(c.commands[1]) < lasts {
					t.Errorf("%s: the stops were at %v", want, c.stops)
				}
			})
		}
	}
}

func TestHarmThatGrowsHoldsTheNextCommand(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		c.change = func(d *snapshot.Document) {
			for i := range 1 + min(len(c.commands), 1) {
				d.Topics[0].Partitions[5-i].HangingTransaction = new(int64(7))
			}
		}
		c.expectCommands(c.run("blocks"), "cannot read 2 partitions", 1)
	})
}

// Another operator stops the run in each of its seconds.
func TestAnyOperatorStopsARun(t *testing.T) {
	for seconds := 1; seconds < 70; seconds++ {
		inCluster(t, func(c *fakeCluster) {
			var before []int32
			abandon, stopped := seconds%2 == 0, make(chan struct{})
			time.AfterFunc(time.Duration(seconds)*time.Second+time.Millisecond, func() {
				defer close(stopped)
				o := c.options("", never)
				seen, _ := o.Cluster.Record(c.t.Context())
				c.locked(func() { before = slices.Clone(c.commands) })
				if _, err := o.Stop(c.t.Context(), seen, "bob", abandon); err != nil {
					t.Error(err)
				}
			})
			err := c.run("blocks")
			c.expectCommands(err, "it was stopped by bob", len(before))
			hasWaited := c.age(before[len(before)-1]) >= startTime
			<-stopped
			if !errors.Is(err, restart.ErrReplaced) || !hasWaited || (len(c.record.Remaining()) == 0) != abandon {
				t.Fatalf("after %d s: %v: %+v", seconds, err, c.record)
			}
			if !abandon {
				c.expectDone(c.run("blocks"))
			}
		})
	}
}

func TestABrokerThatDoesNotRegisterIsLateAfterMinutes(t *testing.T) {
	for verb, lateAfter := range map[string]time.Duration{"kills": restart.RegistersWithin, "blocks": time.Hour} {
		inCluster(t, func(c *fakeCluster) {
			c.change = func(d *snapshot.Document) { // it never catches up
				if len(c.commands) > 0 {
					d.Topics[0].Partitions[1].ISR = []int32{2, 3}
				}
			}
			o, begun := c.options(verb, never), time.Now()
			o.Wait = 30 * time.Minute
			for _, at := range []time.Duration{4 * time.Minute, 6 * time.Minute, 29 * time.Minute} {
				time.AfterFunc(at, func() {
					v, _ := o.Cluster.Verdict(c.t.Context())
					advises := strings.Contains(v.Advice, "Read in the log of broker 1")
					if v.Planned != (at < lateAfter) || advises == v.Planned || v.Restart.State != restart.Running ||
						!strings.Contains(v.Advice, "since "+begun.UTC().Format("15:04")) {
						t.Errorf("%s, after %v: planned: %t; %s", verb, at, v.Planned, v.Advice)
					}
				})
			}
			c.expectCommands(c.runWith(c.t.Context(), o), "after 30m0s (--wait)", 1)
		})
	}
}
