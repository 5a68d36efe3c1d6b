package logstart

import (
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"baton/kafka/wire/wiretest"
	"baton/partition"
	"baton/zkstore/znode"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// changing is the cluster of newFlowing with one topic, whose settings change. Only broker 1 deletes records, and only of partition 0.
// Record n was written n minutes after the start of the test, less 100 minutes.
type changing struct {
	*flowing
	t        *testing.T
	start    int64
	settings map[string]string
	file     string // log.retention.ms
	changed  time.Time
	stored   []znode.LogStart
	stop     func()
}

func (c *changing) set(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

func (c *changing) configure(key, value string) {
	c.set(func() { c.settings[key], c.changed = value, time.Now() })
}

func (c *changing) deleteBelow(offset int64) { c.set(func() { c.start = offset }) }

func (c *changing) ReadLogStarts(context.Context) (all []znode.LogStart, _ error) {
	c.set(func() { all = c.stored })
	return all, nil
}

func (c *changing) PutLogStarts(_ context.Context, all []znode.LogStart) error {
	c.set(func() { c.stored = all })
	return nil
}

func (c *changing) SettingsChanged(_ context.Context, logs []znode.LogStart) (all []time.Time, _ error) {
	c.set(func() { all = slices.Repeat([]time.Time{c.changed}, len(logs)) })
	return all, nil
}

func (c *changing) dial(_ context.Context, addr string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	go wiretest.Serve(theirs, func(req kmsg.Request) (resp kmsg.Response, _ bool) {
		c.set(func() { resp = c.respond(addr[0] == '1', req) })
		return resp, true
	})
	return ours, nil
}

func (c *changing) respond(deletes bool, req kmsg.Request) kmsg.Response {
	switch resp := req.ResponseKind().(type) {
	case *kmsg.ListOffsetsResponse:
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: gapTopic}}
		for _, p := range req.(*kmsg.ListOffsetsRequest).Topics[0].Partitions {
			answer := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition}
			if p.Timestamp != earliest {
				answer.Offset = max(100+int64(time.UnixMilli(p.Timestamp).Sub(c.begun)/time.Minute), 0)
			} else if deletes && p.Partition == 0 {
				answer.Offset = c.start
			}
			resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, answer)
		}
		return resp
	case *kmsg.DescribeConfigsResponse:
		if req.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceType == kmsg.ConfigResourceTypeBroker {
			resp.Resources = []kmsg.DescribeConfigsResponseResource{{
				Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: "log.retention.ms", Value: new(c.file)}}}}
			return resp
		}
		resp.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceName: gapTopic}}
		for key, value := range c.settings {
			resp.Resources[0].Configs = append(resp.Resources[0].Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: &value})
		}
		return resp
	}
	return nil
}

// failOver starts a new term. It keeps the gaps, as the planner does.
func (c *changing) failOver() {
	c.stop()
	ctx, cancel := context.WithCancel(c.t.Context())
	over := make(chan struct{})
	go func() {
		defer close(over)
		Run(ctx, Options{View: c.view, Settings: defaultSettings, Dial: c.dial, Found: c.found, Memory: NewMemory(c)})
	}()
	c.stop = func() { cancel(); <-over }
}

func TestChangedRetentionProvesNoGap(t *testing.T) {
	const week, compared = "604800000", 3 * time.Minute
	proven, possible := partition.Gap{Broker: 1, Epoch: 2, To: 20}, partition.Gap{Broker: 1, Epoch: 2, To: 20, Possible: true}
	wait := func() {
		time.Sleep(compared)
		synctest.Wait() // a round is due at the same moment, and must not see half of the next event
	}
	const leader, follower = 6, 7 // the next registrations of brokers 0 and 1
	restarted := func(g partition.Gap) partition.Gap { g.Epoch = follower + 1; return g }
	afterAWeek := func(c *changing) { c.configure(ageKey, week); wait() }
	for name, x := range map[string]struct {
		events func(*changing)
		want   partition.Gap
	}{
		"raised after a comparison":  {func(c *changing) { c.deleteBelow(20); wait(); c.configure(ageKey, week) }, partition.Gap{}},
		"raised before a comparison": {func(c *changing) { wait(); c.deleteBelow(20); c.configure(ageKey, week) }, possible},
		"raised in the brokers' files": {func(c *changing) {
			c.deleteBelow(20)
			wait()
			c.set(func() { c.settings[ageKey] = week })
		}, partition.Gap{}},
		"raised in the follower's file before a comparison": {func(c *changing) {
			wait()
			c.register(follower)
			c.set(func() { c.start, c.settings[ageKey], c.file = 20, week, week })
		}, restarted(possible)},
		"a loss in a restart": {func(c *changing) { afterAWeek(c); c.register(follower); c.deleteBelow(20) }, restarted(proven)},
		"a restart before the term": {func(c *changing) {
			c.stop()
			c.register(follower)
			c.set(func() { c.start, c.settings[ageKey], c.file = 20, week, week })
			c.failOver()
		}, restarted(possible)},
		"the leader has missed DeleteRecords": {func(c *changing) {
			afterAWeek(c)
			c.register(leader)
			c.deleteBelow(20)
		}, possible},
		"a loss after the leader's restart": {func(c *changing) { c.register(leader); afterAWeek(c); c.deleteBelow(20) }, proven},
		"another policy": {func(c *changing) {
			c.deleteBelow(20)
			wait()
			c.configure(policyKey, "compact")
		}, partition.Gap{}},
		"a loss after a change": {func(c *changing) { c.configure(ageKey, week); wait(); c.deleteBelow(20) }, proven},
		"a change after the gap": {func(c *changing) {
			c.configure(ageKey, week)
			wait()
			c.deleteBelow(20)
			wait()
			c.configure("max.message.bytes", "100")
		}, proven},
		"a loss beyond an explained start": {func(c *changing) {
			c.deleteBelow(5)
			wait()
			c.configure(ageKey, week)
			wait()
			c.deleteBelow(20)
		}, partition.Gap{Broker: 1, Epoch: 2, From: 5, To: 20}},
		"a loss of records that are newer than the change": {func(c *changing) {
			c.set(func() { c.settings[ageKey], c.changed, c.start = week, c.begun.Add(-90*time.Minute), 20 })
		}, partition.Gap{Broker: 1, Epoch: 2, From: 10, To: 20}},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := &changing{flowing: newFlowing(logs{}, 1), t: t, settings: map[string]string{policyKey: "delete", ageKey: "3600000"},
				stop: func() {}}
			c.image.Topic(gapTopic).Created = 5 // after the brokers have registered
			c.failOver()
			x.events(c)
			for _, term := range []string{"first", "next"} {
				wait()
				c.set(func() {
					if got := c.image.Partition(partition.ID{Topic: gapTopic}).Gaps().Of(1); got != x.want {
						t.Errorf("%s, in the %s term: got %+v, want %+v", name, term, got, x.want)
					}
				})
				c.failOver()
			}
			c.stop()
		})
	}
}
