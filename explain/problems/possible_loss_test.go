package problems

import (
	"strings"
	"testing"

	"baton/internal/model/loss"
)

func TestPossibleLossIsCalledPossible(t *testing.T) {
	const possible, proven = "Records may have been lost", "Records were lost"
	for name, c := range map[string]struct {
		losses []Loss
		more   bool
		want   string
	}{
		"an unclean election without a measurement": {[]Loss{{Topic: "orders", Unclean: true}}, false, possible},
		"losses without room in the list":           {nil, true, possible},
		"a proven loss beside a possible one":       {[]Loss{{Topic: "orders", Unclean: true}, {Topic: "ledger", Records: 1}}, false, proven},
	} {
		f := shop()
		f.Losses, f.MoreLosses = c.losses, c.more
		if r := Judge(f, 10); r.Headline != c.want || r.Impact != RecordsLost {
			t.Errorf("%s: %s (%s), want %s", name, r.Headline, r.Impact, c.want)
		}
	}
}

func TestRecordsAboveTheHighWatermarkAreOnlyPossiblyLost(t *testing.T) {
	ahead := func(topic string, certain, more int64) Loss {
		return Loss{Topic: topic, Records: certain,
			Election: &loss.Election{Unmeasured: []int32{1}, Ahead: []loss.Ahead{{Broker: 1, Records: more}}}}
	}
	for name, c := range map[string]struct {
		losses           []Loss
		headline, detail string
	}{
		"one record": {[]Loss{ahead("orders", 0, 1)}, "Records may have been lost",
			"broker 1 had 1 more record, which is lost only if it was acknowledged"},
		"beside a certain loss": {[]Loss{ahead("orders", 5, 2)}, "Records were lost",
			"broker 1 had 2 more records, which are lost only if they were acknowledged"},
		"two partitions": {[]Loss{ahead("orders", 0, 1), ahead("ledger", 0, 2)}, "Records may have been lost",
			"had more records, which are lost only if they were acknowledged"},
	} {
		f := shop()
		f.Losses = c.losses
		r := Judge(f, 10)
		if details := r.Causes[0].Details; r.Headline != c.headline || len(details) != 1 || !strings.Contains(details[0], c.detail) {
			t.Errorf("%s: %s: %q", name, r.Headline, details)
		}
	}
}

func TestDivergedLogsAreAPossibleLoss(t *testing.T) {
	f := shop()
	f.Losses = []Loss{{Topic: "orders", Election: &loss.Election{Unmeasured: []int32{2}, Diverged: []int32{2}}}}
	r := Judge(f, 10)
	if details := r.Causes[0].Details; r.Headline != "Records may have been lost" || len(details) != 1 ||
		!strings.Contains(details[0], "diverged after a restore of ZooKeeper, and the leader lacks records of broker 2") {
		t.Errorf("%s: %q", r.Headline, details)
	}
}
