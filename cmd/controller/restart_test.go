package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/cluster/restart"
	"baton/config"
	"baton/testbed/kit/tier"
)

// Package rolling has the cases. This test covers the way from the command line to ZooKeeper, through a Baton and from an address.
func TestRestart(t *testing.T) {
	tier.Need(t, tier.CI) // it needs a shell
	t.Parallel()
	s := newAddressSite(t, false, func(s *addressSite) {
		sockets, _ := filepath.Glob(filepath.Join(s.dir, "state", "baton", "*", config.SocketName))
		run := func(flags, command string) result {
			return s.command("restart --socket "+sockets[0]+" "+flags, "--command", command)
		}
		run("--dry-run", "ssh {host} x").want(t, 0, "Plan: restart 3 brokers. Each is drained first.", "ssh 127.0.0.1 x",
			"get the same command", "would wait", "--accept-single-replica", "in sync for 1m0s")
		run("--yes", "echo {id}").want(t, 3, "would wait in vain", "needs these flags:\n  --accept-")
		run("2 --dry-run", "ssh {hostname} x").want(t, 3, "unknown placeholder {hostname}")
		run("--stop --abandon", "").want(t, 2, "set only one of")
		run("2 --pause -1s", "true").want(t, 2, "--pause -1s")
		run("--yes", "echo {host}").want(t, 3, "get the same command")
		run("2", "true").want(t, 3, "set --yes")
		run("9 --yes", "true").want(t, 2, "broker 9 is offline or unknown")
		run("2 --yes", "x {rack}").want(t, 3, `the rack of broker 2 is ""`)
		run("--resume", "true").want(t, 3, "no rolling restart is unfinished")
		run("2 --yes", "exit {id}").want(t, 1, "exit status 2", "baton restart --command 'exit {id}' --socket "+sockets[0]+" --yes --resume")
		for _, status := range []result{s.ask("status"), s.command("status --socket " + sockets[0])} {
			status.want(t, 0, "0 of 1 broker done, stopped -> ", "restart --resume", "command for broker 2 has failed: exit status 2")
		}
		run("--yes", "true").want(t, 3, "has not finished broker 2", "--resume")
		run("1 --yes --resume", "true").want(t, 2, "has other brokers")
		run("--yes --resume --stop-wait 1s", "exit 9").want(t, 1, "has had its command", "has not stopped broker 2", "add --retry")

		held, ended := filepath.Join(s.dir, "held"), make(chan result, 1)
		go func() { ended <- run("--yes --resume --retry", fmt.Sprintf("echo {id} > %q", held)) }()
		s.eventually("command", func() error { _, err := os.Stat(held); return err })
		run("--yes", "true").want(t, 3, "`baton restart --stop` stops it")
		s.ask("restart --stop").want(t, 0, "starts no more commands")
		(<-ended).want(t, 1, "it was stopped by")
		run("--yes --resume --stop-wait 1s", "exit 9").want(t, 1, "has not stopped broker 2")

		asked := filepath.Join(s.dir, "asked")
		go func() { ended <- run("--yes --resume --retry --pause 0s", fmt.Sprintf("echo {id} > %q", asked)) }()
		s.eventually("command", func() error { _, err := os.Stat(asked); return err })
		_, err := s.brokers[2].Stop(t.Context())
		s.must(err)
		s.must(s.brokers[2].Start(t.Context()))
		(<-ended).want(t, 0, "gets the command again", "Z  1 of 1  broker 2  registered again", "Done: restarted 1 broker.")
		s.eventually("end in the history", func() error {
			if r := s.command("history --socket " + sockets[0]); !strings.Contains(r.out, "restart has ended after 1 of 1 broker") {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
		stale := restart.Record{Owner: "stale", Sequence: 1}
		if err := admin.NewClient(sockets[0]).SaveRestart(t.Context(), stale); !errors.Is(err, restart.ErrReplaced) {
			t.Errorf("a replaced process gets %v", err)
		}
		s.ask("explain orders-2").want(t, 0, "leader 2 is the preferred leader")
		s.ask("topics skewed").want(t, 0, "Settings of skewed:\n  min.insync.replicas=1\n")
	})
	s.ask("restart 1 --yes --command true --stop-wait 1s").want(t, 1, "There is no drain", "the command has not stopped broker 1 within 1s")
	s.ask("restart --yes --abandon").want(t, 0, "The command for broker 1 has run", "given up")
	s.ask("restart --dry-run --command true").want(t, 0, "is the controller, so it is restarted last")
}

func TestRestartNeedsTheLoginForProtectedZnodes(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	s := newAddressSite(t, true)
	s.ask("restart 1 --yes --command false").want(t, 1, "no broker was restarted", "java.security.auth.login.config")
	s.ask("restart 1 --yes --command false --set java.security.auth.login.config="+s.jaas).
		want(t, 1, "the command for broker 1 has failed")
}

func (*fakeNode) Restart(context.Context) (restart.Record, error) { return restart.Record{}, nil }

func (*fakeNode) SaveRestart(context.Context, restart.Record) error {
	return restart.ErrReplaced
}

func TestAReplacedRestartAdvisesNothing(t *testing.T) {
	var out strings.Builder
	r := &rollingRestart{term: &terminal{name: "baton", errs: &out}}
	record := restart.Record{Owner: "a", Brokers: []restart.Target{{ID: 1, Phase: restart.Started, Drained: true}}}
	err := r.finish(record, time.Time{}, restart.ErrReplaced)
	if want := "baton: " + restart.ErrReplaced.Error() + "\n"; !errors.Is(err, exitError(1)) || out.String() != want {
		t.Errorf("%v: %q", err, out.String())
	}
}
