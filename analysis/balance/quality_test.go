package balance

//tier:background Proposals are computed without goroutines and without a clock.

import (
	"bytes"
	"flag"
	"fmt"
	"testing"

	"baton/analysis/snapshot"
	"baton/internal/units"
	"baton/testbed/kit/balancetest"
	"baton/testbed/kit/benchsize"
	"baton/testbed/kit/tier"
)

var seeds = flag.Uint64("seeds", 0, "judge this many small clusters of each kind; the default depends on the tier")

// judged returns the proposal for a cluster and the cluster afterwards. It fails the test if a step breaks a rule.
func judged(t testing.TB, name string, c *balancetest.Cluster) (*Proposal, *balancetest.Cluster) {
	t.Helper()
	d, o := c.Snapshot(), Options{Empty: c.Empty, Rate: units.GB}
	p, err := Propose(d, o)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	wantSameJob(t, name, d, o, p)
	if b := BenefitOf(d); c.Empty == nil && len(p.Steps) == 0 && len(b.Filled)+len(b.Evened)+b.RackRepairs > 0 {
		t.Errorf("%s: there is nothing to change, but the benefit is %+v", name, b)
	}
	return p, applied(t, name, c, p)
}

func applied(t testing.TB, name string, c *balancetest.Cluster, p *Proposal) *balancetest.Cluster {
	t.Helper()
	var steps []balancetest.Step
	for _, s := range p.Steps {
		steps = append(steps, balancetest.Step{Topic: s.Topic, Partition: s.Partition, Replicas: s.After})
	}
	after, copied, err := c.Apply(steps)
	if err != nil || copied != p.Bytes {
		t.Fatalf("%s: the steps copy %d bytes, and the proposal says %d: %v", name, copied, p.Bytes, err)
	}
	return after
}

// TestSmallClusters: no proposal breaks a rule, and together they improve much for few bytes and do not go back and forth.
func TestSmallClusters(t *testing.T) {
	each := *seeds
	if each == 0 {
		each = tier.Pick[uint64](15, 15, 250)
	}
	var n, before, outside, again, shaken int
	var copied float64
	for _, kind := range balancetest.Kinds {
		for seed := range each {
			name, c := fmt.Sprint(kind, " ", seed), balancetest.Small(kind, seed)
			p, after := judged(t, name, c)
			if got := after.Outside(); p.OutsideThen != got || c.Empty == nil && got > 0 && len(p.Unsolved) == 0 {
				t.Errorf("%s: %d loads stay outside, and the proposal says %d, with the reasons %v", name, got, p.OutsideThen, p.Unsolved)
			}
			n, before, outside, copied = n+1, before+p.OutsideNow, outside+p.OutsideThen, copied+float64(p.Bytes)/float64(c.Bytes())
			if second, _ := judged(t, name, after); len(second.Steps) > 0 {
				again++
			}
			if second, _ := judged(t, name, after.Shaken(seed)); len(second.Steps) > 0 {
				shaken++
			}
		}
	}
	t.Logf("%d clusters: %d of %d loads stay outside, %.1f %% of the data is copied, %d get a second proposal, %d after noise",
		n, outside, before, 100*copied/float64(n), again, shaken)
	if 100*outside > 25*before || copied/float64(n) > 0.125 || again > n/100 || shaken > n/6 {
		t.Error("want at most 25 % outside, 12.5 % copied, a second proposal for 1 %, and one after noise for a sixth")
	}
}

func TestLargeCluster(t *testing.T) {
	partitions := tier.Pick(5000, 5000, 20_000)
	c := balancetest.Large(51, 6, partitions, 1)
	p, after := judged(t, "first", c)
	if b := BenefitOf(c.Snapshot()); len(b.Filled) != 6 {
		t.Errorf("the benefit is %+v", b)
	}
	if outside, least := after.Outside(), c.LeastBytes(); outside > 0 || p.Bytes > least+least/10 {
		t.Errorf("%d loads stay outside, and %d bytes are copied where %d are needed", outside, p.Bytes, least)
	}
	if second, _ := judged(t, "second", after.Shaken(1)); len(second.Steps) > 0 {
		t.Errorf("the second proposal has %d steps", len(second.Steps))
	}
}

// BenchmarkPropose reads a snapshot, and computes a proposal that fills a tenth of the brokers.
func BenchmarkPropose(b *testing.B) {
	for _, size := range []struct{ partitions, brokers int }{{100_000, 100}, {1_000_000, 100}, {1_000_000, 1000}} {
		size.partitions = benchsize.Of(size.partitions)
		b.Run(fmt.Sprintf("partitions=%d/brokers=%d", size.partitions, size.brokers), func(b *testing.B) {
			var text bytes.Buffer
			if err := balancetest.Large(size.brokers, size.brokers/10, size.partitions, 1).Snapshot().Encode(&text); err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				d, err := snapshot.Decode(bytes.NewReader(text.Bytes()))
				if err != nil {
					b.Fatal(err)
				}
				p, err := Propose(d, Options{})
				if err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(float64(p.OutsideThen), "outside")
				b.ReportMetric(float64(p.Copies), "copies")
			}
		})
	}
}
