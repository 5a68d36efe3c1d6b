package sim

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/admin/check"
	"baton/analysis/balance"
	"baton/analysis/usage"
	"baton/analysis/whatif"
	clusterimage "baton/cluster"
	"baton/cluster/job"
	"baton/config"
	"baton/controller/api"
	"baton/docs"
	"baton/internal/phrase"
	"baton/kafka/wire"
	"baton/testbed/simbroker"
	"baton/zkstore"
	"baton/zkstore/znode"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var rewrite = flag.Bool("rewrite", false, "write the recorded answers")

// brokerStates bring broker 2 into each state. It leads u-0, and v-0, which has no other replica. The first Baton is the active one.
var brokerStates = []struct {
	name   string
	stored bool // ZooKeeper shows the state
	enter  func(c advised, batons []*process)
}{
	{"online", true, func(advised, []*process) {}},
	{"offline", true, func(c advised, _ []*process) { c.crash(2) }},
	{"drained", true, func(c advised, batons []*process) {
		c.must(batons[0].Drain(c.t.Context(), admin.Drain{Brokers: []int32{2}, PerSecond: 100}, operator))
	}},
	{"forgotten", true, func(c advised, batons []*process) {
		c.crash(2)
		plan, err := batons[0].ForgetPlan(c.t.Context(), 2)
		c.must(err)
		c.must(batons[0].ForgetBroker(c.t.Context(), 2, plan.AtStake, operator))
	}},
	{"demoted", true, func(c advised, batons []*process) {
		c.putBetweenBatons(batons, "/baton/demoted", fmt.Sprintf(`{"version":1,"brokers":[{"id":2,"broker_epoch":%d}]}`, c.brokers[2].Epoch()))
	}},
	{"unreadable", true, func(c advised, batons []*process) { c.putBetweenBatons(batons, "/brokers/ids/2", "{") }},
	{"emptied", true, func(c advised, batons []*process) {
		_, err := batons[0].StartJob(c.t.Context(), balance.Plan{Command: "empty-broker 2", Leaving: []int32{2}, Steps: []job.Step{
			{Topic: "t", Before: []int32{1, 2}, After: []int32{1, 3}}, {Topic: "u", Before: []int32{2, 3}, After: []int32{3, 1}},
			{Topic: "v", Before: []int32{2}, After: []int32{1}}}}, operator)
		c.must(err)
		time.Sleep(time.Minute)
	}},
	{"shutting-down", false, func(c advised, batons []*process) {
		nc, err := c.net.Host(brokerHost(2)).Dial(c.t.Context(), batons[0].host+":9092")
		c.must(err)
		_, err = wire.AskOnce(c.t.Context(), nc, &kmsg.ControlledShutdownRequest{Version: 2, BrokerID: 2, BrokerEpoch: c.brokers[2].Epoch()})
		c.must(err)
	}},
	{"suspected", false, func(c advised, _ []*process) { c.must(c.brokers[2].Crash(simbroker.CrashOptions{})) }},
	{"unresponsive", false, func(c advised, batons []*process) {
		for _, p := range batons {
			c.net.Freeze(p.host, brokerHost(2))
		}
		time.Sleep(20 * time.Second)
	}},
}

// putBetweenBatons stops both Batons, writes a znode, and starts them again.
func (c advised) putBetweenBatons(batons []*process, path, data string) {
	c.must(errors.Join(batons[1].stop(), batons[0].stop()))
	c.put(path, data)
	batons[0] = c.start()
	time.Sleep(10 * time.Second)
	batons[1] = c.start("node.id=2000002")
	time.Sleep(20 * time.Second)
}

// TestAnswers records what operators are told in each state of a broker. The active Baton, a standby and a command without a Baton
// agree on everything that ZooKeeper stores.
func TestAnswers(t *testing.T) {
	for _, state := range brokerStates {
		t.Run(state.name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				c.topic("t", 1, 1, 2)
				c.topic("u", 1, 2, 3)
				c.topic("v", 1, 2)
			}, false, func(plain *cluster) {
				c := advised{cluster: plain}
				active, standby := c.settled()
				batons := []*process{active, standby}
				time.Sleep(15 * time.Second) // the sizes are measured
				state.enter(c, batons)
				time.Sleep(1500 * time.Millisecond)
				first, second, third := answerOf(c.statusOf(batons[0])), answerOf(c.statusOf(batons[1])), answerOf(c.statusWithoutBaton())
				text := "# the active Baton\n" + first + c.advice(batons[0])
				if state.stored && (second != first || third != first) {
					c.t.Errorf("the active Baton:\n%s\na standby:\n%s\nwithout a Baton:\n%s", first, second, third)
				}
				c.must(docs.Generated("testdata/answers-"+state.name+".golden", text, *rewrite))
			})
		})
	}
}

// statusOf returns what a Baton knows without asking another one.
func (c advised) statusOf(p *process) admin.Status {
	st, err := p.Status(c.t.Context())
	c.must(err)
	if st.Instance.Role != admin.RoleActive {
		c.must(p.AddCluster(c.t.Context(), &st))
	}
	st.Verdict = new(p.Problems(c.t.Context(), 0, ""))
	return st
}

func (c advised) statusWithoutBaton() admin.Status {
	text := "node.id=2000009\nzookeeper.connect=" + zooKeeper + ":2181\nlisteners=PLAINTEXT://" + client + ":9092\n"
	cfg, _, err := config.Parse(strings.NewReader(text), "test", nil)
	c.must(err)
	s, err := zkstore.Connect(c.t.Context(), zkstore.Config{Servers: cfg.ZooKeeperServers, SessionTimeout: 18 * time.Second,
		Dialer: simbroker.ZooKeeperDialer(c.net.Host(client))})
	c.must(err)
	defer s.Close()
	cfg.ZooKeeperServers = nil      // they would be asked for their roles over the real network
	cfg.LeaderLogSampleInterval = 0 // and so would the leaders for their offsets
	st, err := check.Prober{Dial: c.net.Host(client).Dial}.ReadStatus(c.t.Context(), cfg, sessionReader{s: s})
	c.must(err)
	return st
}

// sessionReader has the part of check.Reader that a status needs.
type sessionReader struct {
	check.Reader
	s *zkstore.Session
}

func (r sessionReader) Session() (string, time.Duration) { return zooKeeper, r.s.Timeout() }
func (r sessionReader) ReadRole(ctx context.Context) (znode.RoleView, error) {
	return r.s.Role.ReadRole(ctx)
}
func (r sessionReader) Brokers(ctx context.Context) ([]clusterimage.Broker, []api.Bad, error) {
	return r.s.Reader.ReadBrokers(ctx)
}
func (r sessionReader) ReadEnsemble(context.Context) ([]string, int, error) { return nil, 0, nil }
func (r sessionReader) Records() *zkstore.Session                           { return r.s }

// answerOf returns the parts of a status and its verdict that are about the cluster, without times.
func answerOf(st admin.Status) string {
	var b strings.Builder
	fmt.Fprintf(&b, "status: %+v, %d brokers, offline %v, work %q\n", *st.Counts, len(st.Brokers), st.OfflinePartitions, st.InProgress)
	for _, x := range st.OfflineBrokers {
		fmt.Fprintf(&b, "offline: %d with %d replicas\n", x.ID, x.Replicas)
	}
	for _, x := range st.Drained {
		fmt.Fprintf(&b, "drained: %d by %s with %d leaders\n", x.ID, x.Who, x.Leaders)
	}
	for _, x := range st.Forgotten {
		fmt.Fprintf(&b, "forgotten: %d by %s with %d replicas\n", x.ID, x.Who, x.Replicas)
	}
	for _, x := range st.BadZnodes {
		fmt.Fprintf(&b, "invalid: %s\n", x.Path)
	}
	if j := st.Job; j != nil {
		fmt.Fprintf(&b, "job: %s, %s\n", j.Command, j.State)
	}
	v := st.Verdict
	fmt.Fprintf(&b, "verdict: %+v, %d lines of work\n", v.Counts, len(v.Work))
	for _, x := range v.Brokers {
		fmt.Fprintf(&b, "broker %d: %s, %d leaders, %d replicas, drained %t, forgotten %t\n", x.ID, x.State, x.Leaders, x.Replicas,
			x.Drained, x.Forgotten)
	}
	for _, x := range v.Causes {
		// These depend on the connections of the process that answers.
		if !slices.Contains([]string{"unknown-state", "alarm", "connection-test"}, x.Kind) {
			fmt.Fprintf(&b, "%s: %s\n", x.Kind, x.Steps[0].Do)
		}
	}
	return b.String()
}

// advice returns the answers that need a snapshot, which only the active Baton makes.
func (c advised) advice(p *process) string {
	d, err := p.Snapshot(c.t.Context(), nil)
	c.must(err)
	stop, err := whatif.CanStop(d, 1)
	c.must(err)
	failure, err := whatif.Fail(d, []int32{2}, whatif.Options{})
	c.must(err)
	load, err := usage.Summarize(d, 0)
	c.must(err)
	text := fmt.Sprintf("can-stop 1: %t %v\nwhatif 2: %v\nload: %v\n", stop.OK, stop.Reasons,
		phrase.Each(failure.Changes, func(x whatif.Change) string { return fmt.Sprint(x.ID, x.Effects) }),
		phrase.Each(load.Brokers, func(b usage.BrokerLoad) string { return fmt.Sprintf("%d:%d/%d", b.ID, b.Leaders, b.Replicas) }))
	proposal, err := balance.Propose(d, balance.Options{})
	if err != nil {
		return text + "balance: refused\n"
	}
	return text + fmt.Sprintf("balance: broker 2 %q\n", proposal.Brokers[1].State)
}
