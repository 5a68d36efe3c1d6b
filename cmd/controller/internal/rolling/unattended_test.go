package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/restart"
)

// runAnd runs with a pause of a minute. then is called under the lock after each command, with the number of commands so far.
func (c *fakeCluster) runAnd(accept whatif.Accept, then func(n int, id int32)) error {
	o := c.options("blocks", never)
	o.Pause, o.Wait, o.Accept = time.Minute, 50*time.Second, accept
	o.Execute = func(id int32, line string) error {
		defer c.locked(func() { then(len(c.commands), id) })
		return c.execute(id, line)
	}
	return c.runWith(c.t.Context(), o)
}

func nothing(int, int32) {}

// age returns how long ago a broker has stopped.
func (c *fakeCluster) age(id int32) time.Duration {
	_, at := c.lastStop(id)
	return time.Since(at)
}

// addTopic adds a topic with one partition, and returns that.
func (c *fakeCluster) addTopic(d *snapshot.Document, name string, minISR int32, replicas ...int32) *snapshot.Partition {
	p := snapshot.Partition{Replicas: replicas, Leader: -1, ISR: replicas[:1], PartitionEpoch: int32(len(c.commands))}
	if inSync := slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return !c.inSync(id) }); len(inSync) > 0 {
		p.Leader, p.ISR = append(without(inSync, c.drained), inSync...)[0], inSync
	}
	p.Offline = slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return d.Broker(id) != nil })
	d.Topics = append(d.Topics, snapshot.Topic{Name: name, MinISR: snapshot.Setting[int32]{Value: minISR},
		Partitions: []snapshot.Partition{p}})
	slices.SortFunc(d.Topics, func(a, b snapshot.Topic) int { return strings.Compare(a.Name, b.Name) })
	return d.Topic(name).Partition(0)
}

func TestThePauseFollowsTheLeadersAndMayBeLongerThanTheWait(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		c.expectDone(c.runAnd(whatif.Accept{}, nothing))
		next := time.Now()
		for _, id := range slices.Backward(c.commands) {
			if rest := next.Sub(c.elected[id]); rest < time.Minute {
				t.Errorf("broker %d has led for %v", id, rest)
			}
			next = c.stops[id][0]
		}
	})
}

func TestThePauseBeginsAgain(t *testing.T) {
	for name, relapse := range map[string]func(*snapshot.Document){
		"behind":   func(d *snapshot.Document) { d.Topics[0].Partitions[1].ISR = []int32{2, 3} },
		"silent":   func(d *snapshot.Document) { d.Broker(1).Unresponsive = "does not answer" },
		"refusing": func(d *snapshot.Document) { d.Topics[0].Partitions[0].Refusal = "NOT_LEADER_OR_FOLLOWER" },
	} {
		for _, every := range []time.Duration{time.Hour, 40 * time.Second} {
			inCluster(t, func(c *fakeCluster) {
				c.change = func(d *snapshot.Document) {
					if len(c.stops[1]) > 0 && (c.age(1)%every).Truncate(5*time.Second) == 35*time.Second {
						relapse(d)
					}
				}
				if err := c.runAnd(whatif.Accept{}, nothing); every < time.Minute {
					c.expectStop(err, "no pause of 1m0s has passed")
				} else if c.expectDone(err); c.age(1)-c.age(c.commands[1]) < 100*time.Second {
					t.Errorf("%s: the stops were at %v", name, c.stops)
				}
			})
		}
	}
}

// Broker 1 crashes while it catches up, in its pause, in the next step, and in the last one.
func TestARestartedBrokerThatFailsStopsTheRun(t *testing.T) {
	for _, x := range []struct{ step, seconds int }{{1, 5}, {1, 60}, {2, 30}, {6, 60}} {
		inCluster(t, func(c *fakeCluster) {
			err := c.runAnd(whatif.Accept{}, func(n int, _ int32) {
				if n == x.step {
					c.stops[1] = append(c.stops[1], time.Now().Add(time.Duration(x.seconds)*time.Second))
				}
			})
			const want = "broker 1 has failed after its restart"
			if !strings.Contains(fmt.Sprint(err), want) || !strings.Contains(c.record.Activity.Text, want) || len(c.commands) != x.step ||
				c.record.Target(1).Phase != restart.Started {
				t.Fatalf("%v: %v after the commands for %v: %+v", x, err, c.commands, c.record)
			}
			if err := c.run("blocks"); err != nil || len(c.commands) != 6 {
				t.Errorf("%v: resumed: %v, commands for %v", x, err, c.commands)
			}
		})
	}
}

func TestDoneNeedsAClusterAsHealthyAsBefore(t *testing.T) {
	for since, want := range map[int]string{0: "<nil>", 6: "not as healthy as before: u-0 has no leader"} {
		inCluster(t, func(c *fakeCluster) {
			c.change = func(d *snapshot.Document) {
				if p := c.addTopic(d, "u", 1, 1, 2, 3); len(c.commands) >= since {
					p.Leader, p.LostRecords = -1, true
				}
			}
			for range 2 { // the second process finds the defect at its start
				err := c.runAnd(whatif.Accept{}, nothing)
				if !strings.Contains(fmt.Sprint(err), want) || (err == nil) != (c.record.Remaining() == nil) {
					t.Errorf("%v, want %q: %+v", err, want, c.record)
				}
			}
		})
	}
}

func TestAResumedRunMissesABrokerOutsideTheRun(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		c.record = restart.Record{Owner: "a", Sequence: 1, Stopped: true, Brokers: []restart.Target{{ID: 1, Phase: restart.Waiting}}}
		const want = "not as healthy as before: broker 6 is offline; to accept this: --accept-offline-broker 6"
		c.expectStop(c.runAnd(whatif.Accept{}, func(int, int32) {
			time.AfterFunc(time.Second, func() { c.locked(func() { c.dead = []int32{6} }) })
		}), want)
		if p, err := c.options("blocks", never).Plan(c.record, c.document()); err != nil || p.FlagsNotToWait != "--accept-offline-broker 6" {
			t.Errorf("%+v, %v", p, err)
		}
		c.expectStop(c.runAnd(whatif.Accept{}, nothing), want)
		if err := c.runAnd(whatif.Accept{OfflineBrokers: []int32{6}}, nothing); err != nil || len(c.commands) != 1 {
			t.Errorf("%v after the commands for %v", err, c.commands)
		}
	})
}

// The run stops after its first step. Broker 1 then crashes, and is started again before or after the run is resumed.
func TestABrokerThatFailsBetweenTwoProcessesProvesItselfAgain(t *testing.T) {
	for _, resumeAfter := range []time.Duration{time.Second, time.Minute} {
		for _, crashesAgain := range []bool{false, true} {
			inCluster(t, func(c *fakeCluster) {
				o := c.options("blocks", never)
				o.Execute = func(id int32, line string) error {
					if id != 1 {
						return errors.New("exit status 255")
					}
					return c.execute(id, line)
				}
				c.expectStop(c.runWith(c.t.Context(), o), "has failed")
				if c.stops[1] = append(c.stops[1], time.Now()); crashesAgain {
					c.stops[1] = append(c.stops[1], time.Now().Add(resumeAfter+50*time.Second))
				}
				time.Sleep(resumeAfter)
				err := c.runAnd(whatif.Accept{}, nothing)
				if crashesAgain && (!strings.Contains(fmt.Sprint(err), "broker 1 has failed after its restart") || len(c.commands) != 1) ||
					!crashesAgain && (err != nil || len(c.commands) != 6) {
					t.Errorf("resumed after %v, crashes again: %t: %v after the commands for %v", resumeAfter, crashesAgain, err, c.commands)
				}
			})
		}
	}
}

func TestAnAcceptedTopicKeepsItsLastInSyncReplica(t *testing.T) {
	for _, x := range []struct {
		since    int // the number of commands after which broker 1 is not in sync
		failed   []int32
		commands int
		want     string
	}{
		{1, nil, 1, "not in sync on broker 1 (pair-0)"},
		{2, nil, 2, "not in sync"},
		{1, []int32{1}, 1, "not as healthy as before: a log directory of broker 1 has failed"},
		{0, []int32{1}, 2, "last in-sync replica, because the one on broker 1 does not work"},
	} {
		inCluster(t, func(c *fakeCluster) {
			c.change = func(d *snapshot.Document) {
				if p := c.addTopic(d, "pair", 2, 1, 2); len(c.commands) >= x.since {
					p.Leader, p.ISR, p.FailedDirs, p.Offline = 2, []int32{2}, x.failed, x.failed
				}
			}
			c.record = restart.Record{Owner: "a", Sequence: 1, Stopped: true}
			for i, id := range []int32{1, 4, 2} {
				c.record.Brokers = append(c.record.Brokers, restart.Target{ID: id, Step: i, Phase: restart.Waiting})
			}
			err := c.runAnd(whatif.Accept{Offline: []string{"p*"}}, nothing)
			if !strings.Contains(fmt.Sprint(err), x.want) || len(c.commands) != x.commands {
				t.Errorf("%+v: %v after the commands for %v", x, err, c.commands)
			}
		})
	}
}

func TestAReplicaOutsideTheRunIsAwaited(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		d := c.document()
		c.addTopic(d, "pair", 2, 1, 2).ISR = []int32{1}
		why, err := whyNotStop(d, []int32{1}, whatif.Accept{Offline: []string{"pair"}, OfflineBrokers: []int32{2}})
		if why != "pair-0 is not in sync on broker 2, which can catch up" {
			t.Error(why, err)
		}
	})
}

func (c *fakeCluster) plan(named ...int32) *Plan {
	c.t.Helper()
	targets, _ := Targets(c.document(), named, 1)
	p, err := c.options("blocks", never).Plan(restart.Record{Brokers: targets}, c.document())
	if err != nil {
		c.t.Fatal(err)
	}
	return p
}

func TestOnePlanNamesAllFlags(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		const pairs = "a,b,c,d,e,f,g"
		c.change = func(d *snapshot.Document) {
			for i, name := range strings.Split(pairs, ",") {
				c.addTopic(d, name, 2, int32(1+i%2), 3)
			}
			c.addTopic(d, "single", 1, 6)
		}
		if p := c.plan(); p.Flags != "--accept-offline "+pairs+" --accept-single-replica" || p.FlagsNotToWait != "" {
			t.Errorf("%+v", p)
		}
		if c.expectStop(c.run("blocks"), "would wait in vain"); c.record.Sequence != 0 {
			t.Errorf("the run has begun: %+v", c.record)
		}
		c.expectDone(c.runAnd(whatif.Accept{Offline: []string{pairs}, SingleReplica: true}, nothing))
	})
}

func TestAPlanTellsWhatAWaitCanChange(t *testing.T) {
	type document = *snapshot.Document
	for name, x := range map[string]struct {
		change           func(document, *snapshot.Partition)
		flags, notToWait string
	}{
		"a replica catches up": {change: func(_ document, p *snapshot.Partition) { p.ISR = []int32{1} }},
		"a reassignment": {notToWait: "--accept-delay t",
			change: func(_ document, p *snapshot.Partition) { p.Replicas, p.Adding = []int32{1, 2, 3, 4}, []int32{4} }},
		"an offline broker": {notToWait: "--accept-offline-broker 7", change: func(d document, p *snapshot.Partition) {
			d.Away, p.Replicas, p.Offline = []snapshot.Away{{ID: 7}}, []int32{1, 2, 3, 7}, []int32{7}
		}},
		"a forgotten broker": {flags: "--accept-offline-broker 7", change: func(d document, p *snapshot.Partition) {
			d.Away, d.Forgotten, p.Replicas, p.Offline = []snapshot.Away{{ID: 7}}, []int32{7}, []int32{1, 2, 3, 7}, []int32{7}
		}},
		"a stalled broker outside the run": {flags: "--accept-offline t",
			change: func(d document, _ *snapshot.Partition) { d.Broker(2).Stalled = true }},
	} {
		inCluster(t, func(c *fakeCluster) {
			c.change = func(d document) { x.change(d, &d.Topics[0].Partitions[0]) }
			if p := c.plan(1); p.Flags != x.flags || p.FlagsNotToWait != x.notToWait || (p.Obstacles == nil) != (x.flags == "") {
				t.Errorf("%s: %+v", name, p)
			}
		})
	}
}

// Broker 3 is also the controller, which would come last. It blocks the others from the start, or after two steps.
func TestABrokerThatBlocksTheOthersComesFirst(t *testing.T) {
	for name, block := range map[string]func(*snapshot.Broker, *snapshot.Partition){
		"stalled":                    func(b *snapshot.Broker, _ *snapshot.Partition) { b.Stalled = true },
		"stalled with a smaller ISR": func(b *snapshot.Broker, p *snapshot.Partition) { b.Stalled, p.ISR = true, []int32{3, 1} },
		"silent":                     func(b *snapshot.Broker, _ *snapshot.Partition) { b.Unresponsive = "does not answer" },
		"refusing":                   func(_ *snapshot.Broker, p *snapshot.Partition) { p.Refusal = "NOT_LEADER_OR_FOLLOWER" },
	} {
		for _, since := range []int{0, 2} {
			inCluster(t, func(c *fakeCluster) {
				c.controller, c.change = 3, func(d *snapshot.Document) {
					if len(c.commands) >= since && c.stops[3] == nil {
						block(d.Broker(3), &d.Topics[0].Partitions[2])
					}
				}
				if c.expectDone(c.run("blocks")); c.commands[since] != 3 {
					t.Errorf("%s after %d: the commands were for %v", name, since, c.commands)
				}
			})
		}
	}
}

// Brokers 2 and 3 block the others in turn, while broker 6 keeps all of them from stopping.
func TestAWaitEndsAlthoughItsStepChanges(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		begun := time.Now()
		c.dead, c.change = []int32{6}, func(d *snapshot.Document) {
			d.Broker(2 + int32(time.Since(begun)/time.Minute)%2).Unresponsive = "does not answer"
		}
		c.record = restart.Record{Owner: "a", Sequence: 1, Stopped: true,
			Brokers: []restart.Target{{ID: 2, Phase: restart.Waiting}, {ID: 3, Phase: restart.Waiting}, {ID: 6, Phase: restart.Done}}}
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Hour)
		defer cancel()
		o := c.options("blocks", never)
		o.Accept.Offline = []string{"t"}
		c.expectStop(c.runWith(ctx, o), "after 5m0s (--wait): cannot stop yet: broker 6 is offline")
	})
}

func TestAnotherBrokerRestartsInstead(t *testing.T) {
	for wrong, want := range map[int32]string{1: "broker 1 stopped or restarted instead of broker 4", 6: "broker 6 stopped or restarted"} {
		for _, result := range []error{nil, errors.New("exit status 255")} {
			inCluster(t, func(c *fakeCluster) {
				o := c.options("blocks", never)
				o.Execute = func(id int32, _ string) error {
					if c.locked(func() { c.stops[wrong] = append(c.stops[wrong], time.Now()) }); id == wrong {
						return nil
					}
					return result
				}
				err := c.runWith(c.t.Context(), o)
				if c.expectStop(err, want); !errors.Is(err, ErrOutOfTurn) || c.age(wrong) > 2*lookEvery {
					t.Errorf("%v after %v", err, c.age(wrong))
				}
			})
		}
	}
}

func TestAMisspeltPlaceholderIsRefused(t *testing.T) {
	for refused, all := range map[bool][]string{
		true: {"ssh {hostname} x", "x {ID}", "x {id} {hots}", "x '{broker.id}'", "x { id }", `ssh {host} "x {server}"`, "x '{rak}'"},
		false: {"systemctl restart kafka", "x {id}{host} ${HOST} {a,b} {a..c} {}", "awk {print}", "jq '{name}'", "curl -w %{http_code}",
			"x {{ host }} {{.ID}}", "{ stop; start; }", "xargs -I{p} kill {p}"},
	} {
		for _, line := range all {
			if err := (Command{Template: line}).Check(); (err != nil) != refused {
				t.Errorf("%s: %v", line, err)
			}
		}
	}
}

// Broker 1 crashes in the step of broker 2, and is still dead when the run is resumed.
func TestAResumedRunExcusesOnlyTheBrokersOfItsOwnCommands(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		err := c.runAnd(whatif.Accept{}, func(n int, _ int32) {
			if n == 2 {
				time.AfterFunc(30*time.Second, func() { c.locked(func() { c.dead = []int32{1} }) })
			}
		})
		c.expectStop(err, "broker 1 has failed after its restart")
		time.AfterFunc(time.Minute, func() { c.locked(func() { c.dead, c.stops[1] = nil, append(c.stops[1], time.Now()) }) })
		excused, o := map[int32]bool{}, c.options("blocks", never)
		o.Report = func(string) {
			c.locked(func() {
				for id := range int32(7) {
					excused[id] = excused[id] || c.record.Progress(time.Now()).Restarts(id)
				}
			})
		}
		if err := c.runWith(c.t.Context(), o); err != nil || len(c.commands) != 6 {
			t.Fatalf("%v after the commands for %v", err, c.commands)
		}
		for i, id := range c.commands {
			if excused[id] != (i >= 2) {
				t.Errorf("the commands were for %v, and these were excused: %v", c.commands, excused)
			}
		}
	})
}

// Broker 1 has crashed after its restart, and its session has not expired yet.
func TestADeadBrokerIsNotReportedAsRegistered(t *testing.T) {
	inCluster(t, func(c *fakeCluster) {
		c.record = restart.Record{Owner: "a", Sequence: 1, Stopped: true, Brokers: []restart.Target{{ID: 1, Phase: restart.Started, Epoch: 99}}}
		c.change = func(d *snapshot.Document) { d.Broker(1).Suspected = true }
		var said string
		o := c.options("blocks", never)
		o.Report = func(text string) { said += text + "\n" }
		if c.expectStop(c.runWith(c.t.Context(), o), "broker 1 accepts no connections"); strings.Contains(said, "registered again") {
			t.Error(said)
		}
	})
}
