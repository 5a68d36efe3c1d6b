package logs

import (
	"math"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
)

// This file asks election.Decide about events that have not happened, so that no command has to restate its rules. It changes nothing.

// mostRecords is a log that is ahead of every other one.
var mostRecords = election.Log{End: math.MaxInt64, Last: election.Epochs{Min: math.MaxInt32, Max: math.MaxInt32}}

// Forecast returns what would become of an offline partition. in and copies are as for ElectByLogs.
func (lc *LogComparisons) Forecast(id partition.ID, p *cluster.Partition, in partition.Input, copies isr.Set) api.Forecast {
	out, stored := api.Forecast{Number: id.Number, Returns: map[int32]api.Prospect{}}, lc.work.Of(id).comparison
	found, compared := lc.Findings(id)
	lc.facts = lc.gather(id, p, in, stored, copies)
	for _, r := range lc.facts.Replicas {
		begins := r.InSync && lc.ComparesLogs(p, isr.LeaderAndISR{Leader: r.ID}, partition.OfflineElection)
		if (compared || begins) && (!r.Status.IsOnline() || r.InSync && p.State.LostRecords) {
			out.Returns[r.ID] = lc.prospect(afterReturn(lc.facts.Partition, r))
		}
	}
	if compared {
		out.Awaited = slices.Compact(slices.Sorted(slices.Values(slices.Concat(found.WaitsFor, found.MayHaveMissing))))
		in.AllowUnclean = true
		lc.facts = lc.gather(id, p, in, stored, copies)
		out.Unclean = new(lc.prospect(lc.facts.Partition))
	}
	return out
}

// afterReturn returns the facts when a replica has been measured with the most records. The logs that are being measured have fewer then,
// and play no part. Unread settings count as those that allow no unclean election.
func afterReturn(facts election.Partition, r election.Replica) election.Partition {
	r.Log, r.History = mostRecords, nil
	facts.SettingsUnread, facts.Replicas = false, slices.Clone(facts.Replicas)
	*facts.Replica(r.ID) = election.Replica{ReplicaLog: r.ReplicaLog, Status: election.Measured, Damaged: facts.Damaged.Has(r.ID)}
	facts.Replicas = slices.DeleteFunc(facts.Replicas, func(o election.Replica) bool { return o.Status == election.BeingMeasured })
	return facts
}

func (lc *LogComparisons) prospect(facts election.Partition) api.Prospect {
	d := lc.decider.Decide(&facts)
	if d.Action != election.Elect {
		return api.Prospect{Leader: isr.NoLeader, Awaited: d.Awaited}
	}
	return api.Prospect{Leader: d.Elected, ISR: d.NextISR}
}

// Resume tells a machine that measures no logs which partitions of a topic wait for a comparison, and what its forecasts say.
func (lc *LogComparisons) Resume(topic string, rescues []api.RescueMemory, forecasts []api.Forecast) {
	t := lc.env.Image.Topic(topic)
	for _, r := range rescues {
		if p := t.Partition(r.Number); p != nil && r.Comparing {
			lc.resumed[p.Slot()] = api.Prospect{Leader: isr.NoLeader}
		}
	}
	for _, f := range forecasts {
		if p := t.Partition(f.Number); p != nil && f.Unclean != nil {
			lc.resumed[p.Slot()] = *f.Unclean
		}
	}
}

// electAsForecast is the election on a copy of the cluster, which cannot measure logs. Only a request ends the wait, and that always risks
// records.
func (lc *LogComparisons) electAsForecast(p *cluster.Partition, in partition.Input) kernel.NextState {
	f, waiting := lc.resumed[p.Slot()]
	if !waiting || !in.AllowUnclean || !lc.isOnline(p, f.Leader) {
		return kernel.NextState{}
	}
	out := ledBy(in, f.Leader, partition.Unclean)
	out.Next.ISR = f.ISR
	return out
}
