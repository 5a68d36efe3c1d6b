package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/admin/facts"
	"baton/controller/api"
	"baton/internal/parallel"
	"baton/internal/phrase"
	"baton/node/internal/session"
	"baton/partition"
)

// electionsAtOnce leaves room in the controller's queue for the calls of brokers.
const electionsAtOnce = 200

// ElectMany is Elect for many partitions.
func (c *Commands) ElectMany(ctx context.Context, choices []admin.Choice, req admin.Request) (out []admin.Outcome, err error) {
	begun := time.Now()
	defer recordResult(&err, func() { c.recordElections("elect chosen replicas", len(choices), out, req, begun, err) })
	t, err := c.active(ctx)
	if err != nil {
		return nil, err
	}
	out = make([]admin.Outcome, len(choices))
	parallel.For(len(choices), electionsAtOnce, func(i int) {
		if results, err := elect(ctx, t, chosen(choices[i]), req); err != nil {
			out[i] = admin.Outcome{Error: kerr.UnknownServerError.Message, Message: err.Error()}
		} else {
			out[i] = outcome(results[0])
		}
	})
	return out, nil
}

func outcome(r api.ElectionResult) admin.Outcome {
	if r.Err == nil {
		return admin.Outcome{}
	}
	return admin.Outcome{Error: r.Err.Message, Message: r.Message}
}

func (c *Commands) recordElections(what string, partitions int, out []admin.Outcome, req admin.Request, begun time.Time, err error) {
	failed := 0
	for _, o := range out {
		if o.Error != "" && o.Error != kerr.ElectionNotNeeded.Message {
			failed++
		}
	}
	if failed > 0 {
		err = errors.New(phrase.Count(failed, "election") + " failed")
	}
	c.Journal.Command(what+" for "+phrase.Count(partitions, "partition"), req, begun, err)
}

// ElectPreferred elects the preferred replicas, through ZooKeeper if this Baton is not the active controller.
func (c *Commands) ElectPreferred(ctx context.Context, partitions []admin.Question, req admin.Request) (out []admin.Outcome, err error) {
	begun := time.Now()
	defer recordResult(&err, func() { c.recordElections("elect preferred", len(partitions), out, req, begun, err) })
	ids, topics := named(partitions)
	var results []api.ElectionResult
	if c.Role.State().Current() == nil {
		results, err = c.requestPreferred(ctx, ids, topics)
	} else if t, inactive := c.active(ctx); inactive != nil {
		err = inactive
	} else {
		results, err = elect(ctx, t, api.ElectLeaders{Type: api.Preferred, Partitions: ids}, req)
	}
	if err != nil {
		return nil, err
	}
	byID := map[partition.ID]admin.Outcome{}
	for _, r := range results {
		byID[r.ID] = outcome(r)
	}
	for _, id := range ids {
		out = append(out, byID[id])
	}
	return out, nil
}

// requestPreferred asks another controller through ZooKeeper, which needs no login at the brokers and no permission there.
func (c *Commands) requestPreferred(ctx context.Context, ids []partition.ID, topics []string) (out []api.ElectionResult, _ error) {
	s, v, err := c.ready(ctx)
	if err != nil {
		return nil, err
	}
	if why := session.WhyUnsafe(v); v.Controller == nil || why != "" {
		err := admin.Refused("no controller takes requests through ZooKeeper: %s", cmp.Or(why, session.Holder(v)))
		if why == "" { // the role is moving
			err = admin.NotBegun(err)
		}
		return nil, err
	}
	before, err := c.View.Copy(ctx, facts.Selection{Only: topics, Wait: facts.Wait, AnyRole: true})
	if err != nil {
		return nil, err
	}
	var due []partition.ID
	for _, id := range ids {
		switch t := before.Topic(id.Topic); {
		case t == nil || t.Partition(id.Number) == nil || len(t.Partition(id.Number).Replicas) == 0:
			out = append(out, api.ElectionResult{ID: id, Err: kerr.UnknownTopicOrPartition})
		case t.Partition(id.Number).Leader == t.Partition(id.Number).Replicas[0]:
			out = append(out, api.ElectionResult{ID: id, Err: kerr.ElectionNotNeeded})
		default:
			due = append(due, id)
		}
	}
	if len(due) == 0 {
		return out, nil
	}
	ctx, cancel := context.WithTimeout(ctx, electWait)
	defer cancel()
	states, err := s.ElectPreferred(ctx, due)
	if err != nil {
		return nil, admin.Unreachable("the outcome is unknown, see `baton partitions`: %w", err)
	}
	for _, now := range states {
		r := api.ElectionResult{ID: now.ID}
		if preferred := before.Topic(r.ID.Topic).Partition(r.ID.Number).Replicas[0]; !now.Exists || now.State.Leader != preferred {
			r.Err = kerr.PreferredLeaderNotAvailable
			r.Message = fmt.Sprintf("%s has not elected broker %d; ISR %v", session.Holder(v), preferred, []int32(now.State.ISR))
		}
		out = append(out, r)
	}
	return out, nil
}
