package page

import (
	"fmt"
	"testing"

	"github.com/go-zookeeper/zk"

	"baton/admin"
	"baton/analysis/compare"
	"baton/testbed/simbroker"
)

// TestComparison stands in for Kafka's controller, which elects one leader as Baton would, and one that Baton would not. Two Batons watch.
func TestComparison(t *testing.T) {
	t.Parallel()
	b, s := openBrowser(t), newSite(t, 3, session)
	s.create("orders", "1", []int32{1, 2, 3}, []int32{1, 2, 3})
	s.isr("orders", "1 [1 2 3]")
	s.stop[1]()
	s.stop[0]()
	s.brokerClaims(2)
	s.baton(2000003, "one", admin.RoleStandby, "observe")
	s.baton(2000004, "two", admin.RoleStandby, "observe")
	s.baton(2000005, "cold", admin.RoleStandby, "observe\nstandby.image=cold")
	s.cli(4, 1, "compare", "standby.image is cold")
	for _, i := range []int{2, 3} {
		s.cli(i, 0, "compare", "No decision of Kafka's controller has been compared since")
	}

	c, _, err := zk.Connect(s.zk.Servers, s.zk.SessionTimeout, zk.WithLogInfo(false))
	must(t, err)
	defer c.Close()
	controllerEpoch, _, err := c.Get("/controller_epoch")
	must(t, err)
	must(t, s.brokers[0].Crash(simbroker.CrashOptions{}))
	eventually(t, "the end of the registration", func() error {
		if exists, _, err := c.Exists("/brokers/ids/1"); exists || err != nil {
			return fmt.Errorf("it exists, %w", err)
		}
		return nil
	})
	for n, leader := range []int{2, 3} {
		_, err := c.Set(fmt.Sprintf("/brokers/topics/orders/partitions/%d/state", n),
			fmt.Appendf(nil, `{"controller_epoch":%s,"leader":%d,"version":1,"leader_epoch":1,"isr":[2,3]}`, controllerEpoch, leader), -1)
		must(t, err)
	}

	const difference = "orders-1: Kafka's controller decided on leader 3, ISR [2 3]; Baton on leader 2, ISR [2 3]."
	for _, i := range []int{2, 3} {
		s.cli(i, 3, "compare", "Kafka's controller made 2 decisions:", "Baton would have decided differently in 1 case.", difference, "Please report this")
		s.metric(i, `baton_compared_decisions_total{result="different"} 1`, `baton_compared_decisions_total{result="same"} 1`)
	}
	var r compare.Report
	must(t, get(s.batons[2]+"api/v1/compare", &r))
	if len(r.Longest) != 1 || r.Longest[0].Outages[0].AtLeast || r.Longest[0].Outages[0].MS < session.Milliseconds()/2 {
		t.Errorf("the time without a leader does not count from the crash: %+v", r.Longest)
	}
	s.says(2, "2 decisions of Kafka's controller in", "1 differs -> baton compare")
	s.cli(2, 3, "takeover", "Compared: 2 decisions")
	b.open(s.batons[2])
	b.wait("2 decisions: 1 the same as Baton's, 1 different.", difference, "Longest without a leader")

	// The journal has it after a restart, and after a takeover.
	s.stop[2]()
	s.baton(2000006, "later", admin.RoleStandby, "observe")
	s.cli(5, 3, "compare --all", "made 2 decisions", "broker lost (1)")
	s.cli(5, 0, "takeover --yes")
	s.cli(5, 3, "compare", "made 2 decisions", ", until ")
}
