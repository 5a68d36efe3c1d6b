package node

import (
	"context"
	"slices"

	"baton/admin"
	"baton/measure"
	"baton/recovery"
)

// histories reads the leader epochs of the measured logs, if their last epochs differ. Then the end offsets cannot be compared, and the
// operator has to see where the logs diverge.
func (n *Node) histories(ctx context.Context, b *ballot) {
	live := b.live
	measured := func(c recovery.Candidate) bool { return c.Log != nil }
	first := slices.IndexFunc(live, measured)
	if first < 0 || !slices.ContainsFunc(live, func(c recovery.Candidate) bool { return measured(c) && c.Log.Last != live[first].Log.Last }) {
		return
	}
	var asked []measure.Asked
	var of []*recovery.Candidate
	for i := range live {
		if c := &live[i]; c.Log != nil {
			asked = append(asked, measure.Asked{Addr: b.addrs[i], ID: b.id, Log: *c.Log})
			of = append(of, c)
		}
	}
	for i, got := range (measure.Measurer{Dial: n.dial(n.config().InterBrokerListener), Timeout: measureWait}).Histories(ctx, asked) {
		of[i].History, of[i].Unread = got.History, got.Silent
	}
}

// fillHistory adds a candidate's epochs to its row, and the offset where its log diverges from the chosen one.
func fillHistory(l *admin.MeasuredLog, live []recovery.Candidate, c recovery.Candidate, chosen int32) {
	for _, b := range c.History {
		l.Epochs = append(l.Epochs, admin.EpochEntry{Epoch: b.Epoch, From: b.Offset})
	}
	l.EpochsUnread = c.Unread
	if i := slices.IndexFunc(live, func(o recovery.Candidate) bool { return o.ID == chosen }); i >= 0 && chosen != c.ID {
		if at, known := recovery.DivergesAt(c, live[i]); known {
			l.PartsAt = &at
		}
	}
}
