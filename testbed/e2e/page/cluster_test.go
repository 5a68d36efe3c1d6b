package page

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

const session = 8 * time.Second

// markup is a topic that would run a script if a page took its name for HTML. Kafka allows no such name, but ZooKeeper does.
const markup = "<img src=x onerror=document.title=1>"

// TestIncident follows the loss of records from the failure of a broker to the operator's confirmation, over restarts of all Batons.
func TestIncident(t *testing.T) {
	t.Parallel()
	b, s := openBrowser(t), newSite(t, 3, session)
	s.create("ledger", "1", []int32{2, 3})
	s.write("ledger")
	s.says(0, "All is well")
	s.stopBroker(3)
	s.isr("ledger", "2 [2]")
	s.write("ledger")
	s.sampled() // a loss is certain only below a high watermark that Baton has seen
	must(t, s.brokers[1].Crash(simbroker.CrashOptions{}))
	s.isr("ledger", "-1 [2]")
	must(t, s.brokers[2].Start(t.Context()))
	const verdict, step = "Broker 2 is offline, and ledger-0 has no leader.", "Start broker 2 on 127.0.0.1."
	for i, url := range s.batons { // the second one asks the first
		b.open(url + "#ledger-0")
		b.wait(verdict, step, "no replica of the ISR [2] is online", "claimed /controller")
		b.holds("the offline broker keeps its rack", `document.querySelector('[data-broker="2"]').cells[2].textContent === 'b'`)
		for _, command := range []string{"status", "partitions", "explain ledger-0"} {
			s.cli(i, 0, command, "Clients get errors. "+verdict+"\nFirst step: "+step)
		}
	}
	s.metric(0, "baton_verdict 2", `verdict_summary="`+verdict, `baton_problem{kind="brokers-offline",verdict_impact="client-errors"} 1`)

	s.cli(0, 0, "elect unclean ledger-0 --candidate longest --yes --accept-data-loss --reason disk", "Lost records:")
	must(t, s.brokers[1].Start(t.Context()))
	const loss = "Records were lost. ledger-0 has lost 2 records."
	s.says(0, loss)
	s.stopBroker(2)
	s.stop[1]()
	s.says(0, "No other Baton can take over from Baton 2000001 (baton-a)")
	s.stop[0]()
	s.baton(2000003, "baton-c", admin.RoleActive, "standby")
	s.cli(2, 0, "status", loss, "(disk)", "ALARM", "Start broker 2 on 127.0.0.1")
	s.metric(2, "baton_lost_records_unconfirmed 2")
	s.cli(2, 3, "confirm-loss orders --yes", "orders has no loss")
	s.cli(2, 0, "confirm-loss --all --dry-run", "ledger-0 has lost 2 records")
	s.cli(2, 0, "confirm-loss ledger-0 --yes", "Confirmed")
	s.says(2, "Needs attention. Broker 2 is offline.")

	s.znode("/brokers/topics/"+markup, `{"version":1,"partitions":{"0":[2]}}`)
	b.open(s.batons[2])
	b.wait(markup + "-0 has no leader")
	b.holds("a name is not taken for HTML", "document.images.length === 0")
}

// TestOwnProblems: partitions look healthy in ZooKeeper, and the verdict is not green.
func TestOwnProblems(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	s := newSite(t, 3, session)
	s.muteBroker(4)
	s.says(0, "Broker 4 does not answer Baton")
	s.znode("/brokers/topics/mute", `{"version":1,"partitions":{"0":[4,1]}}`)
	s.says(0, "Clients get errors. Broker 4 does not answer Baton, and 1 partition has no confirmed leader.")

	s.znode("/brokers/topics/broken", "{oops")
	s.says(1, "The znode of topic broken is invalid", "/brokers/topics/broken")

	s.server.Freeze()
	defer s.server.Thaw()
	for i := range s.batons {
		s.says(i, "This Baton cannot reach ZooKeeper", "Check from another host") // silence does not show who is cut off
	}
}

// TestWatching asks a Baton that has never been the controller, with and without a standby cache.
func TestWatching(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	s := newSite(t, 3, session)
	s.create("orders", "2", []int32{1, 2, 3}, []int32{2, 3, 1})
	s.stopBroker(3)
	s.isr("orders", "1 [1 2]")
	s.stop[1]()
	s.stop[0]()
	s.brokerClaims(1)
	s.baton(2000003, "warm", admin.RoleStandby, "observe")
	s.baton(2000004, "cold", admin.RoleStandby, "observe\nstandby.image=cold")
	for _, i := range []int{2, 3} {
		s.says(i, "Needs attention. Broker 3 is offline. All partitions accept writes.")
		s.cli(i, 0, "partitions", "offline: 0, under min.insync.replicas: 0")
		s.cli(i, 0, "explain orders-1", "leader 2 is the preferred leader")
		s.cli(i, 0, "whatif --fail 1", "orders-0")
		s.cli(i, 1, "can-stop 1", "min.insync.replicas")
		s.cli(i, 0, "restart-order")
		s.cli(i, 0, "snapshot", `"watching"`, `"orders"`)
		s.cli(i, 5, "drain 1 --yes", "needs `baton takeover` first")
		s.metric(i, "baton_verdict 1")
	}
}

// TestManyElections: broker 1 has the only in-sync replica of many partitions, and is lost.
func TestManyElections(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	n := admin.MaxElections + 100
	if tier.Soaking() {
		n = 5000
	}
	s := newSite(t, 3, 4*session)
	s.create("orders", "2", []int32{1, 2, 3})
	s.create("events", "1", slices.Repeat([][]int32{{1, 2}}, n-2)...)
	s.create("single", "1", []int32{1})
	s.write("orders")
	s.stopBroker(3)
	s.stopBroker(2)
	s.says(0, "Brokers 2 and 3 are offline")
	s.stopBroker(1)
	s.says(0, fmt.Sprintf("All 3 brokers are offline, and %d,%03d partitions have no leader", n/1000, n%1000))
	must(t, s.brokers[1].Start(t.Context()))
	must(t, s.brokers[2].Start(t.Context()))
	const elect = "elect unclean --offline --candidate longest"
	electable := fmt.Sprintf("%d of %d offline partitions can get a leader", n-1, n)
	t.Log(s.cli(0, 0, elect+" --dry-run", electable))
	// The last column is about acks=all. The summary below it depends on whether the last sample has bounded the whole loss.
	plan := s.cli(0, 0, elect+" --dry-run --topic orders", "1 of 1 offline partition")
	if !regexp.MustCompile(`orders-0 .* none *\n`).MatchString(plan) {
		t.Errorf("records with acks=all may be lost:\n%s", plan)
	}
	s.cli(0, 3, elect+" --yes", electable, "set --yes --accept-data-loss")
	if out := s.cli(0, 4, elect+" --yes --accept-data-loss", fmt.Sprintf("Leaders were elected for %d partitions", n-1), "Not for single-0"); strings.Count(out, "\n") > 20 {
		t.Errorf("more than one screen:\n%s", out)
	}
	s.says(1, "single-0 has no leader", "partitions may have lost records")

	// The old leader shows that it had no more records of orders. Any Baton can have it elected again.
	must(t, s.brokers[0].Start(t.Context()))
	s.cli(1, 3, "confirm-loss orders --dry-run")
	for i, topic := range []string{"orders", "events"} {
		cl := admin.NewClient(s.sockets[i])
		eventually(t, "preferred election", func() error {
			got, err := cl.ElectPreferred(t.Context(), []admin.Question{{Topic: topic}, {Topic: "none"}}, admin.Request{})
			if err != nil || got[0].Error != "" {
				return fmt.Errorf("%v, %w", got, err)
			}
			if got[1].Error != "UNKNOWN_TOPIC_OR_PARTITION" {
				t.Errorf("%+v", got)
			}
			return nil
		})
		s.cli(0, 0, "explain "+topic+"-0", "leader 1 is the preferred leader")
	}
}
