package rolling

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/cluster/restart"
	"baton/cluster/stall"
	"baton/partition"
)

// A broker of the fake cluster needs these times after it has stopped.
const (
	startTime = 10 * time.Second
	syncTime  = 20 * time.Second
)

// fakeCluster has brokers 1 to 6 in three racks. Brokers 1 to 3 share no partition with the others. It runs on a fake clock.
type fakeCluster struct {
	t          *testing.T
	mu         sync.Mutex
	stops      map[int32][]time.Time // also future ones
	dead       []int32
	drained    []int32
	elected    map[int32]time.Time
	controller int32 // 0: Baton
	record     restart.Record
	commands   []int32
	losses     []verdict.Loss
	emptied    map[int32]time.Time
	together   int // how many brokers may be out of sync at once
	// change alters each document, under the lock.
	change func(*snapshot.Document)
}

func inCluster(t *testing.T, test func(*fakeCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		test(&fakeCluster{t: t, stops: map[int32][]time.Time{}, elected: map[int32]time.Time{}, together: 1,
			change: func(*snapshot.Document) {}})
		time.Sleep(time.Hour) // commands outlive a run
	})
}

func (c *fakeCluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// lastStop returns how often a broker has stopped, and when it did last.
func (c *fakeCluster) lastStop(id int32) (n int64, at time.Time) {
	for _, stop := range c.stops[id] {
		if !stop.After(time.Now()) {
			n, at = n+1, stop
		}
	}
	return n, at
}

func (c *fakeCluster) inSync(id int32) bool {
	_, at := c.lastStop(id)
	return time.Since(at) >= syncTime && !slices.Contains(c.dead, id)
}

func (c *fakeCluster) leads(id int32) bool {
	_, at := c.lastStop(id)
	return c.inSync(id) && !slices.Contains(c.drained, id) && !c.elected[id].Before(at)
}

func (c *fakeCluster) document() *snapshot.Document {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := &snapshot.Document{Drained: slices.Clone(c.drained), Topics: []snapshot.Topic{{Name: "t", MinISR: snapshot.Setting[int32]{Value: 2}}}}
	if c.controller != 0 {
		d.Controller = snapshot.Controller{Watching: true, Kind: snapshot.BrokerController, Holder: new(c.controller)}
	}
	for i := range int32(6) {
		id, first := i+1, i/3*3+1
		if n, at := c.lastStop(id); time.Since(at) < startTime || slices.Contains(c.dead, id) {
			d.Away = append(d.Away, snapshot.Away{ID: id})
		} else {
			d.Brokers = append(d.Brokers, snapshot.Broker{ID: id, Epoch: 100*n + int64(id), Rack: new(string('a' + i%3))})
		}
		p := snapshot.Partition{Number: i, Replicas: []int32{id, first + (i+1)%3, first + (i+2)%3}}
		for _, r := range p.Replicas {
			n, _ := c.lastStop(r)
			p.PartitionEpoch += int32(n)
		}
		p.ISR = slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return !c.inSync(id) })
		undrained := slices.IndexFunc(p.ISR, func(id int32) bool { return !slices.Contains(c.drained, id) })
		p.Leader = p.ISR[max(0, undrained, slices.IndexFunc(p.ISR, c.leads))]
		d.Topics[0].Partitions = append(d.Topics[0].Partitions, p)
	}
	c.change(d)
	return d
}

// execute runs a command that is a verb and the id of a broker.
func (c *fakeCluster) execute(_ int32, line string) error {
	var verb string
	var id int32
	_, _ = fmt.Sscan(line, &verb, &id)
	c.locked(func() {
		c.commands = append(c.commands, id)
		if c.controller == 0 && !slices.Contains(c.drained, id) {
			c.t.Errorf("broker %d is not drained", id)
		}
		down := len(c.dead)
		for _, stops := range c.stops {
			if time.Since(stops[len(stops)-1]) < syncTime {
				down++
			}
		}
		if down >= c.together {
			c.t.Errorf("broker %d is restarted while %d others are out of sync, or about to stop", id, down)
		}
		if delay, stops := map[string]time.Duration{"blocks": 0, "returns": 20 * time.Second, "fails-late": 5 * time.Second}[verb]; stops {
			c.stops[id] = append(c.stops[id], time.Now().Add(delay))
		} else if verb == "kills" {
			c.dead = append(c.dead, id)
		}
	})
	if verb == "blocks" {
		time.Sleep(startTime)
	} else if strings.HasPrefix(verb, "fails") {
		time.Sleep(lookEvery / 2) // otherwise the scheduler decides which look sees the failure
		return errors.New("exit status 255")
	}
	return nil
}

// process is one `restart`. fails is asked before and after each of its requests.
type process struct {
	*fakeCluster
	fails func() bool
}

func (p process) request(do func() error) (err error) {
	if p.fails() {
		return admin.Unreachable("the request is lost")
	}
	if p.locked(func() { err = do() }); p.fails() {
		return admin.Unreachable("the reply is lost")
	}
	return err
}

func (p process) Look(context.Context, []int32) (*snapshot.Document, error) {
	return p.document(), p.request(func() error { return nil })
}

func (p process) Verdict(context.Context) (*verdict.Report, error) {
	f := &verdict.Facts{Now: time.Now(), Cluster: p.document()}
	p.locked(func() {
		f.Restart, f.Losses, f.Emptied = p.record.Clone(), slices.Clone(p.losses), maps.Clone(p.emptied)
	})
	for _, b := range f.Cluster.Brokers {
		if b.Stalled {
			f.Stalls.Stalled = append(f.Stalls.Stalled, stall.Broker{ID: b.ID})
		}
	}
	return new(verdict.Judge(f, 0)), p.request(func() error { return nil })
}

func (process) ExpectRestart(context.Context, []int32) {}

func (p process) Record(context.Context) (r restart.Record, _ error) {
	p.locked(func() { r = p.record.Clone() })
	return r, nil
}

func (p process) Save(_ context.Context, r restart.Record) error {
	return p.request(func() error {
		if !p.record.Accepts(r) {
			return restart.ErrReplaced
		}
		p.record = r
		return r.Check()
	})
}

func (p process) Drain(_ context.Context, ids []int32, drained bool) error {
	return p.request(func() error {
		if p.drained = slices.DeleteFunc(p.drained, func(id int32) bool { return slices.Contains(ids, id) }); drained {
			p.drained = append(p.drained, ids...)
		}
		return nil
	})
}

func (p process) ElectPreferred(_ context.Context, ids []partition.ID) error {
	return p.request(func() error {
		for _, id := range ids {
			p.elected[id.Number+1] = time.Now()
		}
		return nil
	})
}

func (c *fakeCluster) options(verb string, fails func() bool) *Options {
	return &Options{Cluster: process{c, fails}, Command: Command{Template: verb + " {id}"}, Wait: 5 * time.Minute, StopWait: time.Minute,
		Pause: 5 * time.Second, Execute: c.execute, Report: func(string) {}}
}

func never() bool { return false }

func (c *fakeCluster) run(verb string) error { return c.runWith(c.t.Context(), c.options(verb, never)) }

// runWith begins the first run of the cluster, or resumes it.
func (c *fakeCluster) runWith(ctx context.Context, o *Options) (err error) {
	r, _ := o.Cluster.Record(ctx)
	if r.Sequence == 0 {
		r.Brokers, err = Targets(c.document(), nil, c.together)
	} else {
		err = o.AwaitEnd(ctx, r)
	}
	if err != nil {
		return err
	}
	plan, err := o.Plan(r, c.document())
	if err == nil {
		err = o.Check(plan)
	}
	if err == nil {
		_, err = o.Run(ctx, r, plan, c.document())
	}
	return err
}

// expectDone checks that a run has restarted each broker once, and has left nothing behind.
func (c *fakeCluster) expectDone(err error) {
	c.t.Helper()
	if err != nil || len(c.record.Remaining()) > 0 {
		c.t.Fatalf("%v; %+v", err, c.record)
	}
	for id := int32(1); id <= 6; id++ {
		if len(c.stops[id]) != 1 || !c.leads(id) {
			c.t.Errorf("broker %d has had %d restarts; it leads: %v", id, len(c.stops[id]), c.leads(id))
		}
	}
}

func (c *fakeCluster) expectStop(err error, text string, drained ...int32) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil || !strings.Contains(err.Error(), text) || !slices.Equal(c.drained, drained) {
		c.t.Fatalf("%v, drained: %v; want %q and %v", err, c.drained, text, drained)
	}
}
