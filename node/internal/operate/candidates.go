package operate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/epoch"
	"baton/isr"
	"baton/kafka/replicalogs"
	"baton/node/internal/term"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// offlineLogs is an offline partition with the logs of its online replicas.
type offlineLogs struct {
	id    partition.ID
	which unclean.Selection
	err   error // why it cannot have an unclean election; the following fields are empty then
	p     *snapshot.Partition
	// copies is on how many replicas each record was that was acknowledged with acks=all, at least.
	copies int
	live   []unclean.Candidate // the online replicas, in the order of the assignment
	addrs  []string            // the addresses of their brokers
}

// Measure compares the logs of an offline partition's online replicas, for an unclean election.
func (c *Commands) Measure(ctx context.Context, q admin.Question) (admin.Measurement, error) {
	begun := time.Now()
	all, err := c.measureOffline(ctx, []admin.Question{q})
	if err != nil {
		return admin.Measurement{}, err
	}
	c.histories(ctx, all, lastEpochsDiffer) // the operator has to see where the logs diverge
	return c.measurement(all[0], begun), all[0].err
}

// MeasureMany is Measure for many partitions.
func (c *Commands) MeasureMany(ctx context.Context, questions []admin.Question) (out []admin.Measurement, _ error) {
	begun := time.Now()
	all, err := c.measureOffline(ctx, questions)
	c.histories(ctx, all, unclean.NeedsHistories)
	for _, b := range all {
		out = append(out, c.measurement(b, begun))
	}
	return out, err
}

// named returns the partitions of some questions, and their topics.
func named(questions []admin.Question) (ids []partition.ID, topics []string) {
	for _, q := range questions {
		ids, topics = append(ids, partition.ID{Topic: q.Topic, Number: q.Partition}), append(topics, q.Topic)
	}
	return ids, slices.Compact(topics)
}

// measureOffline measures the logs of the online replicas, with one connection to each broker.
func (c *Commands) measureOffline(ctx context.Context, questions []admin.Question) ([]*offlineLogs, error) {
	ids, topics := named(questions)
	all := make([]*offlineLogs, len(ids))
	for i, q := range questions {
		which, err := unclean.ParseSelection(q.Candidate)
		if err != nil {
			return nil, admin.Usage("candidate %w", err)
		}
		all[i] = &offlineLogs{id: ids[i], which: which}
	}
	if _, err := c.active(ctx); err != nil {
		return nil, err
	}
	doc, err := c.View.Snapshot(ctx, topics)
	if err != nil {
		return nil, err
	}
	listener := c.Env.Config().InterBrokerListener
	var wanted []replicalogs.Wanted
	asked := map[int32][]*unclean.Candidate{} // in the order of each broker's logs
	for _, b := range all {
		b.findReplicas(doc, listener)
		for i := range b.live {
			one := &b.live[i]
			at := slices.IndexFunc(wanted, func(w replicalogs.Wanted) bool { return w.Broker == one.ID })
			if at < 0 {
				at, wanted = len(wanted), append(wanted, replicalogs.Wanted{Broker: one.ID, Addr: b.addrs[i]})
			}
			wanted[at].Logs = append(wanted[at].Logs, replicalogs.Partition{ID: b.id, Epoch: b.p.LeaderEpoch})
			asked[one.ID] = append(asked[one.ID], one)
		}
	}
	for i, logs := range term.LogReader(c.Env, c.Security).Measure(ctx, wanted) {
		for j, one := range asked[wanted[i].Broker] {
			one.Log, one.Silent, one.High, one.Follows = logs[j].Log, logs[j].Silent, logs[j].High, logs[j].WasSent
		}
	}
	for _, b := range all {
		b.markInSync()
	}
	return all, nil
}

// markInSync tells the ranking whose logs vouch for their records.
func (b *offlineLogs) markInSync() {
	restored := slices.ContainsFunc(b.live, func(c unclean.Candidate) bool { return c.Log != nil && c.Log.ShowsRestore(b.p.LeaderEpoch) })
	for i := range b.live {
		c := &b.live[i]
		inSync := slices.Contains(b.p.ISR, c.ID)
		if c.InSync = inSync && !restored; !inSync && c.Log != nil {
			c.Trust = election.TrustOutsideISR(*c.Log, b.p.LeaderEpoch, b.p.Recovering)
		}
	}
}

func (b *offlineLogs) findReplicas(doc *snapshot.Document, listener string) {
	var t *snapshot.Topic
	if t, b.p, b.err = offlinePartition(doc, b.id); b.err != nil {
		return
	}
	if t.MinISR.From != snapshot.Unknown {
		b.copies = min(int(t.MinISR.Value), len(b.p.Replicas)-len(b.p.Adding))
	}
	for _, id := range b.p.Replicas {
		if broker := doc.Broker(id); broker != nil && !broker.Leaving && !slices.Contains(b.p.FailedDirs, id) {
			b.live = append(b.live, unclean.Candidate{ID: id, Epoch: epoch.Broker(broker.Epoch)})
			b.addrs = append(b.addrs, addr(broker, listener))
		}
	}
}

// measurement chooses a replica, and estimates the loss with each one.
func (c *Commands) measurement(b *offlineLogs, begun time.Time) admin.Measurement {
	m := admin.Measurement{Topic: b.id.Topic, Partition: b.id.Number, Leader: isr.NoLeader, TookMS: time.Since(begun).Milliseconds()}
	if b.err != nil {
		m.Doubts = []string{b.err.Error()}
		return m
	}
	sample := b.p.Committed
	if active := c.Role.State().Term; active != nil {
		sample = election.Higher(active.Committed(b.id), sample)
	}
	for i := range b.live {
		b.live[i] = b.live[i].WithSample(sample)
	}
	p, choice, leader := b.p, unclean.Choose(b.live, b.which), c.lostLeader(b.id)
	m.LeaderEpoch, m.PartitionEpoch, m.ISR = p.LeaderEpoch, p.PartitionEpoch, p.ISR
	m.Leader, m.Doubts = choice.Leader, append([]string{}, choice.Doubts...)
	for _, id := range p.Replicas {
		r := admin.Measured{Broker: id, InISR: slices.Contains(p.ISR, id)}
		if i := slices.IndexFunc(b.live, func(c unclean.Candidate) bool { return c.ID == id }); i >= 0 {
			c := b.live[i]
			if r.Epoch, r.Silent = int64(c.Epoch), c.Silent; c.Log != nil {
				r.Log = measuredLog(b.live, c, leader, m.Leader)
				// With LostRecords, or while logs are compared, disks are not known to be intact.
				r.Log.KeepsAcksAll = !p.LostRecords && (p.Rescue == nil || !p.Rescue.Comparing) &&
					unclean.KeepsAcksAll(c, b.live, p.ISR, len(p.Replicas), b.copies)
			}
		}
		m.Replicas = append(m.Replicas, r)
	}
	return m
}

// offlinePartition returns a partition for which an unclean election is possible.
func offlinePartition(doc *snapshot.Document, id partition.ID) (*snapshot.Topic, *snapshot.Partition, error) {
	t := doc.Topic(id.Topic)
	if t == nil {
		return nil, nil, fmt.Errorf("there is no topic %s", id.Topic)
	}
	p := t.Partition(id.Number)
	switch {
	case p == nil:
		return nil, nil, fmt.Errorf("topic %s has no partition %d", id.Topic, id.Number)
	case t.Held != "":
		return nil, nil, admin.Refused("no leader is elected for %s: %s", t.Name, t.Held)
	case p.Unreadable != "":
		return nil, nil, admin.Refused("no leader is elected for %s-%d: its state is invalid: %s", t.Name, p.Number, p.Unreadable)
	case p.Leader != isr.NoLeader || p.New:
		return nil, nil, admin.Refused("%s-%d is led by %d: an unclean election is for partitions without a leader",
			t.Name, p.Number, p.Leader)
	}
	return t, p, nil
}

// lostLeader returns the last sample of the log of a partition's offline leader, nil if there is none.
func (c *Commands) lostLeader(id partition.ID) *unclean.Sample {
	if t := c.Role.State().Term; t != nil {
		return t.LostLeader(id)
	}
	return nil
}

// addr returns the address of a broker's listener, "" if the broker does not have it. The measurement then reports an error.
func addr(b *snapshot.Broker, listener string) string {
	for _, e := range b.Endpoints {
		if name, at, ok := strings.Cut(e, "://"); ok && name == listener {
			return at
		}
	}
	return ""
}

// measuredLog describes a candidate's log: its epochs, what is lost with it, and where it diverges from the log of the chosen replica.
func measuredLog(live []unclean.Candidate, c unclean.Candidate, leader *unclean.Sample, chosen int32) *admin.MeasuredLog {
	l := &admin.MeasuredLog{Start: c.Log.Start, End: c.Log.End, EpochMin: c.Log.Last.Min, EpochMax: c.Log.Last.Max, EpochsUnread: c.Unread,
		Follows: c.Follows}
	if loss := unclean.EstimateLoss(c, live, leader); loss.Known {
		l.From, l.LossMin = loss.From, &loss.Min
		if loss.Max != unclean.Unbounded {
			l.LossMax = &loss.Max
		}
	}
	for _, b := range c.History {
		l.Epochs = append(l.Epochs, admin.EpochEntry{Epoch: b.Epoch, From: b.Offset})
	}
	if i := slices.IndexFunc(live, func(o unclean.Candidate) bool { return o.ID == chosen }); i >= 0 && chosen != c.ID {
		if at, known := unclean.DivergesAt(c, live[i]); known {
			l.PartsAt = &at
		}
	}
	return l
}

func lastEpochsDiffer(live []unclean.Candidate) bool {
	first := slices.IndexFunc(live, func(c unclean.Candidate) bool { return c.Log != nil })
	return slices.ContainsFunc(live, func(c unclean.Candidate) bool { return c.Log != nil && c.Log.Last != live[first].Log.Last })
}

// histories reads the leader epochs of the measured logs, for the partitions that need them.
func (c *Commands) histories(ctx context.Context, all []*offlineLogs, needs func([]unclean.Candidate) bool) {
	var asked []replicalogs.Asked
	var of []*unclean.Candidate
	for _, b := range all {
		if !needs(b.live) {
			continue
		}
		for i := range b.live {
			if one := &b.live[i]; one.Log != nil {
				asked, of = append(asked, replicalogs.Asked{Addr: b.addrs[i], ID: b.id, Log: *one.Log}), append(of, one)
			}
		}
	}
	for i, got := range term.LogReader(c.Env, c.Security).Histories(ctx, asked) {
		of[i].History, of[i].Unread = got.History, got.Silent
	}
}
