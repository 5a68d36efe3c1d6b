package term

import (
	"context"
	"strings"

	"go.uber.org/zap"

	"baton/controller/api"
	"baton/kafka/leaderends"
	"baton/node/internal/logstart"
)

// compareLogStarts finds the replicas that lack their oldest records.
func (t *Term) compareLogStarts(ctx context.Context) { logstart.Run(ctx, t.logStartOptions()) }

// compareAwaitedStarts does so at once for the replicas that elections wait for.
func (t *Term) compareAwaitedStarts(ctx context.Context) {
	logstart.RunAwaited(ctx, t.logStartOptions(), t.StartsAwaited())
}

func (t *Term) logStartOptions() logstart.Options {
	o := samplerOptions(t.with, 1)
	return logstart.Options{View: t.View, Settings: o.Settings, Dial: o.Dial, Found: func(e api.GapsRead) { t.Push(e) },
		Memory: t.logStarts}
}

// lostOldest reports that such a replica has become the leader, or may have.
func (t *Term) lostOldest(n *api.Note) {
	text := strings.TrimPrefix(n.Text, n.Partition.String()+": ")
	if n.Gap.Possible {
		t.with.Losses.Risked(n.Partition, n.Gap.From, n.Gap.Records())
		t.with.Env.Log.Warn("records may be lost", zap.String("text", n.Text))
	} else {
		t.with.Losses.LostOldest(n.Partition, n.Gap.From, n.Gap.Records())
		t.with.announceLoss(leaderends.Loss{Partition: n.Partition, Records: n.Gap.Records()}, text)
	}
	t.logNote(n.Partition, logNoteNow(text))
}
