package verdict

import (
	"strings"
	"testing"
	"time"

	"baton/partition"
	"baton/partition/loss"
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

func TestOutageIsOneLine(t *testing.T) {
	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	outage := func(aliveMS ...int64) (out []Loss) {
		var r loss.Record
		for n, ms := range aliveMS {
			r = r.With(loss.Outage{Elected: partition.ID{Topic: "orders", Number: int32(n)}, AliveMS: ms, Short: true}.At(now))
		}
		for _, e := range r.List {
			out = append(out, Loss(e))
		}
		return out
	}
	const known, unknown = "send again from 2027-01-01 11:45:00Z", "send again from 5 minutes before the brokers failed"
	for name, c := range map[string]struct {
		losses               []Loss
		more                 bool
		title, resend, which string
		details              int
	}{
		"the earliest time counts": {outage(0, 600_000, 60_000), false, "3 partitions may have lost records", known, "of 3 partitions", 2},
		"one time is unknown":      {outage(600_000, -1), false, "2 partitions may have lost records", unknown, "of 2 partitions", 2},
		"the list is full":         {outage(0, 600_000), true, "2 partitions may have lost records", known, "of at least 2 partitions", 3},
		"beside a certain loss": {append(outage(0, 600_000), Loss{Topic: "orders", Records: 5}), false,
			"orders-0 has lost at least 5 records, and 1 other may have lost some", known, "of 2 partitions", 3},
		"beside an awaited replica": {append(outage(600_000), Loss{Topic: "orders", Election: &loss.Election{Uncompared: []int32{2}}}),
			false, "orders-0 may have lost records", known, "of 1 partition", 4},
	} {
		f := shop()
		f.Losses, f.MoreLosses = c.losses, c.more
		r := Judge(f, 10)
		if got := r.Causes[0]; len(r.Causes) != 1 || got.Title != c.title+": "+c.resend || !strings.Contains(r.Advice, c.resend) ||
			!strings.HasPrefix(r.Summary, c.title) || len(got.Details) != c.details || !strings.Contains(got.Details[0], c.which) {
			t.Errorf("%s: %s %s %+v", name, r.Summary, r.Advice, r.Causes)
		}
		if awaits := len(awaitedLogs(c.losses)) > 0; awaits != (name == "beside an awaited replica") ||
			awaits != strings.HasPrefix(r.Advice, "Start broker 2 if you can, but copy its logs first") {
			t.Errorf("%s: the first step is %s", name, r.Advice)
		}
		if line := c.losses[1].String(); c.losses[1].isOutage() && !strings.HasSuffix(line, c.resend) {
			t.Errorf("%s: confirm-loss shows %q", name, line)
		}
	}
}
