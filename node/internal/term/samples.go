package term

import (
	"fmt"

	"go.uber.org/zap"

	"baton/cluster/news"
	"baton/cluster/stall"
	"baton/controller/api"
	"baton/controller/journal/entry"
	"baton/epoch"
	"baton/internal/phrase"
	"baton/isr"
	"baton/kafka/leaderends"
	"baton/node/internal/record"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// newSampler returns the sampler of the term.
func (t *Term) newSampler() *leaderends.Sampler {
	options := samplerOptions(t.with, 1)
	options.View, options.Busy, options.Lost = t.View, t.observer.busy, t.lostRecords
	options.LostEarlier = func(l leaderends.Loss) {
		t.with.Losses.Inherited(l.Partition, l.Offset, l.Records, l.After)
		t.noteLoss(l, t.with.announceEarlierLoss(l))
	}
	options.Fenced = func(e api.LeadersFenced) { t.Push(e) }
	options.Stalled = func(all []stall.Broker) { t.Push(api.BrokersStalled{Brokers: all}) }
	options.Doubtful, options.Awaited = t.doubtful, func(e api.FollowersAwaited) { t.Push(e) }
	return leaderends.New(options)
}

// doubtful returns the brokers that leave the ISRs in which they follow, if writes wait for them.
func (t *Term) doubtful() map[int32]epoch.Broker {
	if !t.with.Env.Config().ShrinkDoubtful {
		return nil
	}
	all := t.with.Liveness.Doubtful()
	for _, b := range t.with.Stalls.Findings().Stalled {
		all[b.ID] = b.Epoch
	}
	return all
}

// samplerOptions returns what the samplers of a term and of a standby have in common. The sampler takes
// leader.log.sample.partitions.per.second, divided by share.
func samplerOptions(o *Options, share int) leaderends.Options {
	return leaderends.Options{
		Book: o.Samples, Stalls: o.Stalls, Leaders: o.Leaders,
		Dial: o.Security.Dial(o.Env.Config().InterBrokerListener), Metrics: o.Env.Metrics.Samples(),
		Settings: func() leaderends.Settings {
			c, theirs := o.Env.Config(), o.Brokers.Settings()
			return leaderends.Settings{Interval: c.LeaderLogSampleInterval, PerSecond: c.LeaderLogSamplePartitions / share,
				Listener: c.InterBrokerListener, LongestTransaction: theirs.LongestTransaction, NoACLs: theirs.NoACLs}
		},
	}
}

// LostLeader returns what is known of the log of a partition's offline leader, nil if nothing is. If that has failed before the claim, the
// high watermark is left that this Baton has sampled as a standby.
func (t *Term) LostLeader(id partition.ID) *unclean.Sample {
	if s := t.samples.Lost(id); s != nil {
		return s
	}
	if c := t.samples.Committed(id); c != nil {
		return &unclean.Sample{End: c.End, Most: unclean.Unbounded, Epoch: c.Epoch, Committed: true}
	}
	return nil
}

// Committed returns the last sample of a partition's high watermark, nil if there is none.
func (t *Term) Committed(id partition.ID) *election.HighWatermark { return t.samples.Committed(id) }

// lostRecords reports that the log of an elected leader ended before the high watermark. No other replica had the missing records.
func (t *Term) lostRecords(id partition.ID, leader int32, offset, records int64) {
	if t.with.Losses.Measured(id, offset, records) > 0 {
		t.announceShortLog(id, leader, offset, records)
	}
}

// announceShortLog tells operators of such a loss.
func (t *Term) announceShortLog(id partition.ID, leader int32, offset, records int64) {
	text := fmt.Sprintf("records are lost: replica %d lacked at least %d acknowledged records from offset %d on when it became the leader",
		leader, records, offset)
	l := leaderends.Loss{Partition: id, Leader: leader, Offset: offset, Records: records}
	t.with.announceLoss(l, text)
	t.noteLoss(l, text)
}

// announceEarlierLoss tells operators of a loss by the election of another controller, and returns its description.
func (o *Options) announceEarlierLoss(l leaderends.Loss) string {
	text := fmt.Sprintf("records are lost by an election: leader %d lacks at least %d acknowledged records from offset %d on",
		l.Leader, l.Records, l.Offset)
	o.announceLoss(l, text)
	return text
}

func (o *Options) announceLoss(l leaderends.Loss, text string) {
	text = fmt.Sprintf("%v: %s", l.Partition, text)
	o.Alarms.Raise(record.Alarm{Text: text, Cause: record.Reported, Message: "records lost", Fields: []zap.Field{zap.String("text", text)}})
}

// noteLoss keeps a loss for `explain` and `why`.
func (t *Term) noteLoss(l leaderends.Loss, text string) {
	t.logNote(l.Partition, logNoteNow(text))
	t.with.journalLoss(t.Fence().Epoch, l, text)
}

// journalLoss keeps a loss for `history`. A standby has no controller epoch, and passes 0.
func (o *Options) journalLoss(in epoch.Controller, l leaderends.Loss, text string) {
	o.Journal.Note(int32(in), api.Note{Kind: entry.LeaderLog, Partition: l.Partition, Broker: l.Leader,
		Text: fmt.Sprintf("%v: %s", l.Partition, text), About: &news.About{What: news.Loss, Count: int(l.Records)}})
}

// moved passes a state change to the sampler. If the partition is offline now, the last sample of its leader's log is written to the log
// and the journal, so that it is available after this process has ended.
func (o *observer) moved(f epoch.Fence, note api.Note) {
	if d := note.Decision; d != nil && d.Outage != nil {
		o.Losses.Outage(d.Outage)
	}
	var unreached *election.HighWatermark
	if d := note.Decision; d != nil && d.Loss != nil {
		unreached = o.Losses.Elected(d, o.term.Committed(note.Partition), o.StoppedInOrder(d.To.Leader))
		if l := d.Loss; l.Records > 0 && !l.Unclean {
			o.term.announceShortLog(d.ID, d.To.Leader, l.End, l.Records)
		} else if len(l.Uncompared) > 0 && !l.Unclean {
			o.term.logNote(d.ID, logNoteNow(fmt.Sprintf("records may be lost: replica %d was elected without the log of %s", d.To.Leader,
				phrase.IDs(l.Uncompared))))
		}
	}
	o.term.samples.Moved(note.Partition, note.From, note.To)
	if unreached != nil {
		o.term.samples.Expect(note.Partition, *unreached)
	}
	if note.To.Leader != isr.NoLeader {
		o.Alarms.EndOffline(func(id partition.ID) bool { return id == note.Partition })
	}
	offline := note.From.Leader != isr.NoLeader && note.To.Leader == isr.NoLeader
	if offline || note.To.LeaderEpoch == 0 { // the notes are about an earlier failure, or about a deleted topic of the same name
		o.term.forgetLogNotes(note.Partition)
		o.Losses.WentOffline(note.Partition)
	}
	if !offline {
		return
	}
	s := o.term.samples.Lost(note.Partition)
	if s == nil {
		return
	}
	text := fmt.Sprintf("the log of the former leader %d ended at %d (%v)", note.From.Leader, s.End, s)
	o.term.logNote(note.Partition, logNote{text, note.From.Leader, o.Brokers.LastServed(note.From.Leader)})
	text = note.Partition.String() + ": " + text
	o.Env.Log.Log(o.offline.level(o.Env.Log), "partition is offline", zap.String("text", text))
	o.Journal.Note(int32(f.Epoch), api.Note{Kind: entry.LeaderLog, Partition: note.Partition, Broker: note.From.Leader, Text: text,
		About: &news.About{}})
}
