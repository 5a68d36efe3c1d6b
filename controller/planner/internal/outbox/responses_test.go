package outbox

import (
	"testing"

	"baton/controller/api"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Baton decodes only the partitions with an error from a large response.
func TestAnErrorCountsInAResponseThatNamesNoOtherPartition(t *testing.T) {
	w := newWorld(t)
	w.o.QueueReplicasOf(2)
	w.step(nil)
	r := w.last[2]
	delete(w.last, 2)
	w.step(w.o.Answered(Response{Broker: 2, Conn: r.Conn, Seq: r.Seq, Whole: true,
		Partitions: []api.PartitionCode{{ID: t0, Code: kerr.UnknownServerError.Code}}}))
	w.want(2, "nothing")
	w.after(500)
	w.want(2, "LeaderAndIsr t-0@3")
}
