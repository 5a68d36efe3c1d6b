package problems

import "testing"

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
