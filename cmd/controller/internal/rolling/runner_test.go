package rolling

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/restart"
)

func TestEachBrokerIsRestartedOnce(t *testing.T) {
	for _, verb := range []string{"blocks", "returns"} {
		for _, together := range []int{1, 2} {
			for _, controller := range []int32{0, 1} {
				inCluster(t, func(c *fakeCluster) {
					c.together, c.controller = together, controller
					c.expectDone(c.run(verb))
					if controller != 0 && c.commands[5] != controller || c.stops[2][0].Equal(c.stops[5][0]) != (together == 2) {
						t.Errorf("controller %d, %d together: the commands were for %v", controller, together, c.commands)
					}
				})
			}
		}
	}
}

func TestACommandThatRestartsNothingStopsTheRun(t *testing.T) {
	for verb, want := range map[string]string{"true": "has not stopped broker 1 within 1m0s", "fails": "has failed: exit status 255"} {
		inCluster(t, func(c *fakeCluster) {
			if c.expectStop(c.run(verb), want); len(c.commands) != 1 {
				t.Errorf("%s: the commands were for %v", verb, c.commands)
			}
			c.expectDone(c.run("blocks"))
		})
	}
}

func TestABrokerThatStopsAfterAFailedCommandGetsNoOther(t *testing.T) {
	for _, pause := range []time.Duration{3 * time.Second, 10 * time.Second, time.Hour} {
		inCluster(t, func(c *fakeCluster) {
			c.expectStop(c.run("fails-late"), "has failed")
			time.Sleep(pause)
			c.expectDone(c.run("blocks"))
		})
	}
}

func TestABrokerThatStaysOfflineStaysDrained(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		c.expectStop(c.run("kills"), "after 5m0s (--wait): broker 1 has not registered again yet", 1)
		c.dead, c.stops[1] = nil, []time.Time{time.Now()}
		c.expectDone(c.run("blocks"))
	})
}

func TestTheRunWaitsWhileAnotherBrokerIsOffline(t *testing.T) {
	for _, other := range []int32{2, 6} {
		inCluster(t, func(c *fakeCluster) {
			time.AfterFunc(time.Second/2, func() { c.locked(func() { c.dead = []int32{other} }) }) // during the first drain
			time.AfterFunc(3*time.Minute, func() { c.locked(func() { c.dead = nil }) })
			c.expectDone(c.run("blocks"))
		})
	}
}

func TestAnInterruptUndoesOnlyADrainThatIsSafe(t *testing.T) {
	for after, drained := range map[time.Duration][]int32{time.Second / 2: nil, 5 * time.Second: {1}} {
		inCluster(t, func(c *fakeCluster) {
			ctx, cancel := context.WithTimeout(c.t.Context(), after)
			defer cancel()
			c.expectStop(c.runWith(ctx, c.options("returns", never)), "deadline exceeded", drained...)
			c.expectDone(c.run("returns"))
		})
	}
}

func TestTheOperatorsOwnDrainStays(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		c.drained = []int32{3}
		if err := c.run("blocks"); err != nil || !slices.Equal(c.drained, []int32{3}) || len(c.commands) != 6 {
			t.Errorf("%v; drained: %v; commands for %v", err, c.drained, c.commands)
		}
	})
}

// The process is killed before and after each request of the first step.
func TestAKilledRunIsResumed(t *testing.T) {
	for last := range 140 {
		inCluster(t, func(c *fakeCluster) {
			ctx, kill := context.WithCancel(c.t.Context())
			defer kill()
			requests := 0
			_ = c.runWith(ctx, c.options("returns", func() bool {
				if requests++; requests > last {
					kill()
				}
				return requests > last
			}))
			err := c.run("blocks")
			if err != nil { // the command was recorded, but had not begun
				c.expectStop(err, "has not stopped")
				err = c.run("blocks")
			}
			if c.expectDone(err); len(c.commands) != 6 {
				t.Errorf("killed at request %d: the commands were for %v", last, c.commands)
			}
		})
	}
}

func TestLostRequestsAreRepeated(t *testing.T) {
	for seed := range uint64(20) {
		inCluster(t, func(c *fakeCluster) {
			r, begun := rand.New(rand.NewPCG(seed, 0)), time.Now()
			c.expectDone(c.runWith(c.t.Context(), c.options("returns", func() bool { return time.Since(begun) > 0 && r.IntN(5) == 0 })))
		})
	}
}

func TestOnlyOneProcessRunsCommands(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		begun, first := time.Now(), make(chan error, 1)
		isCutOff := func() bool { return time.Since(begun) > 15*time.Second && time.Since(begun) < time.Minute }
		go func() { first <- c.runWith(c.t.Context(), c.options("blocks", isCutOff)) }()
		time.Sleep(5 * time.Second)
		c.expectStop(c.run("blocks"), "is still running", 1)
		time.Sleep(15 * time.Second)
		err := c.run("blocks")
		c.expectStop(<-first, "has taken over")
		c.expectDone(err)
	})
}

func TestAnISRFromBeforeTheRestartDoesNotCount(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		before, d := c.document(), c.document()
		for i := range 5 {
			d.Topics[0].Partitions[i+1].PartitionEpoch++
		}
		if whyNotProcessed(before, d, []int32{2}) == "" || whyNotProcessed(before, d, []int32{4}) != "" {
			t.Error("only broker 2 has to wait")
		}
	})
}

func TestAResumedRunWaitsForALostBrokerUnlessThatIsAccepted(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		c.expectStop(c.run("fails"), "has failed")
		c.dead = []int32{6}
		c.expectStop(c.run("blocks"), "broker 6 is offline; to accept this: --accept-offline-broker 6")
		o := c.options("blocks", never)
		o.Accept, c.together = whatif.Accept{OfflineBrokers: []int32{6}, Offline: []string{"t"}}, 3
		if err := c.runWith(c.t.Context(), o); err != nil || len(c.stops) != 5 || len(c.record.Remaining()) > 0 {
			t.Errorf("%v; %+v", err, c.record)
		}
	})
}

func TestAHostOrARackStaysOneWord(t *testing.T) {
	broker := func(host, rack string) *snapshot.Broker {
		return &snapshot.Broker{ID: 7, Rack: &rack, Endpoints: []string{"OUT://lb:1", "IN://" + host + ":9092"}}
	}
	c := Command{Template: "x ${id} {id} {host} {rack} {print}", Listener: "in"}
	if got, err := c.For(broker("[::1]", "/eu/a-1")); got != "x ${id} 7 ::1 /eu/a-1 {print}" {
		t.Errorf("%q, %v", got, err)
	}
	for _, bad := range []string{"", "-oProxyCommand=x", "a b", "a;b", "$(x)", "`x`", "a\n", "a'", "*", "~", "root@a",
		"{id}", "a/../b", "a=b"} {
		for _, b := range []*snapshot.Broker{broker(bad, "a"), broker("a", bad)} {
			if got, err := c.For(b); err == nil {
				t.Errorf("%q has become %q", bad, got)
			}
			if _, err := (Command{Template: "x {id}"}).For(b); err != nil {
				t.Errorf("%q is not used, but: %v", bad, err)
			}
		}
	}
}

func TestTheRecordShowsThatACommandMayOutliveTheRun(t *testing.T) {
	for verb, want := range map[string]bool{"blocks": true, "kills": false} {
		inCluster(t, func(c *fakeCluster) {
			ctx, cancel := context.WithTimeout(c.t.Context(), startTime/2+lookEvery/2)
			defer cancel()
			if c.expectStop(c.runWith(ctx, c.options(verb, never)), "deadline exceeded", 1); c.record.CommandMayRun(1) != want {
				t.Errorf("%s: %+v", verb, c.record)
			}
		})
	}
}

// Another process takes the record over during each look of the first step.
func TestAReplacedProcessChangesNothing(t *testing.T) {
	for last := 4; last < 35; last++ { // the first three looks are for the plan
		inCluster(t, func(c *fakeCluster) {
			var before string
			state := func() string { return fmt.Sprint(c.drained, c.elected, c.record) }
			looks := 0
			c.change = func(*snapshot.Document) {
				if looks++; looks == last {
					c.record.Owner = "other"
					before = state()
				}
			}
			if err := c.run("blocks"); !errors.Is(err, restart.ErrReplaced) || state() != before {
				t.Errorf("look %d: %v; %s has become %s", last, err, before, state())
			}
		})
	}
}

func TestAResumedRunKeepsItsPause(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		first := c.options("fails", never)
		first.Pause = time.Hour
		c.expectStop(c.runWith(c.t.Context(), first), "has failed")
		for want, record := range map[time.Duration]restart.Record{time.Hour: c.record, time.Minute: {}} {
			o := Options{Pause: time.Minute}
			if o.KeepPause(record); o.Pause != want {
				t.Errorf("the pause is %v, want %v", o.Pause, want)
			}
		}
	})
}
