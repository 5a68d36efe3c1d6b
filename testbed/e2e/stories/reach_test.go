package stories

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/admin/check"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// An operator finds a firewall between clients and Batons before the takeover, and with `status` after it. With the ports open, no
// sarama client waits for a time-out.
func TestClientsReachBaton(t *testing.T) {
	if s := beginBehindFirewall(t, kafka.Options{Brokers: 2, TwoListeners: true}, kafka.Client); s != nil {
		s.finds("drop", s.batons[1])
		s.takeOverAndMove(0)
	}
}

func TestClientsReachBatonInPlaintext(t *testing.T) {
	tier.Need(t, tier.Release)
	if s := beginBehindFirewall(t, kafka.Options{Brokers: 3, TwoListeners: true}, kafka.Client); s != nil {
		s.findsEachFirewall()
		s.takeOverAndMove(6)
	}
}

// The user of `check --reach` has no permission at all.
func TestClientsReachBatonWithSASL(t *testing.T) {
	tier.Need(t, tier.Release)
	o := kafka.Options{Brokers: 3, Protocol: kafka.SASLSSL, Mechanism: kafka.Plain, Authorizer: true, Users: []string{"ALICE"}}
	if s := beginBehindFirewall(t, o, "ALICE"); s != nil {
		s.findsEachFirewall()
		s.findsWrongCertificate()
		s.takeOverAndMove(6)
	}
}

// firewalled is a cluster whose brokers and Batons have hosts of their own. The test's host is that of the clients.
type firewalled struct {
	*story
	network  *kafka.Network
	batons   []*batonproc.Baton
	listener string // for `check --reach`
}

// fetchAndBuild does for a story in its own network what needs the machine's. The build has no time limit, as in begin: it takes minutes
// on a busy machine, and all stories of this process would share its failure.
func fetchAndBuild(ctx context.Context) error {
	_, fetched := kafka.Fetch(ctx, kafka.SelectedVersion())
	_, built := batonproc.Build(context.WithoutCancel(ctx))
	return errors.Join(fetched, built)
}

// beginBehindFirewall returns when `check --reach` accepts two watching Batons. It returns nil as kafka.InOwnNetwork does.
func beginBehindFirewall(t *testing.T, o kafka.Options, listener string) *firewalled {
	n := kafka.InOwnNetwork(t, fetchAndBuild)
	if n == nil {
		return nil
	}
	host := func() kafka.Host {
		h, err := n.AddHost()
		must(t, err)
		return h
	}
	for range o.Brokers {
		o.Hosts = append(o.Hosts, host())
	}
	o.BrokerSession = 18 * time.Second
	s := &firewalled{story: begin(t, o), network: n, listener: listener}
	s.must(s.cluster.CreateTopic(s.ctx, "orders", 6, o.Brokers))
	s.execute("nft", "add table inet clients; add chain inet clients out { type filter hook output priority 0; }")
	for i := range 2 {
		s.batons = append(s.batons, s.baton(batonproc.Options{Host: host(), ID: batonproc.FirstID + i, Mode: "observe"}))
		s.must(s.batons[i].WaitReady(s.ctx))
	}
	s.finds("accept")
	return s
}

func (s *firewalled) execute(argv ...string) {
	s.Helper()
	if out, err := exec.CommandContext(s.ctx, argv[0], argv[1:]...).CombinedOutput(); err != nil {
		s.Fatalf("%v: %v\n%s", argv, err, out)
	}
}

// filter replaces the rules of the clients' host by one verdict of nftables for some addresses.
func (s *firewalled) filter(verdict string, addrs ...string) {
	rules := "flush chain inet clients out"
	for _, addr := range addrs {
		host, port, _ := net.SplitHostPort(addr)
		rules += fmt.Sprintf("; add rule inet clients out ip daddr %s tcp dport %s %s", host, port, verdict)
	}
	s.execute("nft", rules)
}

func addressesOn(listener string, batons []*batonproc.Baton) (addrs []string) {
	for _, b := range batons {
		addrs = append(addrs, b.Addr(listener))
	}
	return addrs
}

// asClient runs a command with only what a client of a listener has.
func (s *firewalled) asClient(listener string, args ...string) batonproc.Result {
	s.Helper()
	broker := s.cluster.Broker(1).Addr(listener)
	if file := kafka.ClientFile(broker); file != "" {
		args = append(args, "--command-config", file)
	}
	start := time.Now()
	r, err := batonproc.Run(s.ctx, s.binary(), append(args, "--bootstrap-server", broker)...)
	s.must(err)
	s.Logf("%s has ended with %d after %.1f s", args[0], r.ExitCode, time.Since(start).Seconds())
	return r
}

// reach expects that just the closed addresses fail, for a reason. A busy machine may make others fail, too, so it repeats the command.
func (s *firewalled) reach(addrs, closed []string, why string) {
	s.Helper()
	s.eventually("the result of check --reach", func(context.Context) (bool, error) {
		r := s.asClient(s.listener, "check", "--reach", strings.Join(addrs, ","), "-o", "json")
		var report check.Report
		agrees := json.Unmarshal([]byte(r.Stdout), &report) == nil && len(report.Findings) == len(addrs)
		for _, f := range report.Findings {
			s.Log(f.Level, f.Item, f.Detail)
			if slices.Contains(closed, f.Item) {
				if f.Level != check.Fail || r.ExitCode != 3 {
					s.Fatalf("%s does not fail:\n%s", f.Item, r.Stdout)
				}
				agrees = agrees && strings.Contains(f.Detail, why) && strings.Contains(f.Fix, "do not publish")
			}
		}
		if !agrees || report.OK != len(addrs)-len(closed) || len(closed) == 0 && r.ExitCode != 0 {
			return false, errors.New(r.Stdout + r.Stderr)
		}
		return true, nil
	})
}

// finds tests all Batons while the firewall has a verdict for some of them.
func (s *firewalled) finds(verdict string, closed ...*batonproc.Baton) {
	s.Helper()
	s.filter(verdict, addressesOn(s.listener, closed)...)
	s.reach(addressesOn(s.listener, s.batons), addressesOn(s.listener, closed), "no TCP connection")
	s.filter("accept")
}

func (s *firewalled) findsEachFirewall() {
	s.finds("drop", s.batons...)
	s.finds("reject with tcp reset", s.batons...)
	s.finds("drop", s.batons[1])
	broker := []string{s.cluster.Broker(2).Addr(s.listener)}
	s.reach(broker, broker, "a broker answers")
	internal := addressesOn(kafka.Internal, s.batons)
	s.reach(internal, internal, "another listener")
}

// findsWrongCertificate starts a third Baton, whose address for the clients is in no certificate.
func (s *firewalled) findsWrongCertificate() {
	const second = "10.213.0.200"
	h, err := s.network.AddHost()
	s.must(err)
	s.execute(h.Command("ip", "address", "add", second+"/24", "dev", "eth0")...)
	listeners := fmt.Sprintf("%s://%s,%s://%s:9291", kafka.Internal, h.Addr(9290), s.listener, second)
	b := s.baton(batonproc.Options{Host: h, ID: batonproc.FirstID + 2, Mode: "observe",
		Sets: map[string]string{"listeners": listeners, "advertised.listeners": listeners}})
	s.must(b.WaitStandby(s.ctx))
	wrong := []string{second + ":9291"}
	s.reach(append(addressesOn(s.listener, s.batons), wrong...), wrong, "the TLS handshake fails")
	s.must(b.Terminate(s.ctx))
}

// statusHas waits until `status` on the clients' host ends with a code, and prints a text.
func (s *firewalled) statusHas(code int, text string) {
	s.Helper()
	s.eventually(text, func(context.Context) (bool, error) {
		if r := s.asClient(kafka.Client, "status", "--exit-code"); r.ExitCode != code || !strings.Contains(r.Stdout, text) {
			return false, errors.New(r.Stdout + r.Stderr)
		}
		return true, nil
	})
}

// takeOverAndMove takes over, closes and opens the active Baton's port, and then moves leaders and the role under sarama clients.
func (s *firewalled) takeOverAndMove(groups int) {
	first, addrs := s.batons[0], addressesOn(kafka.Client, s.batons)
	contains(s.T, s.cli(first, 0, "takeover", "--yes"), "check --reach "+strings.Join(addrs, ",")+" --bootstrap-server ")
	s.leads(first)
	s.filter("drop", addrs...)
	const warning = "This host cannot reach the controller"
	s.statusHas(6, warning+", Baton 2000001 at "+addrs[0])
	s.finds("accept")
	s.eventually("the end of the warning", func(context.Context) (bool, error) {
		r := s.asClient(kafka.Client, "status")
		return r.ExitCode == 0 && !strings.Contains(r.Stdout, warning), nil
	})
	s.leads(first)

	clients := s.startSaramaCrowd(12, groups)
	s.must(s.cluster.WaitISRFull(s.ctx, "orders"))
	s.cli(first, 0, "drain", "2", "--yes")
	clients.goOn(addrs[0])
	s.stands(s.batons[1])
	s.cli(first, 0, "handover", id(s.batons[1].ID()), "--yes")
	s.leads(s.batons[1])
	clients.goOn(addrs[1])
	clients.finish()
}
