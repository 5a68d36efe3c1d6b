package term

import (
	"context"
	"strings"

	"baton/node/internal/logstart"
	"baton/planner"
	"baton/sample"
)

// compareLogStarts finds the replicas that lack their oldest records.
func (t *Term) compareLogStarts(ctx context.Context) {
	o := samplerOptions(t.with, 1)
	logstart.Run(ctx, logstart.Options{View: t.View, Settings: o.Settings, Dial: o.Dial, Found: func(e planner.GapsRead) { t.Push(e) }})
}

// lostOldest reports that such a replica has become the leader.
func (t *Term) lostOldest(n *planner.Note) {
	text := strings.TrimPrefix(n.Text, n.Partition.String()+": ")
	t.with.Losses.Measured(n.Partition, n.Gap.Records(), false)
	t.with.announceLoss(sample.Loss{Partition: n.Partition, Records: n.Gap.Records()}, text)
	t.logNote(n.Partition, logNoteNow(text))
}
