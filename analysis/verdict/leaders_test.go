package verdict

import (
	"slices"
	"testing"
	"time"

	"baton/analysis/snapshot"
)

// A leader in a crash loop is still registered after its process has ended. No other cause names it in the first seconds.
func TestUnconfirmedLeaderIsUnknownUnlessItMayServeClients(t *testing.T) {
	d := document(2)
	d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1}, 1))}
	d.Topics[0].Partitions[0].Unconfirmed = true
	since := d.Taken.Add(-time.Second)
	for name, c := range map[string]struct {
		facts   BrokerFacts
		unknown bool
	}{
		"its process has ended":     {BrokerFacts{Silent: since, New: Failure{Since: since, NoPort: true}}, true},
		"only new connections fail": {BrokerFacts{New: Failure{Since: since}}, false},
		"it refuses Baton's login":  {BrokerFacts{Silent: since, New: Failure{Since: since, Refused: true}}, false},
	} {
		causes := Judge(&Facts{Now: d.Taken, Cluster: d, Brokers: map[int32]BrokerFacts{1: c.facts}}, 0).Causes
		if slices.ContainsFunc(causes, func(c Cause) bool { return c.Kind == unknownState }) != c.unknown {
			t.Errorf("%s: the causes are %+v", name, causes)
		}
	}
}
