package operate

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/controller/api"
	"baton/epoch"
	"baton/node/internal/term"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// electWait is how long the election of a chosen replica may take.
const electWait = 20 * time.Second

// Elect makes a replica that an operator has chosen the leader.
func (c *Commands) Elect(ctx context.Context, choice admin.Choice, req admin.Request) (_ admin.Elected, err error) {
	begun := time.Now()
	id := partition.ID{Topic: choice.Topic, Number: choice.Partition}
	kind := "elect leader"
	if choice.Unclean {
		kind = "elect unclean"
	}
	defer recordResult(&err, func() {
		c.Journal.Command(fmt.Sprintf("%s: broker %d for %v", kind, choice.Leader, id), req, begun, err)
	})
	t, err := c.active(ctx)
	if err != nil {
		return admin.Elected{}, err
	}
	results, err := elect(ctx, t, chosen(choice), req)
	if err != nil {
		return admin.Elected{}, err
	}
	switch r := results[0]; r.Err {
	case nil:
		return admin.Elected{Leader: choice.Leader}, nil
	case kerr.ElectionNotNeeded:
		return admin.Elected{Leader: choice.Leader, NotNeeded: true}, nil
	case kerr.InvalidUpdateVersion:
		return admin.Elected{}, admin.Refused("nothing was changed: %s", r.Message)
	default:
		return admin.Elected{}, fmt.Errorf("%s: %s", r.Err.Message, r.Message)
	}
}

// chosen returns the call that elects a given replica.
func chosen(c admin.Choice) api.ElectLeaders {
	call := api.ElectLeaders{Type: api.Preferred, Partitions: []partition.ID{{Topic: c.Topic, Number: c.Partition}},
		Candidate: &api.Candidate{ID: c.Leader, PartitionEpoch: epoch.Partition(c.PartitionEpoch), Live: map[int32]epoch.Broker{}}}
	if c.Unclean {
		call.Type = api.Unclean
	}
	for b, e := range c.Live {
		call.Candidate.Live[b] = epoch.Broker(e)
	}
	call.Candidate.Measured, call.Candidate.Loss = shown(c)
	return call
}

// elect runs an operator's elections. Without an error, there is at least one result.
func elect(ctx context.Context, t *term.Term, call api.ElectLeaders, req admin.Request) ([]api.ElectionResult, error) {
	call.Timeout, call.Who, call.Why = api.Millis(electWait.Milliseconds()), req.Who, req.Why
	ctx, cancel := context.WithTimeout(ctx, electWait+5*time.Second)
	defer cancel()
	answer, err := t.Call(ctx, call)
	if err != nil {
		return nil, admin.Unreachable("the outcome is unknown, see `baton explain`: %w", err)
	}
	reply, ok := answer.(api.ElectLeadersReply)
	switch {
	case !ok || reply.Err == nil && len(reply.Results) == 0:
		return nil, fmt.Errorf("unexpected reply type %T", answer)
	case !t.Open() && len(reply.Results) == 1 && reply.Results[0].Err == kerr.RequestTimedOut:
		return nil, admin.Unreachable("this Baton has just lost the controller role; the outcome is unknown, see `baton explain`")
	case reply.Err != nil:
		return nil, admin.Unreachable("this Baton has just lost the controller role: %s", reply.Err.Message)
	}
	return reply.Results, nil
}

// shown returns for the journal what the operator saw before the choice: the logs of the online replicas, and the loss with the chosen one.
func shown(c admin.Choice) (live []unclean.Candidate, loss unclean.Loss) {
	loss.Max = unclean.Unbounded
	for _, r := range c.Shown {
		one := unclean.Candidate{ID: r.Broker, Epoch: epoch.Broker(r.Epoch), Silent: r.Silent}
		if l := r.Log; l != nil {
			one.Log = &election.Log{Start: l.Start, End: l.End, Last: election.Epochs{Min: l.EpochMin, Max: l.EpochMax}}
			one.Follows = l.Follows
		}
		if r.Broker == c.Leader {
			loss = r.Log.Loss()
		}
		live = append(live, one)
	}
	return live, loss
}
