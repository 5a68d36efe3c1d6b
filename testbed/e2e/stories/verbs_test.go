package stories

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
	"baton/testbed/kit/verbs"
)

// TestEveryVerb plays the script of all verbs on real brokers: what they print is what they print of the cluster of `baton dev`.
func TestEveryVerb(t *testing.T) {
	tier.Need(t, tier.Release, tier.EachKafka) // cmd/controller plays the script on simulated brokers
	s := begin(t, kafka.Options{})
	host, err := os.Hostname()
	s.must(err)
	site := realSite{s, nil, map[string]string{host: "HOST", s.cluster.ConnectString(): "ZOOKEEPER", s.cluster.Broker(1).PropertiesPath(): "CONFIG", kafka.Internal + "://": "PLAINTEXT://"}}
	switch v := s.cluster.Version(); { // a snapshot names what the brokers can do
	case !kafka.AtLeast(v, 3, 0):
		site.names[`"leaderRecovery":false`] = `"leaderRecovery":true,"checksTopicIds":true`
	case !kafka.AtLeast(v, 3, 2):
		site.names[`"leaderRecovery":false`] = `"leaderRecovery":true`
	}
	site.names[`,"strictMinIsr":true`] = "" // only snapshots of older brokers have it
	for i := range 2 {
		b := s.baton(batonproc.Options{ID: batonproc.FirstID + i, Mode: batonproc.Standby, Sets: map[string]string{"instance.name": fmt.Sprint("dev-", i+1),
			"leader.log.sample.interval.ms": "0"}}) // a loss would be another interval each time
		if i == 0 {
			s.must(b.WaitStandby(s.ctx))
			s.cli(b, 0, "takeover", "--yes")
		}
		site.batons = append(site.batons, b)
		site.names[b.AdminSocket()] = fmt.Sprint("SOCKET-", i+1)
	}
	s.must(site.batons[0].WaitReady(s.ctx))
	s.must(site.batons[1].WaitStandby(s.ctx))
	verbs.Play(t, site)
}

// realSite is a cluster whose operators have their configuration in the environment.
type realSite struct {
	s      *story
	batons []*batonproc.Baton
	names  map[string]string
}

func (r realSite) Run(ctx context.Context, baton int, args []string, answer func() string) (verbs.Result, error) {
	b := r.batons[baton-1]
	binary, err := batonproc.Build(ctx)
	if err != nil {
		return verbs.Result{}, err
	}
	if i := slices.Index(args, "CONFIG"); i > 0 {
		args = slices.Replace(args, i-1, i+1, b.ConfigArgs()...) // with --config before it
	}
	run := batonproc.RunWith
	if answer != nil {
		run = func(ctx context.Context, environ []string, binary string, args ...string) (batonproc.Result, error) {
			return batonproc.OnTerminal(ctx, environ, answer, binary, args...)
		}
	}
	out, err := run(ctx, []string{"SUDO_USER=ann", "BATON_SOCKET=" + b.AdminSocket()}, binary, args...)
	return verbs.Result{Out: out.Stdout, Errs: out.Stderr, Code: out.ExitCode}, err
}

func (r realSite) Kill(_ context.Context, broker int) error { return r.s.cluster.Broker(broker).Kill() }

func (r realSite) Stop(ctx context.Context, broker int) error {
	return r.s.cluster.Broker(broker).Terminate(ctx)
}

func (r realSite) Start(ctx context.Context, brokers ...int) error {
	for _, b := range brokers {
		if err := r.s.cluster.Broker(b).Start(); err != nil {
			return err
		}
	}
	for _, b := range brokers {
		if err := r.s.cluster.Broker(b).WaitRegistered(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r realSite) EndZooKeeper() error { return r.s.cluster.ZooKeeper.Servers[0].Kill() }

func (r realSite) Seeds() []string { return r.s.cluster.Seeds() }

func (r realSite) Real() bool { return true }

func (r realSite) Names() map[string]string { return r.names }
