package role

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/waits"
	"baton/node/internal/session"
	"baton/zkstore"
)

// If a broker's controller is fenced while it takes replicas offline, it keeps a half-built batch of requests, and fails whenever it has
// the role again, until the broker restarts (KAFKA-12315). So a planned claim first replaces only /controller. The broker resigns between
// two events, and then the claim raises the epoch. A claim after a failure fences at once, because the broker's elections compare no logs.

const (
	// ResignTime is how long a broker gets to resign. No controller handles new events meanwhile.
	ResignTime = waits.ResignationMS * time.Millisecond
	// failoverTime is how long a claim counts as part of the failure that has given a broker the role.
	failoverTime = 10 * time.Second
	// recordTime limits a write of /baton/interrupted, without which the claim continues.
	recordTime = 2 * time.Second
)

var errAfterFailure = errors.New("a claim after a failure does not wait")

// isPlanned reports whether the next claim lets a broker finish its work.
func (c *Campaign) isPlanned() bool {
	return c.isForced() || !c.outage && time.Since(c.Published.State().movedAt) >= failoverTime
}

// replaceBroker writes a claim that takes the role from a broker. /baton/interrupted names the broker unless it has resigned in time.
func (c *Campaign) replaceBroker(ctx context.Context, s session.Session, claim zkstore.Claim) (epoch.Fence, error) {
	registered := c.Brokers.Registered()
	i := slices.IndexFunc(registered, func(b cluster.Broker) bool { return b.ID == claim.Replace.BrokerID })
	if i < 0 {
		return writeClaim(ctx, s, claim)
	}
	b, its := registered[i], epoch.Fence{Epoch: epoch.Controller(claim.EpochValue), Version: claim.EpochVersion}
	c.recordInterruption(ctx, func(ctx context.Context) error { return s.AddInterruption(ctx, b, its, registered) })
	unproven := errAfterFailure
	if c.isPlanned() {
		claim.AwaitResignation = new(func(ctx context.Context) { unproven = c.AwaitResignation(ctx, b) })
	}
	fence, err := writeClaim(ctx, s, claim)
	switch {
	case unproven == nil:
		c.recordInterruption(ctx, func(ctx context.Context) error { return s.DropInterruption(ctx, its.Epoch) })
	case err == nil:
		c.Env.Log.Warn("fenced a broker that may have been working as controller; restart it before a hand-back (KAFKA-12315)",
			zap.Int32("broker", b.ID), zap.Error(unproven))
	}
	return fence, err
}

func (c *Campaign) recordInterruption(ctx context.Context, write func(context.Context) error) {
	ctx, cancel := context.WithTimeout(ctx, recordTime)
	defer cancel()
	if err := write(ctx); err != nil && !isLost(err) {
		c.Env.Log.Warn("cannot write /baton/interrupted", zap.Error(err))
	}
}
