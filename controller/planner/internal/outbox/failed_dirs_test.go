package outbox

//tier:background The package has no goroutines and no clock.

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/isr"
)

func TestAReplicaInAFailedDirectoryIsStopped(t *testing.T) {
	for name, c := range map[string]struct {
		old, onlineAgain bool
		successor        int32
		want             string
	}{
		"replaced":      {old: true, successor: 2, want: "StopReplica t-0@4"},
		"no successor":  {old: true, successor: isr.NoLeader, want: "StopReplica t-0@4"},
		"online again":  {old: true, successor: 2, onlineAgain: true, want: "nothing"},
		"newer brokers": {successor: 2, want: "nothing"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.o.settings.LeadersWriteISR = c.old
			p := w.o.image.Partition(t0)
			w.o.QueueReplicasOf(1)
			w.step(nil)
			w.o.image.SetFailedDir(p, 1, true)
			w.answer(1, kerr.KafkaStorageError.Code)
			w.want(1, "nothing")

			from := p.State
			p.State.LeaderAndISR = isr.LeaderAndISR{Leader: c.successor, LeaderEpoch: 4, ISR: isr.Set{2}}
			w.o.QueueDecision(t0, p, from, nil)
			w.step(nil)
			w.answer(1, kerr.KafkaStorageError.Code)
			w.want(1, "UpdateMetadata t-0@4")
			w.o.image.SetFailedDir(p, 1, !c.onlineAgain)
			w.answer(1)
			w.want(1, c.want)
		})
	}
}
