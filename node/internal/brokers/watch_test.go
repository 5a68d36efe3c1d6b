package brokers

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/admin/check"
	"baton/cluster"
	"baton/controller/api"
	"baton/kafka/probe"
	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/zkstore/znode"
)

// brokerIDs is a session that delivers each list that a test sends. Its first watch fails.
type brokerIDs struct {
	session.Session
	lists   chan []cluster.Broker
	watches int
	hosts   chan map[int32]znode.Host
	fails   atomic.Bool
}

func (s *brokerIDs) WatchBrokers(ctx context.Context, callback func([]cluster.Broker)) error {
	if s.watches++; s.watches == 1 {
		return errors.New("no permission")
	}
	for {
		select {
		case list := <-s.lists:
			callback(list)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (*brokerIDs) LeaseValid() bool { return true }

func (s *brokerIDs) AddHosts(_ context.Context, hosts map[int32]znode.Host) error {
	if s.fails.Load() {
		return errors.New("no connection")
	}
	s.hosts <- hosts
	return nil
}

// watched is a registry that follows a session, and whose brokers give the reply that a test has stored.
type watched struct {
	*Registry
	process  *processtest.Process
	session  *brokerIDs
	reply    atomic.Pointer[check.Broker]
	asked    atomic.Int32
	versions sync.Map
}

func newWatched(t *testing.T) *watched {
	w := &watched{process: processtest.New(t), session: &brokerIDs{lists: make(chan []cluster.Broker),
		hosts: make(chan map[int32]znode.Host, 9)}}
	w.reply.Store(&check.Broker{Err: "connection refused"})
	w.Registry = New(Options{Env: w.process.Env, Alarms: record.NewAlarms(w.process.Env),
		Versions: func(id int32, keys map[int16][2]int16) { w.versions.Store(id, len(keys)) },
		Describe: func(_ context.Context, b cluster.Broker) check.Broker {
			w.asked.Add(1)
			reply := *w.reply.Load()
			reply.Broker, reply.Addr = b, "b:1"
			return reply
		}})
	return w
}

func (w *watched) watch(ctx context.Context) {
	go w.Watch(ctx, w.session, func([]cluster.Broker) {}, func() {})
}

func (w *watched) register(ids ...int32) {
	var list []cluster.Broker
	for _, id := range ids {
		list = append(list, cluster.Broker{ID: id, Epoch: 7, Endpoints: []cluster.Endpoint{{Listener: "PLAINTEXT", Host: fmt.Sprint("h", id)}}})
	}
	w.session.lists <- list
	synctest.Wait()
}

func TestWhenSettingsAreAskedForAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t)
		first, endSession := context.WithCancel(t.Context())
		w.watch(first)
		expect := func(when string, after time.Duration, want int32) {
			t.Helper()
			time.Sleep(after)
			if synctest.Wait(); w.asked.Load() != want {
				t.Errorf("%s: %d requests, want %d", when, w.asked.Load(), want)
			}
			w.asked.Store(0)
		}
		w.register(1)
		expect("the pauses double", 16*time.Second, 5)
		w.Accepted(w.Registered()[0], time.Now())
		expect("the broker has opened its port", 0, 1)
		w.reply.Store(&check.Broker{Denied: true})
		expect("it denies the request", 30*time.Second, 1)
		expect("an ACL may follow soon", 3*deniedAsk, 3)
		if f := w.Facts(""); !w.Settings().Denied || w.Settings().Known || f.Unasked || w.process.Logged("cannot watch /brokers/ids") != 1 {
			t.Errorf("%+v", f)
		}
		endSession()
		expect("the session has ended", time.Minute, 0)
		w.reply.Store(&check.Broker{APIs: map[int16]probe.Range{fetchKey: {Max: 15}},
			Configs: map[string]string{"zookeeper.session.timeout.ms": "9000", "delete.topic.enable": "false"}})
		w.watch(t.Context())
		w.register(2, 1)
		expect("the next session", time.Minute, 2)
		if keys, _ := w.versions.Load(int32(2)); keys != 1 || w.Settings().DeleteTopic || w.Registered()[0].ID != 1 ||
			w.SessionTimeout(1) != 9*time.Second || w.SessionTimeout(3) != 0 || w.LongestSessionTimeout() != 9*time.Second ||
			w.UnderMinISR(api.Stats{UnderMinISR: 3, FewReplicas: 2}) != 5 || len(w.Alarms.List()) > 0 {
			t.Errorf("versions %v, time-out %v, %+v", keys, w.SessionTimeout(1), w.Alarms.List())
		}
		w.reply.Store(&check.Broker{Err: "connection refused"})
		w.register(3)
		w.register()
		expect("the registration has ended", time.Minute, 2)
		if keys, _ := w.versions.Load(int32(2)); keys != 0 || w.UnderMinISR(api.Stats{UnderMinISR: 3, FewReplicas: 2}) != 3 {
			t.Error("the versions of an offline broker count")
		}
	})
}

// The active Baton stores the hosts of the registered brokers when they change.
func TestHostsAreStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t)
		w.watch(t.Context())
		go w.KeepHosts(t.Context(), w.session, w.process)
		w.register(1, 2)
		w.register(1)
		offline := time.Now()
		expect := func(when string, writes int) {
			t.Helper()
			if time.Sleep(time.Minute); len(w.session.hosts) != writes {
				t.Fatalf("%s: %d writes", when, len(w.session.hosts))
			}
		}
		expect("on a standby", 0)
		w.session.fails.Store(true)
		w.process.Publish(session.Standing{Active: true})
		expect("while ZooKeeper is offline", 0)
		w.session.fails.Store(false)
		expect("on the active Baton", 1)
		w.register(1)
		got := <-w.session.hosts
		if got[1].Name != "h1" || got[2].Name != "h2" || w.process.Logged("cannot write") != 1 || w.Hosts()[2].Offline != offline {
			t.Errorf("it has stored %+v, and knows %+v", got, w.Hosts())
		}
	})
}

func TestPlannerSettingsFollowTheProtocol(t *testing.T) {
	c := processtest.New(t, "unclean.recovery.strategy.topics=a=longest", "broker.loss.witnesses=0", "controller.quota.window.num=3",
		"controller.quota.window.size.seconds=2").Config()
	for protocol, leadersWrite := range map[string]bool{"2.4": true, "3.9": false} {
		s := new(table).settings(c).ForPlanner(Protocols{Brokers: ibp(t, protocol), Cluster: ibp(t, protocol)})
		if s.LeadersWriteISR != leadersWrite || !s.SuspectNone || s.QuotaWindow != 6000 || len(s.Recovery.Topics) != 1 {
			t.Errorf("%s: %+v", protocol, s)
		}
	}
}
