package verdict

import (
	"fmt"
	"slices"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/phrase"
	"baton/partition"
)

// This file has the causes of writes that stop although ZooKeeper shows nothing.

const (
	brokerStalled = "broker-stalled"
	brokerDemoted = "broker-demoted"
	writesStopped = "writes-stopped"
)

// isStalled leaves out a broker that has probably ended, because it needs another step.
func (s *scan) isStalled(id int32) bool {
	return s.f.Stalls.Of(id) != nil && s.registered(id) && !s.isDown(id)
}

func (s *scan) stalledBroker(c *Cause, id int32) {
	b, leads := s.f.Stalls.Of(id), s.load[id].Leaders
	c.Title, c.Since = fmt.Sprintf("Broker %d is stalled", id), b.Since.UTC()
	c.Details = append(c.Details, "It keeps its ZooKeeper session, but other brokers wait for it in vain. "+
		"Its disk or its request handlers may hang, or it is cut off from them.")
	if leads > 0 {
		c.Details = append(c.Details, "It leads "+phrase.Many(leads, "partition")+", and no follower gets records from it.")
	}
	if c.Details = append(c.Details, s.stoppedWrites()...); leads > 0 || s.f.Stalls.Stopped > 0 {
		c.Impact, c.summary = ClientErrors, c.Title+", and writes with acks=all have stopped."
	}
	repair := explain.Action{Do: "Repair the disks or the network of " + s.place(id), Then: "that loses no records"}
	if alone := s.onlyInSync(id); alone > 0 {
		repair.Then = "it is the only complete in-sync replica of " + phrase.Many(alone, "partition") +
			", which no other broker can take over"
		c.Steps = []explain.Action{repair, s.restartIfHung(id)}
		return
	}
	kill := explain.Action{Do: "Kill Kafka (kill -9) of " + s.place(id), Loses: b.MayAccept && leads > 0, Stops: &id,
		Then: "start it again when its disks and its network work"}
	if leads > 0 {
		kill.Then = "other in-sync replicas take over, and lack only records with acks=1 that they have not copied. " + upper(kill.Then)
	}
	c.Steps = []explain.Action{kill, repair}
	if c.Impact == ClientErrors && !s.d.Controller.Watching && !b.RemovedByDrain(s.f.Brokers[id].Drained.UnixMilli()) {
		c.Steps = append(c.Steps, explain.Action{Do: "If you cannot reach its host, drain it", Command: phrase.Command("drain %d", id),
			Then: "it leaves the ISRs. Records with acks=1 that it still acknowledges are lost", Loses: true})
	}
}

// onlyInSync counts the partitions whose ISR a broker has shrunk to itself, or whose other in-sync replicas lack their oldest records.
func (s *scan) onlyInSync(id int32) (n int) {
	for _, p := range s.d.AllPartitions() {
		succeeds := func(other int32) bool { return other != id && !partition.Gaps(p.Gaps).Has(other) }
		if p.Leader == id && len(p.Replicas) > 1 && !slices.ContainsFunc(p.ISR, succeeds) {
			n++
		}
	}
	return n
}

func (s *scan) stoppedWrites() []string {
	if s.f.Stalls.Stopped == 0 {
		return nil
	}
	return []string{"In " + phrase.Many(s.f.Stalls.Stopped, "partition") + ", the high watermark stands still below the end of the log."}
}

// unexplainedStop reports writes that have stopped, unless another cause says already that clients get errors.
func (s *scan) unexplainedStop(others []Cause) []Cause {
	found := &s.f.Stalls
	if slices.ContainsFunc(others, func(c Cause) bool { return c.Impact == ClientErrors && !c.planned }) {
		return nil
	}
	c, brokers := Cause{Kind: writesStopped}, found.Involved
	if found.Stopped > 0 {
		for _, id := range found.Examples[:min(len(found.Examples), maxExamples)] {
			c.Examples = append(c.Examples, id.String())
		}
		c.Impact, c.Since, c.Blocked = ClientErrors, found.Since.UTC(), found.Stopped
		c.Title = "Writes with acks=all have stopped in " + subject(found.Stopped, c.Examples)
		c.Details = append(s.stoppedWrites(), "Nothing proves that a single broker is the cause.")
	} else {
		brokers = slices.DeleteFunc(slices.Clone(found.Doubtful), func(id int32) bool { return !s.online[id] || s.load[id].Leaders == 0 })
		if len(brokers) == 0 {
			return nil
		}
		c.Impact, c.Title = Unknown, "Writes may have stopped on "+brokerNames(brokers)
		c.Details = []string{"No log grows there any more, although other leaders have records to copy."}
	}
	c.Brokers = brokers
	c.Steps = step("Check the disks of "+brokerNames(brokers)+", and the connections between brokers",
		"if Kafka hangs there, ask `baton can-stop ID`, and restart it", "")
	// A broker that has ended holds the high watermarks until its session expires, and has a better step. The samples show the stop
	// for some seconds after that, when only the healthy leaders are left in it.
	justLeft := func(a snapshot.Away) bool { return found.Stopped > 0 && s.f.Now.Sub(a.Since) < changePatience }
	ended := slices.IndexFunc(others, func(c Cause) bool { return c.Kind == brokersOffline || c.Kind == rollingRestart })
	if ended >= 0 && (slices.ContainsFunc(brokers, s.isDown) || slices.ContainsFunc(s.d.Away, justLeft)) {
		c.Steps, c.restarts, c.otherHardware = slices.Clone(others[ended].Steps), others[ended].restarts, others[ended].otherHardware
	}
	return []Cause{c}
}

// demotedBrokers reports the brokers that work again as followers after Baton has replaced them.
func (s *scan) demotedBrokers() (out []Cause) {
	for _, b := range s.d.Brokers {
		if b.State().Is(brokerstate.Demoted) && !s.isStalled(b.ID) && !s.isDown(b.ID) {
			out = append(out, Cause{Kind: brokerDemoted, Impact: Unnoticed,
				Title:   fmt.Sprintf("Broker %d gets no leaders, because it was stalled", b.ID),
				Details: []string{"Baton has replaced it. Being in sync does not prove that it can lead again."},
				Steps: step("Find out why "+s.place(b.ID)+" has stalled, and then let it lead again", "a restart of the broker does that, too",
					phrase.Command("undrain %d", b.ID))})
		}
	}
	return out
}
