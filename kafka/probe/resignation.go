package probe

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/refusal"
	"baton/internal/sleep"
)

// These are the pauses before a broker is asked again: if it is still the controller, and after an error.
const (
	stillActivePause = 5 * time.Millisecond
	failedPause      = 500 * time.Millisecond
)

// AwaitResignation returns nil when a broker has answered ListPartitionReassignments with NOT_CONTROLLER. That request waits in the queue
// of the broker's controller, so the answer proves that its last event has ended. A broker that cannot be asked gets the whole time-out,
// unless its host refuses the connection, as after a crash.
func (p Prober) AwaitResignation(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, p.Limit())
	defer cancel()
	var first error
	for {
		err := p.askUntilResigned(ctx, addr)
		if err == nil || refusal.ByHost(ctx, addr, err) {
			return err
		}
		if first = cmp.Or(first, err); !sleep.For(ctx, failedPause) {
			return first
		}
	}
}

func (p Prober) askUntilResigned(ctx context.Context, addr string) error {
	c, err := p.Connect(ctx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.Topics = []kmsg.ListPartitionReassignmentsRequestTopic{} // no list would mean all partitions
	for {
		switch resp, err := Ask[*kmsg.ListPartitionReassignmentsResponse](c, req); {
		case err != nil:
			return err
		case resp.ErrorCode == kerr.NotController.Code:
			return nil
		case resp.ErrorCode != 0:
			return kerr.ErrorForCode(resp.ErrorCode)
		case !sleep.For(ctx, stillActivePause):
			return errors.New("the broker still answers as the controller")
		}
	}
}
