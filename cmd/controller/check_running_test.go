package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"baton/config"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
)

// beside runs a command with the file and the socket of the running Baton.
func (s *addressSite) beside(line string) result {
	s.Helper()
	sameHost := func(a *app) { withConnections(a); a.environ = []string{"XDG_STATE_HOME=" + s.dir + "/state"} }
	return command(s.T, sameHost, append(strings.Fields(line), "--config", filepath.Join(s.dir, "baton.properties"))...)
}

func TestCheckJudgesTheRunningBaton(t *testing.T) {
	t.Parallel()
	newAddressSite(t, false, func(s *addressSite) {
		text, err := os.ReadFile(filepath.Join(s.dir, "baton.properties"))
		s.must(err)
		for _, setting := range config.Settings() {
			if setting.ClusterWide && strings.Contains(string(text), "\n"+setting.Key+"=") {
				t.Errorf("config init has copied %s", setting.Key)
			}
		}
		s.beside("check").want(t, 0, "it uses the settings that its files have")
		if out := s.beside("config check").out; !regexp.MustCompile(`(?m)^num.partitions +7 +brokers`).MatchString(out) {
			t.Errorf("config check does not show the brokers' num.partitions:\n%s", out)
		}

		s.file("baton.properties", string(text)+"delete.topic.enable=false\nzookeeper.session.timeout.ms=9000\n")
		s.beside("check").want(t, 0, "need a reload: delete.topic.enable", "need a restart: zookeeper.", "which agree")
		s.beside("config reload")
		r := s.beside("check")
		if r.want(t, 0, "Baton's file switches it off", "need a restart"); strings.Contains(r.out, "need a reload") {
			t.Errorf("after the reload:\n%s", r.out)
		}
	})
}

func TestTakeoverRefusesWhatCheckFails(t *testing.T) {
	t.Parallel()
	s := newAddressSite(t, false)
	other := (s.status().Holder.ID + 1) % 3
	defer s.runBaton("observe")()
	s.eventually("a Baton that watches", func() error {
		if r := s.beside("check"); !strings.Contains(r.out, "it uses the settings that its files have") {
			return errors.New(r.out)
		}
		return nil
	})
	s.must(s.brokers[other].Crash(simbroker.CrashOptions{})) // its registration stays, as behind a firewall
	s.beside("check").want(t, 3, "cannot connect")
	s.beside("takeover --yes").want(t, 3, "`baton check` has 1 failure", fmt.Sprint("broker ", other))
}

func TestCheckNamesTheBarrierOfAnOfflineBroker(t *testing.T) {
	t.Parallel()
	s := newAddressSite(t, false)
	defer s.runBaton("observe")()
	z := simbroker.ZooKeeper{Servers: []string{strings.TrimSuffix(s.zooKeeper, "/kafka")}, Chroot: "/kafka", SessionTimeout: time.Minute}
	b := testcluster.StartBroker(t, simbroker.Options{ID: 3, ZooKeeper: z, ShutdownTries: 1, RequestTimeout: 100 * time.Millisecond,
		ShutdownPause: time.Millisecond, Configs: map[string]string{config.PolicyKey: "org.example.Policy"}})
	s.eventually("Baton to know the policy", func() error {
		if r := s.beside("takeover --yes"); !strings.Contains(r.errs, "not taking over: "+config.PolicyKey) {
			return errors.New(r.errs)
		}
		return nil
	})
	_, err := b.Stop(t.Context())
	s.must(err)
	s.beside("check").want(t, 3, "3 registered", "org.example.Policy on broker 3")
}
