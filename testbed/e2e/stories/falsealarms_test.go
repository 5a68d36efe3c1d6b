package stories

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// TestFalseAlarms: brokers that are alive do not answer, or refuse connections. No acknowledged record is lost, and the history has what Baton
// did. Each broker and each Baton has a host of its own, so that the network between two of them can be cut.
func TestFalseAlarms(t *testing.T) {
	tier.Need(t, tier.Release)
	n := kafka.InOwnNetwork(t, fetchAndBuild)
	if n == nil {
		return
	}
	var hosts []kafka.Host
	for range 5 {
		h, err := n.AddHost()
		must(t, err)
		hosts = append(hosts, h)
	}
	brokers := hosts[:3]
	s := begin(t, kafka.Options{Hosts: brokers, BrokerSession: 18 * time.Second}, "orders", "payments")
	var batons []*batonproc.Baton
	for i, h := range hosts[3:] {
		batons = append(batons, s.baton(batonproc.Options{Host: h, ID: batonproc.FirstID + i}))
		if i == 0 {
			s.leads(batons[i])
		} else {
			s.stands(batons[i])
		}
	}
	// The active Baton hands the role over if the standby reaches more brokers.
	active := 0
	activeHost, batonHosts := func() kafka.Host { return hosts[3+active] }, hosts[3:]
	const (
		suspected = "broker 3 is suspected to have ended"
		refuses   = "broker 3 refuses connections"
	)
	restore := func(at ...kafka.Host) func() error {
		return func() (err error) {
			for _, h := range at {
				err = errors.Join(err, n.Restore(h))
			}
			return err
		}
	}
	stopped := func(d time.Duration) fault {
		return fault{name: fmt.Sprintf("broker stopped for %v", d), lasts: d, begin: s.cluster.Broker(3).Pause, end: s.cluster.Broker(3).Resume}
	}
	for _, f := range []fault{
		stopped(time.Second),
		stopped(5 * time.Second),
		stopped(30 * time.Second),
		{name: "one broker and the active Baton cut off from each other", lasts: 10 * time.Second,
			begin: func() error { return n.Drop(brokers[2], activeHost()) }, end: restore(brokers[2])},
		{name: "one broker and the others cut off from each other", lasts: 15 * time.Second,
			begin: func() error { return n.Drop(brokers[2], brokers[:2]...) }, end: restore(brokers[2])},
		{name: "all brokers and all Batons cut off from each other", lasts: 10 * time.Second,
			begin: func() error {
				return errors.Join(n.Drop(brokers[0], batonHosts...), n.Drop(brokers[1], batonHosts...), n.Drop(brokers[2], batonHosts...))
			}, end: restore(brokers...)},
		{name: "a firewall refuses the active Baton at one broker", lasts: 5 * time.Second, history: []string{refuses},
			begin: func() error { return n.Refuse(brokers[2], activeHost()) }, end: restore(brokers[2])},
		{name: "a firewall refuses all Batons at one broker", lasts: 5 * time.Second, history: []string{refuses},
			begin: func() error { return n.Refuse(brokers[2], batonHosts...) }, end: restore(brokers[2])},
	} {
		active = s.activeOf(batons)
		s.play(f, batons[active], suspected, refuses)
	}
	s.finish()
}

// activeOf waits until one of the Batons is the controller, and returns its index.
func (s *story) activeOf(batons []*batonproc.Baton) int {
	s.Helper()
	c, err := s.cluster.WaitController(s.ctx, func(id int) bool { return id >= batonproc.FirstID })
	s.must(err)
	s.leads(batons[c.BrokerID-batonproc.FirstID])
	return c.BrokerID - batonproc.FirstID
}

// fault is something that happens to a broker that is alive.
type fault struct {
	name       string
	begin, end func() error
	lasts      time.Duration
	// history has the texts that Baton's history has to have, the first one before the fault ends. Without any, Baton must not have suspected a
	// broker.
	history []string
}

func (s *story) play(f fault, b *batonproc.Baton, alarms ...string) {
	s.Helper()
	s.Logf("%s %s", time.Now().Format("15:04:05"), f.name)
	since := time.Now()
	history := func() string {
		return s.cli(b, 0, "history", "--limit", "500", "--since", since.Format(time.RFC3339Nano))
	}
	has := func(text string) {
		s.Helper()
		s.eventually(fmt.Sprintf("%q in the history", text), func(context.Context) (bool, error) {
			all := history()
			return strings.Contains(all, text), errors.New(all)
		})
	}
	s.must(f.begin())
	if len(f.history) > 0 { // Baton notices it with its next request
		s.must(s.cluster.CreateTopic(s.ctx, "new-"+id(int(since.Unix())), 1, 1))
		has(f.history[0])
	}
	time.Sleep(f.lasts)
	s.must(f.end())
	for _, text := range f.history {
		has(text)
	}
	s.more(20)
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	all := history()
	for _, text := range alarms {
		if len(f.history) == 0 && strings.Contains(all, text) {
			s.Errorf("%s: %q in the history", f.name, text)
		}
	}
	for line := range strings.Lines(all) {
		if strings.Contains(line, "broker: ") {
			s.Log(strings.TrimSpace(line))
		}
	}
	s.cli(b, 0, "elect", "preferred", "--all-topic-partitions")
	s.must(s.cluster.WaitPartitions(s.ctx, "the preferred leaders", s.topics, func(replicas []int, p kafka.PartitionState) bool { return p.Leader == replicas[0] }))
}
