package outbox

import (
	"testing"

	"baton/cluster"
	"baton/controller/api"
)

func TestProbeDoesNotWaitForMetadataThatIsBeingDecided(t *testing.T) {
	w, writing := newWorld(t), &cluster.Slots{}
	writing.Add(w.slot("t", 0))
	w.o.byBroker[2].metadata.AddAll(writing)
	w.o.Probe(2, w.seq)
	got, _ := w.o.Next(Progress{Writing: writing, Pending: &cluster.Slots{}, LastSeq: w.seq})
	if len(got) != 1 || got[0].Broker != 2 || got[0].Kind != api.UpdateMetadata || len(got[0].Topics) > 0 {
		t.Errorf("the requests are %+v, want an UpdateMetadata without partitions for broker 2", got)
	}
}
