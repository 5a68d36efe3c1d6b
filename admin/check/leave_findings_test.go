package check

import (
	"slices"
	"testing"

	"baton/cluster"
	"baton/cluster/job"
	"baton/config"
	"baton/controller/api"
	"baton/isr"
	"baton/kafka/probe"
	"baton/zkstore/znode"
)

// readyToLeave is a cluster on Kafka 3.9 in which nothing prevents a migration to KRaft.
func readyToLeave(t *testing.T) *Facts {
	f := healthy(t)
	f.Leave = &LeaveFacts{}
	for _, b := range f.Brokers {
		b.APIs[apiFetch], b.APIs[apiListOffsets] = probe.Range{Max: fetch39}, probe.Range{Max: listOffsets39}
	}
	return f
}

// Each obstacle and each risk of a migration has one finding, and only an obstacle makes the verdict negative.
func TestLeaveFindings(t *testing.T) {
	set := func(pairs ...string) func(*Facts) {
		return func(f *Facts) {
			for pair := range slices.Chunk(pairs, 2) {
				f.Brokers[1].Configs[pair[0]] = pair[1]
			}
		}
	}
	hold, bad := &znode.Hold{Who: "ann"}, []api.Bad{{Path: "/x", Reason: "no JSON"}}
	for name, c := range map[string]spoiled{
		"ready":         {func(*Facts) {}, nil},
		"no controller": {func(f *Facts) { f.Role.Controller = nil }, []string{"warn /controller: no controller at the moment"}},
		"equal epoch":   {func(f *Facts) { f.Topics.HighestEpoch = 14 }, nil},
		"higher epoch":  {func(f *Facts) { f.Topics.HighestEpoch = 15 }, []string{"fail /controller: has controller epoch 15"}},
		"empty znode":   {func(f *Facts) { f.Role.KRaft = &znode.Migration{Empty: true} }, []string{"fail migration: is empty"}},
		"rolled back": {func(f *Facts) { f.Role.KRaft = &znode.Migration{ControllerID: 3000, Offset: 9} },
			[]string{"fail migration: rolled back"}},
		"invalid /migration": {func(f *Facts) { f.Role.Bad = map[string]string{"/migration": "no JSON"} },
			[]string{"fail /migration: invalid content: no JSON"}},

		"an active Baton": {func(f *Facts) { f.Role.Controller.Baton, f.Role.Hold = &znode.BatonInfo{Name: "one"}, hold },
			[]string{"fail Batons: Baton 1 (one) is the active controller"}},
		"a standby":       {func(f *Facts) { f.Role.Members = []znode.Member{{ID: 2000001}} }, []string{"fail Batons: hold is not set"}},
		"a stopped Baton": {func(f *Facts) { f.Batons = []int32{2000001} }, []string{"fail Batons: hold is not set"}},
		"handed back": {func(f *Facts) {
			f.Batons, f.Role.Hold = []int32{2000001}, hold
			f.Brokers = append(f.Brokers, Broker{Broker: cluster.Broker{ID: 2000001}, Baton: true})
		}, nil},
		"replicas on a Baton": {func(f *Facts) {
			f.Batons, f.Role.Hold, f.Topics.OnBatons = []int32{2000001}, hold, map[int32][]string{2000001: {"orders"}}
			f.Leave.Absent = map[int32]Replicas{2000001: {1, []string{"orders"}}}
		}, []string{"fail replicas on Batons: 1 topic has replicas on Baton 2000001: orders"}},

		"an ended job": {func(f *Facts) { f.Leave.Job = &job.Head{State: job.Ended} }, nil},
		"a paused job": {func(f *Facts) { f.Leave.Job = &job.Head{Command: "balance", State: job.Paused} },
			[]string{`fail job: the job "balance" is paused`}},
		"an invalid job": {func(f *Facts) { f.Leave.BadJob = "no JSON" }, []string{"warn job: cannot be read: no JSON"}},
		"throttled replicas": {func(f *Facts) {
			f.Leave.Throttled.Topics = map[string]map[string]string{"orders": {job.ReplicasKey: "0:4"}}
		},
			[]string{"warn throttles: after the migration: orders"}},
		"a throttled rate": {func(f *Facts) { f.Leave.Throttled.Brokers = map[string]map[string]string{"4": {job.RateKey: "1"}} },
			[]string{"warn throttles: after the migration: 4"}},

		"an offline broker": {func(f *Facts) { f.Leave.Absent = map[int32]Replicas{4: {2, []string{"orders"}}} },
			[]string{"fail broker 4: has replicas of 2 partitions (orders)"}},
		"no endpoint":   {func(f *Facts) { f.Brokers[1].Addr = "" }, []string{"fail broker 2: has no endpoint on listener INTERNAL"}},
		"no connection": {func(f *Facts) { f.Brokers[1].Err = "refused" }, []string{"fail broker 2: cannot connect"}},
		"old Fetch": {func(f *Facts) { f.Brokers[1].APIs[apiFetch] = probe.Range{Max: 16} },
			[]string{"fail broker 2: older than Kafka 3.9"}},
		"old ListOffsets": {func(f *Facts) { f.Brokers[1].APIs[apiListOffsets] = probe.Range{Max: 8} }, []string{"fail broker 2: older than"}},
		"no settings":     {func(f *Facts) { f.Brokers[1].Configs = nil }, []string{"fail broker 2: its settings cannot be read"}},
		"invalid broker":  {func(f *Facts) { f.BadBrokers = bad }, []string{"fail /x: invalid registration: no JSON"}},

		"old protocol":        {set("inter.broker.protocol.version", "3.6"), []string{"fail broker 2: version is 3.6"}},
		"generated id":        {set("reserved.broker.max.id", "1"), []string{"fail broker 2: its id was generated"}},
		"highest reserved id": {set("reserved.broker.max.id", "2"), nil},
		"no generated ids":    {set("reserved.broker.max.id", "1", "broker.id.generation.enable", "false"), nil},
		"a broker's id votes": {set("controller.quorum.voters", "3000@a:9093, 1@b:9093"), []string{"fail broker 2: 1 is the id of a broker"}},
		"waits for KRaft":     {set(config.MigrationKey, "true"), []string{"warn broker 2: no KRaft controller has run yet"}},
		"KRaft is provisioned": {func(f *Facts) {
			set(config.MigrationKey, "true")(f)
			f.Role.KRaft = &znode.Migration{ControllerID: -1}
		}, nil},
		"log directories": {set("log.dirs", "/a,/b"), []string{"warn broker 2: has 2 log directories"}},
		"an authorizer":   {set("authorizer.class.name", aclAuthorizer), []string{"warn broker 2: which needs ZooKeeper"}},
		"control plane":   {set("control.plane.listener.name", "CONTROL"), []string{"warn broker 2: control.plane.listener.name is set"}},
		"a policy":        {set("alter.config.policy.class.name", "Policy"), []string{"warn broker 2: controllers run the policy"}},
		"ZooKeeper ACLs":  {set("zookeeper.set.acl", "true"), []string{"warn broker 2: only the brokers may write"}},

		"invalid topic": {func(f *Facts) { f.Topics.Bad = bad }, []string{"fail /x: invalid content: no JSON"}},
		"no topic id":   {func(f *Facts) { f.Leave.WithoutID = []string{"a"} }, []string{"fail topics: 1 have no topic id"}},
		"no state":      {func(f *Facts) { f.Leave.WithoutState = []string{"a-0"} }, []string{"warn topics: 1 partition has no state"}},
		"no leader":     {func(f *Facts) { f.Leave.Leaderless = []string{"a-0"} }, []string{"warn topics: 1 partition has no leader"}},
		"a request":     {func(f *Facts) { f.Leave.Requests = []string{"/x"} }, []string{"fail operations: /x has a request"}},
		"a deletion":    {func(f *Facts) { f.Topics.Deleting = []string{"a"} }, []string{"warn operations: being deleted"}},
		"a move":        {func(f *Facts) { f.Topics.Reassigning = []string{"a"} }, []string{"warn operations: being reassigned"}},
		"invalid quota": {func(f *Facts) { f.Leave.BadQuotas = bad }, []string{"fail /x: KRaft controllers would stop"}},
		"passwords":     {func(f *Facts) { f.Leave.Passwords = []string{"/x"} }, []string{"warn passwords: encrypted in /x"}},
	} {
		f := readyToLeave(t)
		c.spoil(f)
		r := EvaluateLeave(f)
		compare(t, name, r, append(c.want, "warn manual checks: cannot be checked from here"))
		want := "the KRaft controllers can be started"
		if r.Failures > 0 {
			want = "a migration to KRaft would not start, or would cause damage"
		}
		if r.Verdict != want {
			t.Errorf("%s: the verdict is %q", name, r.Verdict)
		}
		for _, x := range r.Findings {
			if x.Level == OK && slices.ContainsFunc(r.Findings, func(y Finding) bool { return y.Item == x.Item && y.Level != OK }) {
				t.Errorf("%s: %s is ok and not ok", name, x.Item)
			}
		}
		for _, item := range []string{"/controller", "Batons", "broker 1", "broker 2", "operations"} {
			if !slices.ContainsFunc(r.Findings, func(x Finding) bool { return x.Item == item }) {
				t.Errorf("%s: the report says nothing about %s", name, item)
			}
		}
	}
}

// Without the facts, no verdict may say that a migration can start.
func TestLeaveWithoutFacts(t *testing.T) {
	for name, spoil := range map[string]func(*Facts){
		"no session":    func(f *Facts) { f.Session.Err = "no server" },
		"no chroot":     func(f *Facts) { f.Session.HasChroot = false },
		"a failed read": func(f *Facts) { f.ReadErrs = []string{"not authenticated"} },
	} {
		f := readyToLeave(t)
		spoil(f)
		if r := EvaluateLeave(f); r.Verdict != "the cluster could not be read" || r.ExitCode() == 0 {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

// Brokers in KRaft mode are not registered in ZooKeeper, so they do not count as offline during the migration.
func TestLeaveDuringTheMigration(t *testing.T) {
	f := readyToLeave(t)
	f.Role.Controller = &znode.Registration{BrokerID: 3000, KRaftEpoch: 5}
	f.Role.KRaft, f.Topics.HighestEpoch = &znode.Migration{ControllerID: 3000, Offset: 81}, 15
	f.Leave.Absent = map[int32]Replicas{3: {6, []string{"orders"}}}
	r := EvaluateLeave(f)
	if compare(t, "migrating", r, nil); r.Verdict != "the migration can go on" {
		t.Errorf("the verdict is %q", r.Verdict)
	}
}

func TestObstaclesInTopics(t *testing.T) {
	orders := topicRead("orders", []int32{1, 4}, []int32{4, 1}, []int32{1})
	orders.ID = cluster.TopicID{1}
	var l LeaveFacts
	l.findObstacles([]api.TopicRead{topicRead("old", []int32{4}), orders, {Name: "invalid", Bad: "no JSON"}},
		[]api.StateRead{stateRead("orders", 0, 0, 0), stateRead("orders", 1, isr.NoLeader, 4), stateRead("old", 0, 4, 4)}, []int32{1})
	if a := l.Absent[4]; len(l.Absent) != 1 || a.Partitions != 3 || !slices.Equal(a.Topics, []string{"old", "orders"}) {
		t.Errorf("replicas on offline brokers: %+v", l.Absent)
	}
	if !slices.Equal(l.WithoutID, []string{"old"}) || !slices.Equal(l.Leaderless, []string{"orders-1"}) ||
		!slices.Equal(l.WithoutState, []string{"orders-2"}) {
		t.Errorf("%+v", l)
	}
}
