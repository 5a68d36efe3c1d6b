package page

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/admin"
	"baton/admin/admintest"
	"baton/analysis/compare"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/cluster/job"
	"baton/controller/journal/entry"
	"baton/internal/units"
)

// stage is Baton's own HTTP server with an invented cluster, for states and delays that a test has to control.
type stage struct {
	admintest.Node
	url string

	mu     sync.Mutex
	scene  func() *verdict.Facts
	broken string // requests with this in their path get no response
	story  *story // nil: the journal and the timeline are the same for each scene
}

var night = time.Date(2026, 11, 23, 2, 14, 9, 0, time.UTC)

func newStage(t *testing.T, scene func() *verdict.Facts) *stage {
	s := &stage{scene: scene}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for s.hangs(r.URL.Path) {
			select {
			case <-r.Context().Done():
				return
			case <-t.Context().Done():
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
		admin.NewServer(s, admin.Options{}).Handler().ServeHTTP(w, r) // a new one has no report of an earlier scene
	}))
	t.Cleanup(server.Close)
	s.url = server.URL + "/"
	return s
}

func (s *stage) hangs(path string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.broken != "" && strings.Contains(path, s.broken)
}

func (s *stage) set(scene func() *verdict.Facts, broken string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scene, s.broken = scene, broken
}

func (s *stage) facts() *verdict.Facts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.scene()
}

func (s *stage) currentStory() *story {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.story
}

func (s *stage) Problems(_ context.Context, limit int, _ string) verdict.Report {
	return verdict.Judge(s.facts(), limit)
}

func (s *stage) Snapshot(context.Context, []string) (*snapshot.Document, error) {
	return s.facts().Cluster, nil
}

func (s *stage) SnapshotFor(ctx context.Context, _ []int32) (*snapshot.Document, error) {
	return s.Snapshot(ctx, nil)
}

func (s *stage) History(context.Context, entry.Filter, bool) (entry.Answer, error) {
	if story := s.currentStory(); story != nil {
		return entry.Answer{Entries: story.journal}, nil
	}
	a := entry.Answer{Entries: []entry.Entry{{At: night.AddDate(0, 0, -7), Kind: entry.Command, Text: "config reload", Who: "anna@host-a"},
		{At: night.AddDate(0, 0, -6), Kind: entry.Command, Text: "create topics clicks", Who: entry.ClientWithID + `"etl"`}}}
	for i, b := range s.facts().Cluster.Away {
		a.Entries = append(a.Entries, entry.Entry{At: b.Since, Seq: uint64(i), Kind: entry.Noted, Notes: []entry.Note{{Kind: "broker", Text: fmt.Sprintf("broker %d is offline", b.ID)}}})
	}
	return a, nil
}

func (s *stage) Events(ctx context.Context, f entry.Filter, local bool) (entry.EventList, error) {
	a, err := s.History(ctx, f, local)
	events := f.Cut(entry.Events(a.Entries))
	return entry.EventList{Events: events, Journals: a.Journals, Unreached: a.Unreached, Missing: a.Missing, Gone: a.Gone}, err
}

func (s *stage) Partitions(_ context.Context, states []snapshot.PartitionState, limit int) (*snapshot.PartitionList, error) {
	return s.facts().Cluster.ListPartitions(states, limit), nil
}

func (s *stage) Compare(_ context.Context, q compare.Query) (compare.Report, error) {
	day := func(n int) time.Time { return night.AddDate(0, 0, -n) }
	all := compare.Leader{Leader: 3, ISR: []int32{3, 1, 2}}
	return compare.Summarize([]compare.Record{{Began: day(9), Until: night, Incidents: []compare.Incident{
		{Cause: compare.ShutDown, First: day(8), Last: day(8), Tally: compare.Tally{Decisions: 1010, Same: 1010}},
		{Cause: compare.BrokerLost, First: day(5), Last: day(5), Tally: compare.Tally{Decisions: 203, Same: 167, ByLogs: 36},
			Outages: []compare.Outage{{MS: 15_200, Count: 20, Partitions: []string{"orders-1"}}}},
		{Cause: compare.MissedRestart, First: day(2), Last: day(2), Tally: compare.Tally{Decisions: 1, Different: 1}, Differences: []compare.Difference{{
			At: day(2), Partition: "orders-2", Explained: true, Before: all, Kafka: all, Baton: compare.Leader{Leader: 1, ISR: []int32{1, 2}},
			Text: "Broker 3 registered again and may have lost records in a restart, but stayed in the ISR under Kafka's controller; Baton keeps only replicas that have not restarted."}}},
	}}}, q), nil
}

// cluster has brokers in three racks, and 20 partitions of a topic for each. ledger-0 is in sync on broker 2 only, if that is among the offline ones.
func cluster(brokers int32, topic string, offline ...int32) *verdict.Facts {
	d := &snapshot.Document{Taken: night, Controller: snapshot.Controller{ID: 2000001, Name: "baton-a", Since: night.AddDate(0, 0, -9)}}
	f := &verdict.Facts{Now: night, ClusterName: "shop", Cluster: d, Brokers: map[int32]verdict.BrokerFacts{}, Control: &verdict.Control{Self: "baton-a", SelfID: 2000001, Active: "baton-a"}}
	for i, x := range []string{"a", "b"} {
		f.Control.Batons = append(f.Control.Batons, verdict.Baton{ID: 2000001 + int32(i), Name: "baton-" + x, Host: "host-" + x, Page: "http://host-" + x + ".example:9190/", Active: i == 0})
	}
	for i, role := range []string{"follower", "leader", "follower"} {
		f.Control.ZooKeeper = append(f.Control.ZooKeeper, verdict.ZooKeeperServer{Address: fmt.Sprintf("zk-%d.example:2181", i+1), Role: role})
	}
	for id := int32(1); id <= brokers; id++ {
		f.Brokers[id] = verdict.BrokerFacts{Host: fmt.Sprintf("kafka-%d.example", id), Rack: string('a' + (id-1)%3)}
		if slices.Contains(offline, id) {
			d.Away = append(d.Away, snapshot.Away{ID: id, Since: night.Add(-9 * time.Minute)})
		} else {
			d.Brokers = append(d.Brokers, snapshot.Broker{ID: id, Epoch: int64(id), Since: d.Controller.Since})
		}
	}
	on := func(n int32, replicas ...int32) snapshot.Partition {
		p := snapshot.Partition{Number: n, Replicas: replicas, Leader: -1, ISR: replicas[:1]}
		p.Offline = slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return d.Broker(id) != nil })
		if online := slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return d.Broker(id) == nil }); len(online) > 0 {
			p.Leader, p.ISR = online[0], online
		}
		return p
	}
	for i, name := range []string{"ledger", topic} {
		d.Topics = append(d.Topics, snapshot.Topic{Name: name, MinISR: snapshot.Setting[int32]{Value: int32(i) + 1, From: snapshot.FromTopic}, Unclean: snapshot.Setting[bool]{From: snapshot.FromStatic}})
	}
	ledger := on(0, 2, 3)
	if slices.Contains(offline, 2) {
		ledger.Leader, ledger.ISR = -1, []int32{2}
	}
	d.Topics[0].Partitions = []snapshot.Partition{ledger}
	for n := range 20 * brokers {
		gap := n/brokers%(brokers/3) + 1
		d.Topics[1].Partitions = append(d.Topics[1].Partitions, on(n, n%brokers+1, (n+gap)%brokers+1, (n+2*gap)%brokers+1))
	}
	addLoad(d)
	return f
}

// addLoad gives each broker two disks of 2 TB, and each partition a size and traffic.
func addLoad(d *snapshot.Document) {
	d.Load = &snapshot.Load{Since: d.Controller.Since, Taken: night.Add(-20 * time.Second)}
	for _, p := range d.AllPartitions() {
		p.BytesIn = 20*units.KB + int64(p.Number%7)*15*units.KB
		p.LastBytesIn = p.BytesIn
		p.RecentBytesIn, p.Sizes = p.BytesIn, slices.Repeat([]int64{30 * units.GB}, len(p.Replicas))
	}
	for i := range d.Brokers {
		for j := range int64(2) {
			d.Brokers[i].LogDirs = append(d.Brokers[i].LogDirs, snapshot.LogDir{Path: fmt.Sprint("/data-", j+1), TotalBytes: 2 * units.TB,
				UsableBytes: units.TB + (int64(i%5)*20+j*90)*units.GB})
		}
	}
}

// fillingDisk is a cluster in which a disk of broker 4 fills up, and three brokers are new.
func fillingDisk() *verdict.Facts {
	f := cluster(9, "orders")
	d := f.Cluster
	d.Brokers[3].LogDirs[0].UsableBytes, d.Brokers[3].LogDirs[0].GrowthPerDay = 360*units.GB, 200*units.GB
	for id := int32(10); id <= 12; id++ {
		f.Brokers[id] = verdict.BrokerFacts{Host: fmt.Sprintf("kafka-%d.example", id), Rack: string('a' + (id-1)%3)}
		d.Brokers = append(d.Brokers, snapshot.Broker{ID: id, Epoch: int64(id), Since: night.Add(-time.Hour),
			LogDirs: []snapshot.LogDir{{Path: "/data", TotalBytes: 4 * units.TB, UsableBytes: 4 * units.TB}}})
	}
	return f
}

// moving is the cluster of fillingDisk while a job fills the new brokers, and another tool moves ledger-0.
func moving(change func(*job.Progress)) func() *verdict.Facts {
	return func() *verdict.Facts {
		f := fillingDisk()
		d := f.Cluster
		d.Brokers[3].LogDirs[0].GrowthPerDay = 0
		j := &job.Job{Head: job.Head{ID: "1", Command: "balance", Who: "anna@host-a", Why: "three new brokers", State: job.Running,
			Since: night.Add(-3 * time.Hour).UnixMilli(), Steps: 135, Rate: 30 * units.MB}}
		for i := range j.Head.Steps {
			p, to := &d.Topics[1].Partitions[i], int32(10+i%3)
			s := job.Step{Topic: "orders", Partition: p.Number, Before: p.Replicas, After: append([]int32{to}, p.Replicas[1:]...),
				Size: p.Sizes[0]}
			if j.Steps = append(j.Steps, s); i < 45 {
				p.Replicas, p.ISR, p.Leader = s.After, s.After, to
				d.Broker(to).LogDirs[0].UsableBytes -= s.Size
			} else if i < 52 {
				p.Replicas, p.Adding, p.Removing = slices.Concat(s.After, s.Before[:1]), s.After[:1], s.Before[:1]
				p.Sizes = append([]int64{int64(53-i) * 3 * units.GB}, p.Sizes...)
			}
		}
		ledger := &d.Topics[0].Partitions[0]
		ledger.Replicas, ledger.Adding, ledger.Sizes = []int32{2, 3, 1}, []int32{1}, append(ledger.Sizes, 12*units.GB)
		d.AddSteps(j)
		d.Job = d.ProgressOf(j, true)
		d.Job.RateNow, d.Job.SecondsLeft = j.Rate, new(int64(8*3600))
		change(d.Job)
		return f
	}
}

func needsRoom(j *job.Progress) {
	j.SecondsLeft, j.Copies[0].Stuck = nil, true
	j.Waits = []job.Wait{{Kind: job.WaitSpace, Brokers: []int32{11}, Seconds: 1500, NeedsOperator: true,
		Text: "the disks of broker 11 have no room for orders-52"}}
	j.Remarks = []job.Remark{{Topic: "orders", Partition: 7, Text: "its preferred leader 11 could not be elected"}}
}

func shop(change func(*verdict.Facts), offline ...int32) func() *verdict.Facts {
	return func() *verdict.Facts {
		f := cluster(3, "orders", offline...)
		if change != nil {
			change(f)
		}
		return f
	}
}

// scenes are the states of the page, each with a text of its verdict.
var scenes = []struct {
	name, verdict string
	facts         func() *verdict.Facts
}{
	{"well", "All is well", shop(nil)},
	{"failed", "Start broker 2 on kafka-2.example", shop(nil, 2)},
	{"many", "9 of 24 brokers are offline", func() *verdict.Facts {
		return cluster(24, strings.Repeat("orders", 41), 1, 2, 4, 7, 8, 11, 13, 14, 20)
	}},
	{"rack", "Rack c is offline", func() *verdict.Facts {
		var rack []int32
		for id := int32(3); id < 100; id += 3 {
			rack = append(rack, id)
		}
		return cluster(100, "orders", rack...)
	}},
	{"lost", "ledger-0 has lost 50 records", shop(func(f *verdict.Facts) {
		f.Losses = []verdict.Loss{{Topic: "ledger", When: night.Add(-time.Hour), Records: 50, Exact: true, Unclean: true, Who: "anna@host-a", Why: "disk of broker 2 is lost"}}
	})},
	{"batons", "The certificate of Baton 2000001 (baton-a) expires", shop(func(f *verdict.Facts) {
		f.Control.Batons[0].Expires, f.Control.Batons[1].CannotLead = night.AddDate(0, 0, 5), "it reaches no broker; broker 3: the password of user baton is wrong"
	})},
	{"disk", "A disk of broker 4 is full in about 43 hours", fillingDisk},
	{"job", "A job is moving replicas", moving(func(*job.Progress) {})},
	{"wait", "The job waits for an operator", moving(needsRoom)},
	{"zookeeper", "ZooKeeper is offline", shop(func(f *verdict.Facts) {
		f.Control.NoSession, f.Cluster.Doubt = "this Baton has lost its connection to ZooKeeper", "no session"
		for i := range f.Control.ZooKeeper {
			f.Control.ZooKeeper[i].Role, f.Control.ZooKeeper[i].Offline = "", i > 0
		}
	})},
	{"watching", "Baton only watches", shop(func(f *verdict.Facts) {
		f.Control.Active, f.Cluster.Controller.Watching = "broker 2", true
		for i := range f.Control.Batons {
			f.Control.Batons[i].Active, f.Control.Batons[i].Watches = false, true
		}
	})},
}
