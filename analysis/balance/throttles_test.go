package balance

import (
	"fmt"
	"strings"
	"testing"

	"baton/cluster/job"
	"baton/testbed/kit/balancetest"
)

// Broker 1 sends 1 GB of orders-0 to broker 4, which also follows payments-0 with 5 MB/s.
func TestThrottlesThatAreSetAlready(t *testing.T) {
	type settings = map[string]string
	rate, all := settings{job.RateKey: "10000000"}, settings{job.ReplicasKey: "*"}
	const usual, noList, noRate = "34 s at 30 MB/s", "of its topic lacks 0:4", "the broker has no " + job.RateKey
	for name, c := range map[string]struct {
		defaults, sender, receiver, orders, payments settings
		oldBrokers                                   bool
		own, kept                                    string // without and with --keep-throttles
	}{
		"none":                 {own: usual, kept: noList},
		"a leftover rate":      {receiver: rate, own: "brokers --entity-name 4 --delete-config " + job.RateKey, kept: noList},
		"a standing rate":      {defaults: rate, own: usual, kept: noList},
		"a leftover list":      {orders: all, own: "topics --entity-name orders --delete-config " + job.ReplicasKey, kept: noRate},
		"* of another topic":   {payments: all, own: "would slow payments-0 on broker 4", kept: noList},
		"its entry":            {payments: settings{job.ReplicasKey: "0:1,0:4"}, own: "--entity-name payments", kept: noList},
		"its other entries":    {payments: settings{job.ReplicasKey: "0:2,1:4,0:44"}, own: usual, kept: noList},
		"a space in a list":    {receiver: rate, orders: settings{job.ReplicasKey: "0:1, 0:4"}, own: "has a rate", kept: "cannot parse"},
		"a space for leaders":  {orders: settings{job.Leader.ListKey(): "0:2, 0:4"}, own: "broker 4 cannot parse", kept: "cannot parse"},
		"a rate and a list":    {receiver: rate, orders: all, own: "--keep-throttles", kept: "100 s at 10 MB/s"},
		"a default and a list": {defaults: rate, orders: all, own: "--keep-throttles", kept: "100 s at 10 MB/s"},
		"an ignored default":   {defaults: rate, orders: all, oldBrokers: true, own: "orders", kept: "3.9"},
		"a default is lifted": {defaults: rate, receiver: settings{job.RateKey: "9223372036854775807"}, orders: all,
			own: "orders", kept: noRate},
		"a shared quota":     {receiver: rate, orders: all, payments: all, own: "payments", kept: "200 s at 10 MB/s"},
		"an exhausted quota": {receiver: settings{job.RateKey: "5000000"}, orders: all, payments: all, own: "payments", kept: "never end"},
		"the leader's list":  {orders: settings{job.Leader.ListKey(): "*"}, own: usual, kept: noList},
		"the leader's throttle": {sender: settings{job.Leader.RateKey(): "2000000"}, orders: settings{job.Leader.ListKey(): "0:1"},
			own: "broker 1 sends orders-0 at 2 MB/s", kept: "500 s at 2 MB/s"},
	} {
		d := balancetest.WithRacks(tb, "", "", "", "").Add("orders", gb, 0, ids{1, 2, 3}).Add("payments", gb, 5*mb, ids{1, 2, 4}).Snapshot()
		d.Throttles, d.ThrottlesApply, d.Brokers[0].Throttles, d.Brokers[3].Throttles = c.defaults, !c.oldBrokers, c.sender, c.receiver
		d.Topic("orders").Throttles, d.Topic("payments").Throttles = c.orders, c.payments
		answer := func(keep bool) (text string, refused bool) {
			p, err := Propose(d, Options{Empty: ids{3}, KeepThrottles: keep})
			if err != nil {
				return err.Error(), true
			}
			return fmt.Sprintf("%d s at %d MB/s", p.Seconds, p.Rate/mb), false
		}
		own, _ := answer(false)
		kept, refused := answer(true)
		if !strings.Contains(own, c.own) || !strings.Contains(kept, c.kept) || refused && strings.Contains(own, "--keep-throttles") {
			t.Errorf("%s: got %q and %q, want %q and %q", name, own, kept, c.own, c.kept)
		}
	}
}
