package balance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"baton/analysis/snapshot"
	"baton/testbed/kit/balancetest"
	"baton/testbed/kit/tier"
)

// TestTroubledClusters combines options with brokers and partitions in every state. Each step has to be one that Kafka can carry out.
func TestTroubledClusters(t *testing.T) {
	seeds, withSteps := tier.Pick[uint64](200, 200, 3000), uint64(0)
	for seed := range seeds {
		d, o := troubled(seed)
		p, err := Propose(d, o)
		if err != nil {
			continue
		}
		wantSameJob(t, fmt.Sprint("seed ", seed), d, o, p)
		withSteps += min(uint64(len(p.Steps)), 1)
		if o.MaxBytes > 0 && p.Bytes > o.MaxBytes {
			t.Errorf("seed %d: it copies %d bytes with a limit of %d", seed, p.Bytes, o.MaxBytes)
		}
		room := map[int32]int64{}
		for _, b := range d.Brokers {
			room[b.ID] = b.LogDirs[0].UsableBytes - b.LogDirs[0].TotalBytes*15/100
		}
		for _, s := range p.Steps {
			if why := wrongStep(d, o, s, room); why != "" {
				t.Fatalf("seed %d: %+v %s", seed, s, why)
			}
		}
	}
	if withSteps < seeds/3 {
		t.Errorf("only %d of %d clusters get steps", withSteps, seeds)
	}
}

func troubled(seed uint64) (*snapshot.Document, Options) {
	r := rand.New(rand.NewPCG(seed, 0))
	c := balancetest.Small(balancetest.Kinds[r.IntN(len(balancetest.Kinds))], seed)
	anyBroker := func() int32 { return c.Brokers[r.IntN(len(c.Brokers))].ID }
	for i := range c.Brokers {
		if seed%4 == 0 { // racks that the placement has ignored
			c.Brokers[i].Rack = fmt.Sprint(r.IntN(4))
		}
	}
	o := Options{Rate: gb, AcceptRacks: r.IntN(2) == 0}
	switch r.IntN(6) {
	case 0:
		o.Topics, o.Factor = []string{"t*"}, 1+r.IntN(4)
	case 1:
		o.Empty, c.Brokers = ids{c.Brokers[0].ID}, c.Brokers[r.IntN(3):]
	case 2:
		o.Empty, o.To = ids{anyBroker()}, ids{anyBroker(), anyBroker(), anyBroker()}
	case 3:
		o.Brokers = ids{anyBroker(), anyBroker(), anyBroker()}
	case 4:
		o.MaxBytes = 1 + r.Int64N(c.Bytes()/10)
	}
	d := c.Snapshot()
	if r.IntN(3) == 0 {
		d.Drained = ids{anyBroker()}
	}
	for t, p := range d.AllPartitions() {
		t.MinISR.Value = 1 + int32(seed%3/2)
		switch last := len(p.Replicas) - 1; r.IntN(60) {
		case 0:
			p.Sizes = nil
		case 1:
			p.Leader = -1
		case 2, 3, 4:
			p.ISR = p.ISR[:1]
		case 8, 9:
			if last > 0 && len(p.Offline) == 0 {
				fail(p, p.Replicas[last])
			}
		case 5, 6, 7:
			p.Sizes[last] = max(p.Sizes[last]/2, snapshot.UnknownSize)
		}
	}
	return d, o
}

// wrongStep returns what is wrong with a step, and takes it into the room of the brokers.
func wrongStep(d *snapshot.Document, o Options, s Step, room map[int32]int64) string {
	p := d.Topic(s.Topic).Partition(s.Partition)
	factor := len(p.Replicas)
	if o.Factor > 0 {
		factor = o.Factor
	}
	switch {
	case p.Leader < 0 || p.Sizes == nil:
		return "changes a partition that has to stay"
	case len(slices.Compact(slices.Sorted(slices.Values(s.After)))) != factor || len(s.After) != factor ||
		slices.Equal(s.After, p.Replicas):
		return "has the wrong number of replicas, or changes nothing"
	case slices.ContainsFunc(o.Empty, func(id int32) bool { return slices.Contains(s.After, id) }):
		return "keeps a broker that leaves"
	}
	for _, id := range s.After {
		if slices.Contains(p.Replicas, id) {
			continue
		}
		room[id] -= p.Size(slices.Index(p.Replicas, p.Leader))
		if named := slices.Concat(o.To, o.Brokers); d.Broker(id) == nil || slices.Contains(d.Drained, id) || room[id] < 0 ||
			len(named) > 0 && !slices.Contains(named, id) {
			return fmt.Sprintf("copies to broker %d, which has room for %d more bytes", id, room[id])
		}
	}
	for i, id := range p.Replicas {
		if !slices.Contains(s.After, id) {
			room[id] += max(p.Size(i), 0)
		}
	}
	return ""
}
