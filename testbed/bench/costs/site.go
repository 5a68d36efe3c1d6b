package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/simzk"
)

const batonID = batonproc.FirstID

// site is a cluster with its active Baton.
type site struct {
	*cluster
	options
	env             *kafka.Run
	dir             string
	zooKeeper       string
	zk              *zk.Conn
	brokers         []*broker
	allMetadata     func() []kmsg.MetadataResponseTopic
	encodedMetadata sync.Map // by version

	baton           *kafka.Process
	kafkaAddr, page string // Baton's two ports
	kafkaPort       int
	socket          *http.Client
	hangs           atomic.Bool // the last broker that is online
	handedBack      atomic.Bool // the brokers name broker 1 as the controller
}

func (s *site) file(name string) string { return filepath.Join(s.dir, name) }

// newSite also returns the cost of Baton's start.
func newSite(ctx context.Context, env *kafka.Run, o options, c *cluster) (*site, cost, error) {
	s := &site{cluster: c, options: o, env: env}
	s.allMetadata = sync.OnceValue(func() []kmsg.MetadataResponseTopic { return mapped(c.topics, describe) })
	for _, step := range []func() error{s.startZooKeeper, s.startBrokers, s.startBaton} {
		if err := step(); err != nil {
			return nil, cost{}, err
		}
	}
	started, err := s.measure(ctx, row{"baton run", func(ctx context.Context, s *site, _ *cost) error { return s.awaitRole(ctx) }})
	if err == nil {
		started.processor, err = processorTime(s.baton.PID()) // the row has begun after the process
	}
	if err == nil && c.journal {
		err = s.fillJournal(ctx)
	}
	s.hangs.Store(o.hung)
	return s, started, err
}

func (s *site) startZooKeeper() error {
	server, err := simzk.New(simzk.Options{TickTime: time.Second, MaxSession: time.Minute})
	if err != nil {
		return err
	}
	s.env.Cleanup(func() { _ = server.Close() })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	go func() { _ = server.Serve(l) }() // until it is closed
	s.zooKeeper = l.Addr().String()
	if s.zk, _, err = zk.Connect([]string{s.zooKeeper}, time.Minute, zk.WithLogInfo(false)); err != nil {
		return err
	}
	s.env.Cleanup(s.zk.Close)
	return createRoot(s.zk)
}

// startBrokers creates the topics afterwards, or the brokers would count as having restarted.
func (s *site) startBrokers() error {
	for id := range s.online {
		b, err := s.startBroker(id + 1)
		if err != nil {
			return err
		}
		s.brokers = append(s.brokers, b)
	}
	return s.createTopics(s.zk)
}

// startBaton switches the periodic backups off, because they would count for whichever row runs.
func (s *site) startBaton() error {
	ports, err := kafka.ReservePorts(s.env, 2)
	if err != nil {
		return err
	}
	if s.dir, err = os.MkdirTemp("", "costs"); err != nil { // the path of a socket has to be short
		return err
	}
	s.env.Cleanup(func() { _ = os.RemoveAll(s.dir) })
	s.kafkaPort = ports[0]
	s.kafkaAddr, s.page = fmt.Sprint("127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])
	s.socket = &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", s.file("socket"))
	}}}
	settings := fmt.Appendf(nil, "node.id=%d\ncontroller.mode=active\nzookeeper.connect=%s\nlisteners=PLAINTEXT://%s\nadmin.listener=%s\n"+
		"admin.socket=%s\njournal.dir=%s\nbackup.dir=\n", batonID, s.zooKeeper, s.kafkaAddr, s.page, s.file("socket"), s.file("journal"))
	if err := os.WriteFile(s.file("settings"), settings, 0o600); err != nil {
		return err
	}
	logs, err := kafka.LogDir(s.env)
	if err != nil {
		return err
	}
	s.baton, err = kafka.StartProcess(s.env, "baton", filepath.Join(logs, "baton.log"),
		"env", "GOMEMLIMIT=384MiB", "XDG_STATE_HOME="+s.dir, s.binary, "run", "--config", s.file("settings"))
	return err
}

// awaitRole returns when Baton is active, and has read the cluster.
func (s *site) awaitRole(ctx context.Context) error {
	return kafka.Eventually(ctx, "an active Baton", func(ctx context.Context) (bool, error) {
		var c cost
		err := s.get(ctx, "/leader", &c)
		if err == nil && c.refusal == "" {
			err = s.get(ctx, "/api/v1/snapshot?topic="+firstTopic, &c)
		}
		return err == nil && c.refusal == "", err
	})
}

// journalRounds is how often all ISRs change to fill the journal.
const journalRounds = 6

func (s *site) fillJournal(ctx context.Context) error {
	for round := range int32(journalRounds) {
		for _, b := range s.brokers {
			if _, err := kafka.Ask(ctx, s.kafkaAddr, s.changeISRs(b, round)); err != nil {
				return err
			}
		}
	}
	return s.awaitRest(ctx)
}
