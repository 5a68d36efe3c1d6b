package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/internal/units"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// An unattended seed is a night with automatic repair. An operator starts a job or none, and leaves. Then brokers and disks fail, receivers
// hang, and Batons end. The other files with this prefix have the events, and what has to hold in the morning.

// What a hundred seeds have to reach.
const (
	seenRepair      = "automatic repair"
	seenReplacement = "an operator's job is replaced"
	seenSecondTry   = "an automatic repair is replaced"
	seenHang        = "a receiver hangs"
	seenFailover    = "failover at the start of a job"
	seenCrashLoop   = "a broker keeps crashing"
	seenFullDisk    = "a disk is full"
)

func TestUnattendedSeeds(t *testing.T) {
	family{runUnattended, tier.Pick(3, 100, 300), 12}.search(t).Expect(t, 100, seenRepair, seenReplacement, seenSecondTry, seenHang,
		seenFailover, seenFullDisk, seenCrashLoop)
}

// unattended is a cluster without an operator, and the truth about its hardware.
type unattended struct {
	*combined
	racks   int32                   // 0: the brokers have none
	factors map[partition.ID][2]int // the fewest and the most replicas that an operator has asked for
	// These belong to the goroutine of the events.
	dead      map[*machine]bool
	looping   map[*machine]func() // ends the crash loop of a dead broker
	failedDir map[*machine]int
	hanging   *machine // it does so until the morning
	filled    *machine // it has a disk that other files have filled

	jobBegins chan struct{} // one slot: the steps or the head of a job were written
	jobIDs    []string      // only ZooKeeper's goroutine uses them
}

// nightDirBytes has room for all logs.
const nightDirBytes = 4 * units.GB

func runUnattended(cfg Config) Result {
	c := withSteadyWriters(cfg, 31, 5)
	rng, n := c.rng, int32(c.mix.brokers)
	if rng.IntN(3) == 0 { // only these brokers move replicas between their disks
		c.variety.releases = []string{"3.9.1"}
	}
	c.logBytes, c.operator.rate = oneOf[int64](rng, 20, 60, 120)*units.MB, oneOf[int64](rng, 2, 5, 20)*units.MB
	c.settings = fmt.Sprintf("load.interval.ms=20000\nrepair.auto.enable=true\nrepair.auto.delay.ms=%d\n"+
		"repair.auto.full.disks.enable=true\nbroker.stall.replace.enable=%t\n", repairDelay.Milliseconds(), rng.IntN(2) == 0)
	u := &unattended{combined: c, racks: oneOf[int32](rng, 0, 0, 2, 3), factors: map[partition.ID][2]int{}, failedDir: map[*machine]int{},
		dead: map[*machine]bool{}, looping: map[*machine]func(){}, jobBegins: make(chan struct{}, 1)}
	for id := int32(1); id <= n; id++ {
		c.copyRate[id] = oneOf[int64](rng, 8, 100) * units.MB
	}
	c.addRing(topicName, partitions)
	for _, topic := range []string{jobTopic, pairTopic} {
		first := rng.Int32N(n)
		c.created[partition.ID{Topic: topic}] = []int32{first + 1, (first+1)%n + 1}
	}
	for id, replicas := range c.created {
		u.factors[id] = [2]int{len(replicas), len(replicas)}
	}
	c.equip, c.onTxn = u.equipBroker, u.follow
	return u.play(func(ctx context.Context) error {
		u.night(ctx)
		return u.morning(ctx)
	})
}

func (u *unattended) equipBroker(o *simbroker.Options) {
	u.combined.equipBroker(o)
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
func (u *unattended) follow(x *simzk.Txn) {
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
			if u.count(seenRepair, 1); h.Inherited != nil && h.Replaces == "repair" {
				u.count(seenSecondTry, 1)
			} else if h.Inherited != nil {
				u.count(seenReplacement, 1)
			}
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
	isNew := !slices.Contains(u.jobIDs, id)
	if isNew {
		u.jobIDs = append(u.jobIDs, id)
	}
	if isNew && len(u.jobIDs) == mostJobs+1 {
		u.violate(judge.B, "automatic repair goes in a circle: it has started the jobs %v", u.jobIDs)
	}
	return isNew
}
