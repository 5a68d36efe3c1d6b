package stories

import (
	"cmp"
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/e2e/sequence"
	"baton/testbed/kit/tier"
)

// The same operations end the same under Kafka's own controller and under Baton: every znode, and what every broker says. 8 seeds,
// 300 in a soak; BATON_SEQUENCE_SEED chooses others.
func TestSequences(t *testing.T) {
	tier.Need(t, tier.Release)
	o := kafka.Options{
		Version: kafka.DefaultVersion, IBP: "3.9", // whose newest requests are sent
		Brokers: 4, Racks: []string{"a", "b", "a", "b"}, LogDirs: 2,
		BrokerSession: 18 * time.Second, // nobody is missed by mistake
		Overrides: map[string]string{
			"controlled.shutdown.retry.backoff.ms": "100", "log.segment.delete.delay.ms": "200",
			"replica.fetch.wait.max.ms": "100", "replica.fetch.backoff.ms": "100",
		},
	}
	// After a restart of all in-sync replicas, Baton waits for offline ones. It then has to elect what Kafka's controller has elected.
	shortWaits := map[string]string{"log.comparison.min.wait.ms": "1000", "log.comparison.wait.ms": "3000"}
	kafkas, batons, b := twoStories(t, 4*time.Hour, o, shortWaits)
	pair := sequence.Pair{
		Kafka: &sequence.Site{Name: "Kafka", Cluster: kafkas.cluster},
		Baton: &sequence.Site{Name: "Baton", Cluster: batons.cluster, Batons: []*batonproc.Baton{b}},
	}
	kinds := map[sequence.Kind]int{}
	for _, seed := range seeds(t) {
		ops := sequence.Generate(seed, 1, 2, 3, 4)
		began := time.Now()
		diffs, err := pair.Play(batons.ctx, ops)
		if len(diffs) > 0 || err != nil {
			t.Errorf("seed %d (BATON_SEQUENCE_SEED=%d):\n%s%s", seed, seed, sequence.Describe(ops), strings.Join(diffs, "\n"))
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("seed %d: %d operations, %.1f s", seed, len(ops), time.Since(began).Seconds())
		for _, o := range ops {
			kinds[o.Kind]++
		}
	}
	for _, k := range sequence.Kinds {
		t.Logf("%4d × %s", kinds[k], k)
	}
}

// seeds are those of BATON_SEQUENCE_SEED, some and ranges of them as 7,21-60, else the first ones.
func seeds(t *testing.T) (out []uint64) {
	usual := "1-8"
	if tier.Soaking() {
		usual = "1-300"
	}
	asked := cmp.Or(os.Getenv("BATON_SEQUENCE_SEED"), usual)
	for _, some := range strings.Split(asked, ",") {
		from, to, isRange := strings.Cut(some, "-")
		if !isRange {
			to = from
		}
		first, err := strconv.ParseUint(from, 10, 64)
		last, err2 := strconv.ParseUint(to, 10, 64)
		if err := errors.Join(err, err2); err != nil || last < first {
			t.Fatalf("BATON_SEQUENCE_SEED=%s: want numbers or ranges as 7,21-60 (%v)", asked, err)
		}
		for seed := first; seed <= last; seed++ {
			out = append(out, seed)
		}
	}
	return out
}
