package zkstore

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/auth/acl"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// drainEvents returns the events that were delivered so far. It is for tests in fake time.
func (f *following) drainEvents() (events []api.Event) {
	for synctest.Wait(); len(f.events) > 0; {
		events = append(events, <-f.events)
	}
	return events
}

func kindsOf(events []api.Event) string {
	return strings.Join(convert.All(events, func(ev api.Event) string { return reflect.TypeOf(ev).Name() }), " ")
}

// If a watch is lost, Run finds the change within a minute, delivers it once, and sets the watch again. Without a change, it delivers
// nothing and sets no watch.
func TestChangesWithoutAnEvent(t *testing.T) {
	for _, c := range []struct{ path, data, want, watched string }{
		{znode.PathBrokerIDs + "/2", brokerJSON, "BrokersChanged", znode.PathBrokerIDs},
		{znode.PathBrokerIDs + "/1", brokerJSON, "BrokersChanged", znode.PathBrokerIDs + "/1"},
		{znode.PathBrokerDefaults, configJSON(""), "DefaultsChanged", znode.PathBrokerDefaults},
		{znode.PathBrokerConfigs + "/1", uncleanJSON("false"), "DefaultsChanged", znode.PathBrokerConfigs + "/1"},
		{znode.PathPreferred, "{", "PreferredRequested", znode.PathPreferred},
		{znode.MarkerPath("u"), "", "WorkChanged", znode.PathDeleteTopics},
		{znode.PathReassign, `{"version":1,"partitions":[]}`, "WorkChanged", znode.PathReassign},
		{znode.PathReassign, `{`, "WorkChanged", znode.PathReassign},
		{znode.PathBatonIDs + "/2000002", string(znode.EncodeID(info)), "BatonsChanged", znode.PathBatonIDs},
		{znode.PathLogDirEvents + "/e2", "{", "LogDirFailed", znode.PathLogDirEvents},
		{znode.PathISRChanges + "/c2", "{", "ISRChanged", znode.PathISRChanges},
		{znode.PathConfigChanges + "/c1", "{", "QuotasChanged", znode.PathConfigChanges},
		{znode.TopicPath("t"), topicText("1"), "TopicsChanged", znode.TopicPath("t")},
		{znode.TopicPath("u"), topicText("1"), "TopicsChanged", znode.PathTopics},
		{znode.TopicConfigPath("t"), configJSON(""), "TopicConfigRead", znode.TopicConfigPath("t")},
		{znode.PathDrained, "{", "BatonsChanged", znode.PathDrained},
		{znode.PathJob, string(znode.EncodeJobHead(jobOf("a", 0).Head)), "NotificationsCounted JobChanged", znode.PathJob},
		{znode.PathRemoved + "/a", "{", "BatonsChanged", ""},
		{"/other", "", "", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			tr, st := smallCluster(t)
			f := follow(t, st.s, st.fence)
			synctest.Wait() // otherwise the configuration may come between the first reads
			f.WatchTopicConfig("t")
			time.Sleep(5 * time.Second)
			const first = "PreferredRequested LogDirFailed ISRChanged BatonsChanged"
			isJob := func(ev api.Event) bool { return ev == api.Event(api.JobChanged{}) } // it comes from another goroutine
			if got := kindsOf(slices.DeleteFunc(f.drainEvents(), isJob)); !strings.HasPrefix(got, first) || strings.Count(got, " ") != 5 {
				t.Fatalf("after the load: %s", got)
			}
			tr.put(c.path, c.data)
			tr.change(func() { clear(tr.watches) })
			time.Sleep(reconcileEvery)
			isThrottles := func(ev api.Event) bool { _, ok := ev.(api.ThrottlesRead); return ok } // they are read beside the job
			if got := kindsOf(slices.DeleteFunc(f.drainEvents(), isThrottles)); got != c.want {
				t.Errorf("%s: delivered %q, want %q", c.path, got, c.want)
			}
			time.Sleep(reconcileEvery)
			if got := kindsOf(f.drainEvents()); got != "" {
				t.Errorf("%s: delivered %q without a change", c.path, got)
			}
			if tr.watches[znode.PathController] > 0 || c.watched != znode.TopicPath("t") && tr.watches[znode.TopicPath("t")] > 0 ||
				c.watched != "" && tr.watches[c.watched] == 0 {
				t.Errorf("%s: the new watches are %v", c.path, tr.watches)
			}
		})
	}
}

// A marker that is deleted and created again between two reads is a new order.
func TestRecreatedMarkerIsDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, st := smallCluster(t)
		f := follow(t, st.s, st.fence)
		time.Sleep(5 * time.Second)
		f.drainEvents()
		f.event(client.Event{Type: jute.EventChildrenChanged, Path: znode.PathDeleteTopics})
		synctest.Wait()
		if got := kindsOf(f.drainEvents()); got != "WorkChanged" {
			t.Errorf("delivered %q, want the markers", got)
		}
	})
}

// An event is followed by a read of what it names, and of nothing else. After a reconnect, everything is read.
func TestEventsCauseTheirReads(t *testing.T) {
	changed := func(path string) client.Event { return client.Event{Type: jute.EventDataChanged, Path: path} }
	for ev, want := range map[client.Event]string{
		changed(znode.PathBrokerIDs + "/1"):     "BrokersChanged",
		changed(znode.TopicPath("t")):           "TopicsChanged",
		changed(znode.TopicConfigPath("t")):     "TopicConfigRead",
		changed(znode.TopicConfigPath("other")): "",
		changed(znode.TopicPath("other")):       "",
		changed(znode.PathReassign):             "WorkChanged",
		changed(znode.PathReassign + "/child"):  "",
		changed(znode.PathController):           "",
		{Type: client.Reconnected}:              "BrokersChanged WorkChanged TopicsChanged TopicConfigRead",
	} {
		synctest.Test(t, func(t *testing.T) {
			tr, st := smallCluster(t)
			f := follow(t, st.s, st.fence)
			f.WatchTopicConfig("t")
			time.Sleep(5 * time.Second)
			f.drainEvents()
			for _, path := range []string{znode.PathBrokerIDs + "/1", znode.TopicPath("t"), znode.TopicConfigPath("t"), znode.PathReassign} {
				tr.put(path, string(tr.nodes[path].data))
			}
			f.event(ev)
			if got := kindsOf(f.drainEvents()); got != want {
				t.Errorf("%+v: delivered %q, want %q", ev, got, want)
			}
		})
	}
}

// A change of the brokers, and then the configuration that an election awaits, come before the remaining lists of a step.
func TestElectionsDoNotWaitForOtherLists(t *testing.T) {
	tr, st := smallCluster(t)
	if _, err := st.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	change := func(path, data string) {
		tr.put(path, data)
		st.event(client.Event{Type: jute.EventDataChanged, Path: path})
	}
	var events []api.Event
	r := newRunner(st, func(ev api.Event) {
		if events = append(events, ev); len(events) == 1 {
			st.WatchTopicConfig("t")
			change(znode.PathBrokerIDs+"/2", brokerJSON)
		}
	})
	st.takePending()
	change(znode.PathPreferred, "{")
	change(znode.PathReassign, "{")
	err := r.step(t.Context(), st.takePending())
	if got, want := kindsOf(events), "PreferredRequested BrokersChanged TopicConfigRead WorkChanged"; err != nil || got != want {
		t.Errorf("delivered %q, want %q: %v", got, want, err)
	}
}

// A topic's settings are delivered only after the brokers' values of the same moment. Other settings of brokers cause no second read.
func TestTopicSettingsFollowTheBrokersValues(t *testing.T) {
	for _, c := range []struct{ name, data, want string }{
		{"1", uncleanJSON("false"), "DefaultsChanged"},
		{"1", configJSON(`"leader.replication.throttled.rate":"5"`), "TopicConfigRead"},
		{"1", "{", "TopicConfigRead"},
		{"<default>", "{", "DefaultsChanged"},
		{"<default>", configJSON(`"min.insync.replicas":"2"`), "DefaultsChanged TopicConfigRead"},
	} {
		tr, st := smallCluster(t)
		tr.put(znode.PathBrokerDefaults, configJSON(""))
		var events []api.Event
		r := newRunner(st, func(ev api.Event) { events = append(events, ev) })
		if _, err := r.defaults(t.Context()); err != nil {
			t.Fatal(err)
		}
		events, r.configs["t"] = nil, needRequested
		tr.put(znode.ChildPath(znode.PathBrokerConfigs, c.name), c.data)
		st.event(client.Event{Type: jute.EventChildrenChanged, Path: znode.PathBrokerConfigs})
		if err := r.readConfigs(t.Context()); err != nil || kindsOf(events) != c.want {
			t.Fatalf("%+v: delivered %q: %v", c, kindsOf(events), err)
		}
		if err := r.readConfigs(t.Context()); err != nil || strings.Count(kindsOf(events), "TopicConfigRead") != 1 {
			t.Errorf("%+v: delivered %q, want the topic's settings once: %v", c, kindsOf(events), err)
		}
	}
}

// The loss of the role is noticed without an event, too: at once after a reconnect, and otherwise within a minute.
func TestRoleIsCheckedWithoutAnEvent(t *testing.T) {
	for _, reconnect := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			tr, st := smallCluster(t)
			f := follow(t, st.s, st.fence)
			time.Sleep(5 * time.Second)
			tr.change(func() { tr.nodes[znode.PathController].stat.EphemeralOwner = 0x99 })
			if reconnect {
				f.event(client.Event{Type: client.Reconnected})
			} else {
				time.Sleep(reconcileEvery)
			}
			if synctest.Wait(); len(f.ended) == 0 {
				t.Fatalf("reconnect %t: Run continues", reconnect)
			}
			checkBad(t, "Run", <-f.ended, "session 0x99 owns it")
		})
	}
}

// A reconciliation spreads its reads of topics over the minute, and reaches each of them.
func TestReconciliationIsSpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, st := smallCluster(t)
		const topics = 2*reconcileSteps + 5
		for i := range topics {
			tr.put(znode.TopicPath(fmt.Sprint("u", i)), topicText("1"))
		}
		f := follow(t, st.s, st.fence)
		time.Sleep(reconcileEvery + time.Second/2)
		f.drainEvents()
		for i := range topics {
			tr.put(znode.TopicPath(fmt.Sprint("u", i)), topicText("2"))
		}
		time.Sleep(reconcileEvery)
		sizes := convert.All(f.drainEvents(), func(ev api.Event) int { return len(ev.(api.TopicsChanged).Topics) })
		sum := 0
		for _, n := range sizes {
			sum += n
		}
		if sum != topics || slices.Max(sizes) != 3 {
			t.Errorf("%d topics were delivered in steps of %v", sum, sizes)
		}
	})
}

// Reads that must not be older than what another process has seen follow a sync.
func TestReadsThatCatchUpFirst(t *testing.T) {
	for _, name := range []string{"Load", "VerifyFence", "Scram", "the first step of Run"} {
		tr, st := smallCluster(t)
		if _, err := readOperations[name].run(t.Context(), st); err != nil || tr.syncs != 1 {
			t.Errorf("%s: %d syncs, %v", name, tr.syncs, err)
		}
	}
}

// A broker that registers with an id of /baton/ids is never taken for a Baton: the id is removed before the broker is delivered.
func TestBrokerWithTheIDOfABaton(t *testing.T) {
	const id, registration = znode.PathBatonIDs + "/2", znode.PathBrokerIDs + "/2"
	synctest.Test(t, func(t *testing.T) {
		tr, st := smallCluster(t)
		tr.put(id, string(znode.EncodeID(info)))
		f := follow(t, st.s, st.fence)
		f.drainEvents()
		tr.put(registration, brokerJSON)
		f.event(client.Event{Type: jute.EventChildrenChanged, Path: znode.PathBrokerIDs})
		events := f.drainEvents()
		if kindsOf(events) != "BatonsChanged BrokersChanged" || len(events[0].(api.BatonsChanged).IDs) != 1 || tr.nodes[id] != nil {
			t.Errorf("during a claim: %+v", events)
		}

		tr.put(id, string(znode.EncodeID(info)))
		st.s.Batons.ids.set(2, true)
		if c, err := st.Load(t.Context()); err != nil || len(c.Batons) != 1 || tr.nodes[id] != nil {
			t.Errorf("at a claim: %+v, %v", c, err)
		}

		tr.put(id, string(znode.EncodeID(info)))
		ctx, cancel := context.WithCancel(t.Context())
		err := st.s.WatchBrokers(ctx, func([]cluster.Broker) { cancel() })
		if !errors.Is(err, context.Canceled) || tr.nodes[id] != nil {
			t.Errorf("on a standby: %v", err)
		}
	})
}

// WatchRole and WatchACLs find a change without an event within half a minute, and set their watches again.
func TestRoleAndACLsWithoutEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, st := smallCluster(t)
		tr.put(acl.LiteralChanges, "")
		views, changes := make(chan znode.RoleView, 100), followACLs(t, st.s)
		go st.s.Role.WatchRole(t.Context(), func(v znode.RoleView) { views <- v })
		expectACLs(t, changes, true, map[string]string{})
		time.Sleep(time.Second)
		tr.change(func() { clear(tr.watches) })
		time.Sleep(roleReread)
		tr.change(func() {
			if len(tr.watches) > 0 {
				t.Errorf("watches are set without a change: %v", tr.watches)
			}
		})
		tr.put(znode.PathHold, "{}")
		tr.put(literalA, "1")
		tr.put(acl.LiteralChanges+"/acl_changes_0000000000", "TOPIC:a")
		time.Sleep(max(roleReread, aclPoll))
		expectACLs(t, changes, false, map[string]string{literalA: "1"})
		var last znode.RoleView
		for len(views) > 0 {
			last = <-views
		}
		tr.change(func() {
			if last.Hold == nil || tr.watches[znode.PathHold] == 0 || tr.watches[znode.PathBatonMembers+"/2000001"] == 0 ||
				tr.watches[acl.LiteralChanges] == 0 {
				t.Errorf("the hold is %v, and the new watches are %v", last.Hold, tr.watches)
			}
		})
	})
}

// Expired tokens that cannot be removed are reported, and do not keep the others.
func TestTokenThatCannotBeRemoved(t *testing.T) {
	tr, st := smallCluster(t)
	for _, id := range []string{"a", "b", "c"} {
		tr.put(znode.ChildPath(znode.PathTokens, id), `{"version":3,"maxTimestamp":1,"expiryTimestamp":1}`)
	}
	tr.unreadable = map[string]error{znode.PathTokens + "/a": zk.ErrNoNode}
	tr.unwritable = map[string]error{znode.PathTokens + "/b": zk.ErrNoAuth}
	n, err := st.s.ExpireTokens(t.Context(), st.fence, time.Now())
	if n != 1 || err == nil || err.Error() != "multi removing /delegation_token/tokens/b: zk: not authenticated" {
		t.Errorf("removed %d: %v", n, err)
	}
}

// An invalid min.insync.replicas is not taken for one that is not set.
func TestInvalidMinISR(t *testing.T) {
	tr, st := smallCluster(t)
	tr.put(znode.PathBrokerDefaults, configJSON(`"min.insync.replicas":"x"`)).stat.Mtime = time.Now().Add(-time.Hour).UnixMilli()
	c, err := st.Load(t.Context())
	if err != nil || c.Defaults.MinISR == nil || *c.Defaults.MinISR != 0 || c.Defaults.Age < 3_600_000 {
		t.Errorf("%+v, %v", c, err)
	}
}

// A backlog of notifications is read to its end at once, without further events.
func TestBacklogNeedsNoEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, st := smallCluster(t)
		for i := range notificationSlice {
			tr.put(fmt.Sprint(znode.PathLogDirEvents, "/f", i), `{"version":1,"broker":1,"event":1}`)
		}
		var got []string
		for _, ev := range follow(t, st.s, st.fence).drainEvents() {
			if e, ok := ev.(api.LogDirFailed); ok {
				got = append(got, text(len(e.Paths), e.Brokers))
			}
		}
		if !slices.Equal(got, []string{"512 [1]", "1 [1]"}) {
			t.Errorf("%q", got)
		}
	})
}

// A quota that becomes unreadable stays in force, so its removal afterwards is delivered. An unreadable notification is reported once.
func TestRemovalOfAnUnreadableQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, st := smallCluster(t)
		f := follow(t, st.s, st.fence)
		f.drainEvents()
		for i, step := range []struct{ config, entity, want string }{
			{"{", "users/alice", "0 [/config/users/alice]"},
			{configJSON(""), "users/alice", "1 []"},
			{configJSON(`"controller_mutation_rate":"0"`), "topics/alice", ""},
			{configJSON(`"controller_mutation_rate":"0"`), "users/alice", "1 []"},
			{configJSON(`"controller_mutation_rate":"1"`), "users/alice", "1 []"},
		} {
			tr.put(alicePath, step.config)
			tr.put(fmt.Sprint(znode.PathConfigChanges, "/c", i), `{"version":2,"entity_path":"`+step.entity+`"}`)
			f.event(client.Event{Type: jute.EventChildrenChanged, Path: znode.PathConfigChanges})
			var got string
			for _, ev := range f.drainEvents() {
				got += text(len(ev.(api.QuotasChanged).Read), pathsOf(ev.(api.QuotasChanged).Bad))
			}
			if got != step.want {
				t.Errorf("step %d: %q, want %q", i, got, step.want)
			}
		}
	})
}
