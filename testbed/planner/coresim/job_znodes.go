package coresim

import (
	"slices"
	"strconv"
	"strings"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/partition"
	"baton/testbed/judge"
)

// jobZnodes is /baton/job with its steps, and the followers' throttles below /config.
type jobZnodes struct {
	job        *job.Job // it is replaced, and never changed
	jobVersion int32
	throttles  map[string]string // a topic's list or a broker's rate, by job.Throttle.ID; empty after its removal
}

func (z *zookeeper) hasOpenJob() bool { return z.job != nil && z.job.State != job.Ended }

func (z *zookeeper) jobNeedsController() bool { return z.job != nil && z.job.NeedsController() }

func (z *zookeeper) putJob(h job.Head, steps []job.Step) {
	z.tick()
	z.job, z.jobVersion = &job.Job{Head: h, Steps: steps}, z.jobVersion+1
	z.s.trace("zk: /baton/job %s", show(h))
	z.s.watchers((*baton).reportJob)
}

// reportJob delivers the job to a Baton that has finished loading. Another one reads it when it has.
func (b *baton) reportJob() {
	if z := b.s.zk; b.s.jobs != nil {
		b.later(func() {
			if b.loading {
				return
			}
			b.followThrottles()
			b.step(api.JobChanged{Job: z.job, Version: z.jobVersion})
		})
	}
}

// followThrottles begins to read all throttles when a job starts, and stops when it has ended.
func (b *baton) followThrottles() {
	z, id := b.s.zk, ""
	if z.jobNeedsController() {
		id = z.job.ID
	}
	if id != b.followsJob {
		b.followsJob = id
		b.step(api.ThrottlesRead{Reset: true, More: id != ""})
		b.later(b.reportThrottles)
	}
}

func (b *baton) reportThrottles() {
	ev := api.ThrottlesRead{Settings: map[string]map[string]string{}}
	for id, value := range b.s.zk.throttles {
		entity, key := settingOf(id)
		switch settings := ev.Settings[entity]; {
		case value == "":
			ev.Settings[entity] = settings
		case settings == nil:
			ev.Settings[entity] = map[string]string{key: value}
		default:
			settings[key] = value
		}
	}
	if b.followsJob != "" {
		b.step(ev)
	}
}

// settingOf returns the configuration and the key that have a throttle.
func settingOf(id string) (entity, key string) {
	switch entity, moves := strings.CutSuffix(id, job.MovesID("")); {
	case moves:
		return entity, job.MoveRateKey
	case strings.HasPrefix(id, "topics/"):
		return id, job.ReplicasKey
	}
	return id, job.RateKey
}

func (z *zookeeper) saveJob(r api.Result, w api.SaveJob) api.Result {
	if w.Version != z.jobVersion {
		r.Outcome = api.Conflict
		return r
	}
	if z.hasOpenJob() && w.Head.State == job.Ended {
		z.s.jobs.checkResult(&w.Head)
	} else if z.jobNeedsController() && !w.Head.NeedsController() {
		z.s.jobs.mark("job-stored-cancellation")
		z.s.jobs.checkIdle("has carried out its cancellations", &w.Head)
	}
	z.putJob(w.Head, z.job.Steps)
	r.Version = z.jobVersion
	return r
}

func (z *zookeeper) setThrottle(r api.Result, w api.SetThrottle) api.Result {
	entity := w.ID()
	switch next := w.Apply(z.throttles[entity]); {
	case next == z.throttles[entity]:
	case w.Topic != "" && z.topics[w.Topic] == nil:
		r.Outcome, r.Reason, r.Gone = api.Failed, "no such topic", true
	case z.throttles[entity] == otherRate:
		z.s.failf(judge.C, "a Baton changes the rate that another tool has set for %s", entity)
	default:
		z.putThrottle(entity, next)
		r.Written = true
	}
	return r
}

func (z *zookeeper) putThrottle(id, value string) {
	z.tick()
	z.throttles[id] = value
	z.s.trace("zk: the throttle of %s is %q", id, value)
	entity, _ := settingOf(id)
	z.s.watchers(func(b *baton) {
		b.later(func() {
			b.step(api.ConfigsChanged{Entities: []string{entity}})
			b.later(b.reportThrottles)
		})
	})
}

// throttleOf returns the rate of a broker if its replica is listed, and otherwise 0.
func (z *zookeeper) throttleOf(broker int32, id partition.ID) int64 {
	name := strconv.Itoa(int(broker))
	if !slices.Contains(strings.Split(z.throttles["topics/"+id.Topic], ","), strconv.Itoa(int(id.Number))+":"+name) {
		return 0
	}
	rate, _ := strconv.ParseInt(z.throttles["brokers/"+name], 10, 64) // 0 if it is not set
	return rate
}
