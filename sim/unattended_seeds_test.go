package sim

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/internal/base/units"
	"baton/internal/testkit/exemption"
	"baton/internal/testkit/tier"
	"baton/partition"
	"baton/simbroker"
	"baton/zkserver"
)

// An unattended seed is a night with automatic repair. An operator starts a job or none, and leaves. Then brokers and disks fail, receivers
// hang, and Batons end. The cluster and the judges of writes and records are those of a combined seed. The other files with this prefix
// have the events, and what has to hold in the morning.

// unattendedFigures sums up unattended seeds.
type unattendedFigures struct {
	Seeds      int
	Seen       map[string]int // in how many seeds something has happened
	Longest    time.Duration  // from the last event until all was repaired
	Exemptions exemption.Counts
	Failed     []string
}

func (f *unattendedFigures) add(o *unattendedFigures) {
	if f.Seen == nil {
		f.Seen = map[string]int{}
	}
	for what, n := range o.Seen {
		f.Seen[what] += n
	}
	f.Seeds, f.Longest, f.Failed = f.Seeds+o.Seeds, max(f.Longest, o.Longest), append(f.Failed, o.Failed...)
	f.Exemptions.Add(o.Exemptions)
}

// What a hundred seeds have to reach.
const (
	seenRepair      = "automatic repair"
	seenReplacement = "an operator's job is replaced"
	seenSecondTry   = "an automatic repair is replaced"
	seenHang        = "a receiver hangs"
	seenFailover    = "failover at the start of a job"
	seenFullDisk    = "a disk is full"
)

// TestUnattendedSeeds runs seeds in processes with one thread each, like TestSeeds.
func TestUnattendedSeeds(t *testing.T) {
	n := cmp.Or(*count, tier.Pick(8, 100, tier.NewSeeds(300, 2000)))
	if os.Getenv(childEnv) != "" {
		report, err := json.Marshal(unattendedHere(t, *first, n))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Println(reportLine + string(report))
		return
	}
	all := seedsInChildren(t, n, (*unattendedFigures).add, func(why string) *unattendedFigures {
		return &unattendedFigures{Failed: []string{why}}
	})
	for _, what := range all.Failed {
		t.Error(what)
	}
	t.Logf("%d seeds, %d failed, repaired after %v at most; seeds with: %v", all.Seeds, len(all.Failed), all.Longest, all.Seen)
	t.Logf("exemptions:\n%v", all.Exemptions)
	for _, what := range []string{seenRepair, seenReplacement, seenSecondTry, seenHang, seenFailover, seenFullDisk} {
		if all.Seeds >= 100 && all.Seen[what] == 0 {
			t.Errorf("this has never happened: %s", what)
		}
	}
}

func unattendedHere(t *testing.T, from uint64, n int) *unattendedFigures {
	var all unattendedFigures
	for seed := from; seed < from+uint64(n); seed++ {
		var u *unattended
		r := runSeed(t, Config{Seed: seed, Full: n == 1}, func(cfg Config) Result { u = newUnattended(cfg); return u.run() })
		f := unattendedFigures{Seeds: 1, Seen: u.seen, Longest: r.Well, Exemptions: exemption.Take()}
		if r.Err != nil {
			f.Failed = []string{fmt.Sprintf("seed %d: %v\n  trace: %s\n  again: %s", seed, r.Err, traceFile(seed), repeatSeed(t, seed))}
		}
		if all.add(&f); r.Err != nil && failFast() {
			break
		}
	}
	return &all
}

// unattended is a cluster without an operator, and the truth about its hardware.
type unattended struct {
	*combined
	racks   int32                   // 0: the brokers have none
	factors map[partition.ID][2]int // the fewest and the most replicas that an operator has asked for
	// These belong to the goroutine of the events.
	dead      map[*server]bool
	failedDir map[*server]int
	hanging   *server // it does so until the morning
	filled    *server // it has a disk that other files have filled

	jobBegins chan struct{} // one slot: the steps or the head of a job were written

	seenMu sync.Mutex
	seen   map[string]int
	jobs   []string // their ids
}

// nightDirBytes has room for all logs.
const nightDirBytes = 4 * units.GB

func newUnattended(cfg Config) *unattended {
	rng := rand.New(rand.NewPCG(cfg.Seed, 31))
	w := &world{cfg: cfg, rng: rng, variety: newVariety(cfg.Seed),
		mix: mix{brokers: 5 + rng.IntN(2), batons: 2, minISR: 1 + rng.IntN(2), latency: oneOf(rng, 300*time.Microsecond, 3*time.Millisecond)}}
	if rng.IntN(3) == 0 { // only these brokers move replicas between their disks
		w.variety.releases = []string{"3.9.1"}
	}
	c := &combined{world: w, created: map[partition.ID][]int32{}, disks: newWaitingLock(), automatic: true,
		logBytes: oneOf[int64](rng, 20, 60, 120) * units.MB}
	c.operator = &jobs{disks: &disks{world: w}, rng: rand.New(rand.NewPCG(cfg.Seed, 32)), rate: oneOf[int64](rng, 2, 5, 20) * units.MB}
	w.settings = fmt.Sprintf("log.comparison.min.wait.ms=%d\nload.interval.ms=20000\nrepair.auto.enable=true\nrepair.auto.delay.ms=%d\n"+
		"repair.auto.full.disks.enable=true\nbroker.stall.replace.enable=%t\n", minWait.Milliseconds(), repairDelay.Milliseconds(),
		rng.IntN(2) == 0)
	u := &unattended{combined: c, racks: oneOf[int32](rng, 0, 0, 2, 3), factors: map[partition.ID][2]int{}, failedDir: map[*server]int{},
		dead: map[*server]bool{}, jobBegins: make(chan struct{}, 1), seen: map[string]int{}}
	n := int32(w.mix.brokers)
	for i := range n {
		c.servers = append(c.servers, &server{machine: &machine{host: brokerHost(int(i + 1)), up: true, mu: newWaitingLock()},
			copyRate: oneOf[int64](rng, 8, 100) * units.MB, flushEvery: 20 * time.Second})
	}
	for i := range int32(partitions) {
		c.created[partition.ID{Topic: topicName, Number: i}] = []int32{i + 1, (i+1)%n + 1, (i+2)%n + 1}
	}
	for _, topic := range []string{jobTopic, pairTopic} {
		first := rng.Int32N(n)
		c.created[partition.ID{Topic: topic}] = []int32{first + 1, (first+1)%n + 1}
	}
	for id, replicas := range c.created {
		u.factors[id] = [2]int{len(replicas), len(replicas)}
	}
	c.watch, c.equip, w.onTxn = newWatch(c), u.equip, u.follow
	return u
}

func (u *unattended) equip(o *simbroker.Options) {
	o.Disk, o.DirBytes = simbroker.NewDisk(directories), nightDirBytes
	o.Disk.Occupy(1, units.GB) // directories with equal figures count as one file system
	if u.racks > 0 {
		o.Rack = string('a' + u.rackOf(o.ID))
	}
}

// rackOf gives each broker its own rack if there are none.
func (u *unattended) rackOf(broker int32) int32 {
	if u.racks == 0 {
		return broker
	}
	return (broker - 1) % u.racks
}

// follow is called for each transaction of ZooKeeper.
func (u *unattended) follow(x *zkserver.Txn) {
	for _, c := range x.Changes {
		var head struct {
			Data struct {
				ID, Replaces string
				AutomaticFor []json.RawMessage
				Inherited    json.RawMessage
			}
		}
		isHead := c.Path == "/baton/job" && json.Unmarshal(c.Data, &head) == nil
		if h := head.Data; isHead && u.isNewJob(h.ID) && len(h.AutomaticFor) > 0 {
			u.note(seenRepair, true)
			u.note(seenSecondTry, h.Inherited != nil && h.Replaces == "repair")
			u.note(seenReplacement, h.Inherited != nil && h.Replaces != "repair")
		} else if !strings.HasPrefix(c.Path, "/baton/jobs/") || len(c.Data) == 0 {
			continue
		}
		select {
		case u.jobBegins <- struct{}{}:
		default:
		}
	}
}

func (u *unattended) isNewJob(id string) bool {
	u.seenMu.Lock()
	defer u.seenMu.Unlock()
	isNew := !slices.Contains(u.jobs, id)
	if isNew {
		u.jobs = append(u.jobs, id)
	}
	if isNew && len(u.jobs) == mostJobs+1 {
		u.violate("automatic repair goes in a circle: it has started the jobs %v", u.jobs)
	}
	return isNew
}

func (u *unattended) note(what string, happens bool) {
	u.seenMu.Lock()
	defer u.seenMu.Unlock()
	if happens {
		u.seen[what] = 1
	}
}

// run must be called in a testing/synctest bubble.
func (u *unattended) run() (r Result) {
	if err := u.open(); err != nil {
		return Result{Err: err}
	}
	ctx, cancel := context.WithCancel(context.Background())
	if r.Err = u.build(ctx); r.Err == nil {
		u.history.AllowUnclean(partition.ID{Topic: jobTopic}, false)
		r.Err = u.night(ctx)
	}
	if r.Err == nil {
		r.Well, r.Err = u.morning(ctx)
	}
	u.trace.add("step: the end: %s", errText(r.Err))
	cancel()
	u.close()
	r.Trace = u.trace.text()
	return r
}
