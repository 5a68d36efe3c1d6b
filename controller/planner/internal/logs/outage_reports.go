package logs

import (
	"fmt"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"
	"baton/partition/loss"
)

// Once a log has lost records, the outage is a possible loss for each partition of which no in-sync replica has kept running. This file
// says when either happens. Package loss puts the two together, in whichever order and under whichever Batons they happen.

// shortLogs is since when the partitions of the short logs have been offline, and the end of the long wait that they have caused.
type shortLogs struct{ since, until api.Millis }

// offlineSince returns when a partition has lost its leader, now if it still has one.
func (lc *LogComparisons) offlineSince(id partition.ID) api.Millis {
	if last, hasLast := lc.env.Leaderless.LastLeader(id); hasLast {
		return last.At
	}
	if since, inherited := lc.env.Leaderless.offlineAtClaim(id); inherited {
		return since
	}
	return lc.env.Now
}

// noteShortLog is called when History has noted a loss. The logs of one measurement share a note.
func (lc *LogComparisons) noteShortLog(id partition.ID) {
	now, next := lc.env.Now, shortLogs{lc.offlineSince(id), lc.env.BrokerHistory.LossSeenUntil()}
	if now < lc.short.until {
		next.since = min(next.since, lc.short.since)
	}
	if next != lc.short {
		lc.short = next
		lc.env.Note(api.Note{Kind: api.NoteShortLog, Partition: id, Broker: -1,
			Outage: &loss.Outage{Short: true, ShortMS: int64(now - next.since), WaitMS: int64(max(0, next.until-now))},
			Text:   fmt.Sprintf("%v: a log has lost records, so each partition of this outage may have lost some", id)})
	}
}

// OutageOf returns the outage that an election ends, nil if an in-sync replica has kept running. AliveMS tells applications from when on to
// send again, so it is the age of a time at which the leader certainly worked, or -1.
func (lc *LogComparisons) OutageOf(d *kernel.Change, p *cluster.Partition) *loss.Outage {
	c, now, history := lc.work.Of(d.ID).comparison, lc.env.Now, &lc.env.BrokerHistory
	restarted := d.Strategy == partition.Unclean || c != nil && c.riskOf(d.To.Leader).Restarted
	if !restarted || d.To.Leader == isr.NoLeader || lc.env.Settings.LogComparisonWait == 0 {
		return nil
	}
	out, alive := &loss.Outage{Elected: d.ID, OfflineMS: int64(now - lc.offlineSince(d.ID))}, lc.env.Leaderless.leaderFailedAt(d.ID)
	switch _, inherited := lc.env.Leaderless.offlineAtClaim(d.ID); {
	case c != nil && c.sampled != nil:
		alive = c.sampledAt
	case d.From.Leader != isr.NoLeader:
		alive = max(history.FailedAt(p, d.From.Leader), history.OldestState())
	case !inherited: // otherwise another controller may have written all states after the failure
		alive = max(alive, history.OldestState())
	}
	if out.AliveMS = int64(now - alive); out.AliveMS >= int64(kernel.LongAgo/2) {
		out.AliveMS = -1
	}
	if out.Short = history.LossSeen(); out.Short { // in case this Baton ends before the note is recorded
		if out.WaitMS = int64(history.LossSeenUntil() - now); now < lc.short.until {
			out.ShortMS = int64(now - lc.short.since)
		}
	}
	return out
}
