package jobs

import (
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"
)

// conditions describes partitions for the rules of steps (job.Condition). It works without a job, too.
type conditions struct {
	ctx *kernel.Context
	job *storedJob

	strict   map[int32]bool                 // ChannelUp.StrictMinISR of the brokers that have answered
	settings map[string]api.TopicConfigRead // of the topics whose min.insync.replicas a step of this run has needed
}

func newConditions(ctx *kernel.Context, j *storedJob) conditions {
	return conditions{ctx: ctx, job: j, strict: map[int32]bool{}, settings: map[string]api.TopicConfigRead{}}
}

// forgetSettings is called when a run is given up.
func (cn *conditions) forgetSettings() { cn.settings = map[string]api.TopicConfigRead{} }

// ChannelUp keeps how a broker counts min.insync.replicas, which the steps need of a leader. Any entry, also false, is proof for
// knowsRelease.
func (cn *conditions) ChannelUp(e api.ChannelUp) { cn.strict[e.Broker] = e.StrictMinISR }

// DropBroker is called for a broker that is offline and has no replicas, and not for each one that goes offline.
func (cn *conditions) DropBroker(id int32) { delete(cn.strict, id) }

// knowsRelease reports whether a channel to a broker has been up under this claim. Until then, StrictMinISR of its partitions is a guess.
func (cn *conditions) knowsRelease(broker int32) bool {
	_, connected := cn.strict[broker]
	return connected
}

// isLost reports whether an automatic repair counts a replica as offline, even if its broker is registered.
func (cn *conditions) isLost(p *cluster.Partition, broker int32) bool {
	return cn.job.Job != nil && cn.job.State != job.Ended && job.GivesUpOn(&cn.job.Head, broker) &&
		!p.State.ISR.Has(broker) && !slices.Contains(p.Assignment.Adding, broker)
}

// isOffline reports whether the job counts a replica as offline, which includes a failed directory, a suspected broker and isLost. It
// decides which steps are repairs, and their order. It takes a replica out of the ISR for the rules that end a change. hasOfflineReplicas
// has to cover each case, or steps are not ranked again.
func (cn *conditions) isOffline(p *cluster.Partition, broker int32) bool {
	return cn.ctx.Image.ReplicaStatus(p, broker) == partition.Offline || cn.ctx.Image.Suspected(broker) || cn.isLost(p, broker)
}

// hasOfflineReplicas reports whether any replica may count as offline, so that the steps have to be ranked again. It has to cover each case
// of isOffline, by which they are ranked.
func (cn *conditions) hasOfflineReplicas() bool {
	im := cn.ctx.Image
	return cn.job.Automatic() || im.FailedDirs().Len() > 0 || len(im.OfflineHosts()) > 0 ||
		slices.ContainsFunc(im.Brokers(), func(b *cluster.Broker) bool { return im.Suspected(b.ID) })
}

// conditionOf describes the partition of a step. hasSettings is false until min.insync.replicas has been read once, if the order of the
// steps or the removal of a replica depends on it. A copy waits for it only just before its start, so that the steps keep their order. It
// requests that read itself. MinISR is 0 while it is unknown or not needed. blockedByPartition waits for hasSettings, and the rules that
// end a change do not.
func (cn *conditions) conditionOf(s *job.Step, p *cluster.Partition) (c job.Condition, hasSettings bool) {
	c = cn.replicasOf(p)
	c.Racks = cn.job.Racks
	lowers, forbids := len(s.After) < len(s.Before), minISRMayForbid(s, c)
	if !forbids && len(c.Offline) == 0 {
		return c, true
	}
	// For the order and a running copy, the last value is good enough, because a watch delivers changes. Each read has the whole topic
	// decided again.
	settings, hasSettings := cn.settings[s.Topic]
	if kept, ok := cn.ctx.TopicConfigs.KeptSettings(s.Topic); ok {
		settings, cn.settings[s.Topic], hasSettings = kept, kept, true
	} else if !hasSettings || lowers || forbids && len(p.Assignment.Adding) == 0 {
		cn.ctx.TopicConfigs.ReadConfig(s.Topic)
	}
	if hasSettings { // the topic may override the brokers' default
		cn.addMinISR(&c, settings, p)
	}
	return c, hasSettings || !lowers && len(c.Offline) == 0
}

// replicasOf returns the part of a partition's condition that the image has. Offline replicas are not in InSync, even while the ISR has
// them. With isr.NoLeader, a running change is halted, and does not end.
func (cn *conditions) replicasOf(p *cluster.Partition) job.Condition {
	c := job.Condition{Leader: p.State.Leader, InSync: p.State.ISR, Gaps: p.Gaps(), StrictMinISR: cn.strict[p.State.Leader]}
	for _, b := range p.Assignment.Replicas {
		if cn.isOffline(p, b) {
			c.Offline, c.InSync = append(c.Offline, b), c.InSync.Filter(func(other int32) bool { return other != b })
		}
	}
	if !cn.ctx.Image.HasLeader(p) || !c.InSync.Has(c.Leader) {
		c.Leader = isr.NoLeader
	}
	return c
}

// addMinISR puts a topic's min.insync.replicas into a condition. It does not limit a readable setting to the number of replicas, because
// the rules of steps compare the two.
func (cn *conditions) addMinISR(c *job.Condition, settings api.TopicConfigRead, p *cluster.Partition) {
	c.MinISRUnreadable = !cn.ctx.TopicConfigs.KnowsMinISR(settings)
	if c.MinISRUnreadable {
		c.MinISR = cn.ctx.TopicConfigs.MinISR(settings, p)
	} else {
		c.MinISR = cn.ctx.TopicConfigs.ConfiguredMinISR(settings)
	}
}

// CopyStopsWrites reports whether a new replica that no job adds may stop writes with acks=all, by the rule for steps. proven is false
// while the topic's settings or the release of its leader are not known. A topic that gets its missing replicas does not start the copy
// while mayStop is set, and raises an alarm if that is proven.
func (cn *conditions) CopyStopsWrites(topic string, p *cluster.Partition, receiver int32) (mayStop, proven bool) {
	s, c := &job.Step{Before: p.Assignment.Replicas, After: append(slices.Clone(p.Assignment.Replicas), receiver)}, cn.replicasOf(p)
	if !minISRMayForbid(s, c) {
		return false, false
	}
	settings, hasSettings := cn.ctx.TopicConfigs.KeptSettings(topic)
	if !hasSettings {
		cn.ctx.TopicConfigs.ReadConfig(topic)
		return true, false
	}
	cn.addMinISR(&c, settings, p)
	mayStop = s.StopsWrites(c)
	return mayStop, mayStop && !c.MinISRUnreadable && cn.knowsRelease(c.Leader)
}

// minISRMayForbid reports whether some value of min.insync.replicas would be an obstacle to a step. It has to cover each use of MinISR in
// job.Step.Obstacle, because conditionOf and prepare do not wait for the setting otherwise.
func minISRMayForbid(s *job.Step, c job.Condition) bool {
	c.MinISRUnreadable = true
	return len(s.After) < len(s.Before) || !s.AcceptWriteStop && s.StopsWrites(c)
}
