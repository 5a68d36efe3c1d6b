package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"baton/analysis/balance"
	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// Baton cannot know whether a broker or a disk will return. So the steps of such a cause lead through both cases: first those that bring
// hardware back, then those that replace replicas or give partitions a leader. An operator takes the first that is possible. rules.go
// moves those that lose records to the end.

var (
	repairCommand   = phrase.Command("repair")
	lessEvenCommand = repairCommand + " --accept-racks"
)

// addLaterSteps adds the steps for the case that the hardware of a cause does not return.
func (s *scan) addLaterSteps(c *Cause, o origin, dm *damage) {
	if id, ok := s.awaitedBroker(o, dm); ok && o.kind != brokerForgotten {
		c.Steps = append(c.Steps, s.forgetStep(id, len(dm.awaited) > 0))
	}
	if dm.electable > 0 {
		c.Steps = append(c.Steps, s.uncleanElection(c, dm.electable))
	}
	switch o.kind {
	case brokersOffline:
		if away := slices.DeleteFunc(slices.Clone(s.down), func(id int32) bool { return !s.mayForget(id) }); len(away) > 0 {
			c.addSteps(s.replaceSteps("If "+someBrokers(away)+" will not return, ", away...))
		}
	case brokerForgotten:
		c.addSteps(s.replaceSteps("", o.broker))
	case logDirectory:
		replace := s.replaceSteps(diskIsLost, o.broker)
		if s.repairing || s.placed[o.broker] && s.wayToReplace(o.broker) == balance.Directly { // a job needs no restart, and has a throttle
			c.addSteps(replace)
		}
		c.addSteps(s.restartWithoutDisk(o.broker))
		if c.addSteps(replace); s.outageOf(o).HasLost() {
			c.Steps = append(c.Steps, explain.Action{Loses: true, Stops: &o.broker,
				Do:   fmt.Sprintf("Add an empty disk to broker %d in place of the lost one, and restart Kafka there", o.broker),
				Then: "then the offline partitions can start again without their records, and their topics keep the other partitions"})
			c.Steps = append(c.Steps, asSteps(diskIsLost, s.outageOf(o).StartEmpty())...)
		}
	}
	s.addOtherLogs(c, o)
	if slices.ContainsFunc(c.Steps, func(a explain.Action) bool { return a.Loses }) && c.Effects.Offline > 0 {
		c.keepToLeaders()
	}
	switch {
	case len(c.Steps) > 0:
	case len(c.Examples) == 0:
		c.Steps = step("See the steps of the other causes", "they concern the same partitions", "")
	default:
		c.Steps = step("See what the partition waits for", "", phrase.Explain(c.Examples[0]))
	}
	s.addOtherHardware(c, o)
	if first, ok := s.notNeeded(c); ok {
		later := slices.DeleteFunc(c.Steps, func(a explain.Action) bool { return a.Command == first.Command })
		c.Steps, c.restarts = slices.Insert(later, 0, first), false
	}
	s.addOldIDs(c, o)
}

// addSteps adds the steps that the cause does not have yet.
func (c *Cause) addSteps(steps []explain.Action) {
	for _, a := range steps {
		same := func(other explain.Action) bool {
			return other.Do == a.Do || a.Command != "" && other.Command == a.Command
		}
		if !slices.ContainsFunc(c.Steps, same) {
			c.Steps = append(c.Steps, a)
		}
	}
}

// keepToLeaders keeps the steps that only wait for a job or for new hardware from coming before those that give partitions a leader.
func (c *Cause) keepToLeaders() {
	c.Steps = slices.DeleteFunc(c.Steps, func(a explain.Action) bool {
		return a.Command == awaitEnd.Command || a.Do == awaitFreedSpace.Do || strings.HasPrefix(a.Do, "Add a broker")
	})
	for i := range c.Steps {
		if strings.HasPrefix(c.Steps[i].Command, repairCommand) {
			c.Steps[i].Then = "that gives no offline partition a leader. " + upper(c.Steps[i].Then)
		}
	}
}

// addOtherHardware names the other brokers and disks that may return.
func (s *scan) addOtherHardware(c *Cause, o origin) {
	const why = "that may make the next steps unnecessary"
	switch {
	case o.kind != brokersOffline && len(s.down) > 0:
		c.otherHardware = step(s.startSome(s.down), why, "")
	case len(s.down) > 1 && c.restarts:
		others := slices.DeleteFunc(slices.Clone(s.down), func(id int32) bool { return id == c.Start[0].Broker })
		c.Steps = slices.Insert(c.Steps, 1, explain.Action{Do: s.startSome(others) + ", too"})
	}
	ids := slices.DeleteFunc(s.withFailedDir(), func(id int32) bool { return o.kind == logDirectory && id == o.broker })
	for _, id := range ids[:min(len(ids), maxNames)] {
		c.otherHardware = append(c.otherHardware, s.repairDisk(id, why))
	}
}

// startSome says to start some brokers.
func (s *scan) startSome(ids []int32) string {
	if slices.ContainsFunc(ids, func(id int32) bool { return s.f.fullPaths(id) != "" }) {
		return "Make room on the full disks, and start " + someBrokers(ids)
	}
	return "Start " + someBrokers(ids)
}

// withFailedDir returns the online brokers with a failed log directory.
func (s *scan) withFailedDir() []int32 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.load)), func(id int32) bool {
		return s.isDown(id) || !s.failedDir[id] && !s.f.Brokers[id].FailedDir && len(s.f.failedPaths(id)) == 0
	})
}

// someBrokers is brokerNames for any number of them.
func someBrokers(ids []int32) string {
	if len(ids) > maxGains {
		return fmt.Sprintf("brokers %s and %d more", phrase.IDs(ids[:maxGains]), len(ids)-maxGains)
	}
	return brokerNames(ids)
}

// replaceSteps returns the steps that replace the lost replicas of some brokers. condition begins their sentences, and may be empty.
func (s *scan) replaceSteps(condition string, ids ...int32) []explain.Action {
	lost := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !s.replaceable[id] })
	j := s.f.openJob()
	if j != nil && noBatonLeads(j) && len(lost) > 0 {
		return withoutBaton("then `baton repair` can replace the replicas")[:1]
	}
	way := balance.NoWay
	for _, id := range lost {
		if s.load[id].Drained && s.mayStart(id) {
			a := s.forgetStep(id, false)
			a.Then = "`baton repair` leaves out a drained broker until it is forgotten. " + upper(a.Then)
			return []explain.Action{a}
		}
		way = max(way, s.wayToReplace(id))
	}
	switch somePlaced := slices.ContainsFunc(lost, func(id int32) bool { return s.placed[id] }); {
	case way == balance.Directly && s.f.Remedy == nil && !somePlaced:
		return s.missingBroker(lost) // the command would propose nothing
	case way == balance.Directly && somePlaced && s.missingBroker(lost) != nil:
		return append(s.f.repairStep(condition+"replace the lost replicas that other brokers can take", repairCommand), s.missingBroker(lost)...)
	case way == balance.Directly:
		return s.f.repairStep(condition+"replace the lost replicas on other brokers", repairCommand)
	case s.repairing && len(lost) > 0:
		return []explain.Action{awaitEnd}
	case j != nil && waitsForHardware(j) && !s.repairing:
		return step(upper(condition+"cancel the job, because it does not advance"), cancelJob.Then, cancelJob.Command)
	case len(lost) == 0, s.stepLacksLeader: // the job does not end before the steps for that partition are done
		return nil
	case j != nil:
		return s.f.jobStep(j)
	case way == balance.WithWithheld:
		return s.f.releaseStep(condition)
	case s.f.Remedy.Reassigned != "":
		return step(upper(condition+"cancel the reassignment of "+s.f.Remedy.Reassigned+" with `kafka-reassign-partitions --cancel`"),
			"it waits for an offline replica. Then `baton repair` can replace that replica", phrase.Explain(s.f.Remedy.Reassigned))
	}
	steps := step("Add a broker or a disk for the lost replicas", shorten(s.f.Remedy.Missing, maxText), repairCommand+" --dry-run")
	switch r := s.f.Remedy; {
	case r.Refusal != "":
		steps = step("See why the lost replicas cannot be replaced now", shorten(r.Refusal, maxText), "")
	case r.Missing == "":
		steps = nil
	}
	if way == balance.WithLessEvenRacks {
		if s.f.awaitsDeletedFiles() && slices.ContainsFunc(lost, s.hasNeighbour) { // the replicas may soon fit into their own rack
			steps = slices.Insert(steps, 0, awaitFreedSpace)
		}
		steps = append(steps, s.f.repairStep(condition+"replace the lost replicas in the racks that have room", lessEvenCommand)...)
	}
	return steps
}

// hasNeighbour reports whether another broker is online in the rack of a broker.
func (s *scan) hasNeighbour(id int32) bool {
	return slices.ContainsFunc(s.loads(), func(l Load) bool { return l.ID != id && l.Rack == s.load[id].Rack && !s.isDown(l.ID) })
}

// missingBroker returns the step for the lost replicas of some brokers that no online broker can take, if there are any.
func (s *scan) missingBroker(ids []int32) []explain.Action {
	n := 0
	for _, id := range ids {
		n += s.unplaced[id]
	}
	if n == 0 {
		return nil
	}
	return step("Add a broker, because no other one can take "+phrase.Many(n, "lost replica"), "then run `baton repair`", "")
}

// hasReceiver reports whether a broker without a replica of a partition may get one.
func (s *scan) hasReceiver(p *snapshot.Partition) bool {
	return slices.ContainsFunc(s.receivers, func(id int32) bool { return !slices.Contains(p.Replicas, id) || p.Step.Adds(id) })
}

// wayToReplace returns how `repair` can replace more lost replicas of a broker. If that is unknown, the command itself will say it.
func (s *scan) wayToReplace(id int32) balance.Way {
	switch {
	case s.f.Remedy != nil:
		return s.f.Remedy.Lost.Of(id)
	case s.f.openJob() != nil && !s.notInJob[id], s.replaces(id) && advances(s.d.Job):
		return balance.NoWay
	}
	return balance.Directly
}

func (f *Facts) repairStep(do, command string) []explain.Action {
	then := "this command proposes a job, and asks"
	switch {
	case f.Searching:
		return step("See whether the lost replicas can be replaced", "Baton has not finished its own proposal yet", command+" --dry-run")
	case !f.Cluster.UnderBaton():
		then = "this command only prints its proposal while no Baton is active. With -o kafka, that is a file for kafka-reassign-partitions"
	case f.openJob() != nil:
		then = "this command proposes a job that replaces the current one, and asks"
	}
	if command == lessEvenCommand {
		then = "then the failure of a rack affects more replicas of a partition. " + upper(then)
	}
	if f.Remedy != nil && f.Remedy.RateInMB > 0 {
		command += fmt.Sprintf(" --rate %dMB/s", f.Remedy.RateInMB)
	}
	return step(upper(do), then, command)
}

// releaseStep lets a drained or emptied broker get replicas again.
func (f *Facts) releaseStep(condition string) []explain.Action {
	id, why := f.Remedy.Withheld, "then `baton repair` can use its disks"
	if f.Cluster.BrokerState(id).Is(brokerstate.Drained) {
		return step(upper(fmt.Sprint(condition, "end the drain of broker ", id)), why, phrase.Command("undrain %d", id))
	}
	return step(upper(fmt.Sprintf("%skeep broker %d, which the last job has emptied", condition, id)), why, cancelJob.Command)
}

var awaitEnd = explain.Action{Do: "Wait until the job has ended", Command: phrase.Command("job --watch")}

// jobStep is the step while a job has not ended, and `repair` would add nothing to it.
func (f *Facts) jobStep(j *job.Progress) []explain.Action {
	if j.State == job.Paused {
		return step("Resume the job", "", phrase.Command("job resume"))
	}
	if c, waits := f.waitingJob(j); waits {
		return c.Steps
	}
	return []explain.Action{awaitEnd}
}

// waitsForHardware reports whether a job does nothing more before a broker or a disk returns.
func waitsForHardware(j *job.Progress) bool {
	return j.State == job.Running && slices.ContainsFunc(j.Waits, func(w job.Wait) bool {
		return w.Kind == job.WaitBroker || w.Kind == job.WaitMinISR || w.Kind == job.WaitReceiver
	})
}

// goesOn reports whether a step that repairs, and whose receivers work, needs no operator. Offline brokers do not hold it up.
func goesOn(j *job.Progress, p *snapshot.Partition) bool {
	s := p.Step
	// The rest of a step that has ended early may only remove a replica. That waits like any step that restores nothing.
	if !s.Runs() && waitsForHardware(j) && isr.Set(s.After).SubsetOf(p.Replicas) {
		return false
	}
	// A step whose copies are complete may be the one that waits, for a second lost replica that no broker can take.
	copies := slices.ContainsFunc(s.After, func(id int32) bool { return s.Adds(id) && !slices.Contains(p.ISR, id) })
	return j.State == job.Running && !slices.ContainsFunc(j.Waits, func(w job.Wait) bool {
		ofOthers := w.Kind == job.WaitBroker || w.Kind == job.WaitReceiver ||
			s.Runs() && (w.Kind == job.WaitSpace || w.Kind == job.WaitPartition && copies)
		return w.NeedsOperator && !ofOthers
	})
}

// noteLostReplicas notes the brokers with a replica that is offline.
func (s *scan) noteLostReplicas(p *snapshot.Partition, h partition.Health) {
	s.stepLacksLeader = s.stepLacksLeader || h.Offline && p.Step.Open()
	for _, id := range p.Replicas {
		failed := slices.Contains(p.FailedDirs, id)
		if failed {
			s.failedDir[id] = true
		}
		if !h.Offline && (failed || s.mayForget(id)) {
			inJob := balance.JobReplaces(s.d, p, id)
			s.replaceable[id], s.notInJob[id] = true, s.notInJob[id] || !inJob
			if s.hasReceiver(p) {
				s.placed[id] = true
			} else {
				s.unplaced[id]++
			}
			s.repairing = s.repairing || inJob && goesOn(s.d.Job, p)
		}
	}
}
