package stall

import (
	"testing"
	"time"

	"baton/epoch"
	"baton/isr"
)

type onePartition struct{ replicas, inSync isr.Set }

func (onePartition) Registration(int32) epoch.Broker    { return 1 }
func (p onePartition) ISR(Key) isr.Set                  { return p.inSync }
func (p onePartition) Assigns(_ Key, broker int32) bool { return p.replicas.Has(broker) }

// Broker 2 answers again, but its log stays behind. That keeps it stalled only while it is a replica.
func TestLogOfARemovedReplicaProvesNoStall(t *testing.T) {
	w, k, now, end := NewWatch(), Key{Leader: 1}, time.Now(), int64(1)
	w.SetLimit(MinLimit)
	w.broker(1).noteGrowth(k, now)
	read := func(p onePartition) {
		for range 10 {
			now, end = now.Add(time.Second), end+1
			w.Choose(p, now)
			w.Answered(1, now)
			w.Answered(2, now)
			w.End(k, 1, end, now)
			w.End(k, 2, 0, now)
		}
	}
	read(onePartition{isr.Set{1, 2}, isr.Set{1, 2}})
	w.broker(2).stalled = now
	if read(onePartition{isr.Set{1, 2}, isr.Set{1}}); len(w.Judge(now).Stalled) != 1 {
		t.Fatal("the stall has ended, although the leader waits")
	}
	if read(onePartition{isr.Set{1}, isr.Set{1}}); len(w.Judge(now).Stalled) != 0 {
		t.Error("the stall outlasts the replica")
	}
}
