package main

import (
	"context"
	"math/rand/v2"
	"time"

	"baton/testbed/e2e/kafka"
)

// slowBroker is the broker whose requests from the controller are delayed.
const slowBroker = 2

// addProxy restarts the slow broker behind its proxy. Followers then fetch through that, too, so all other scenarios are played before.
// The probe keeps the broker's own port.
func (s *site) addProxy(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	if err := s.restoreVictim(ctx); err != nil {
		return err
	}
	if err := s.Broker(slowBroker).RestartBehindProxy(ctx, s.env, kafka.Internal); err != nil {
		return err
	}
	s.client.disconnect(slowBroker)
	if err := s.waitMetadata(ctx, "the full ISRs", inSync); err != nil {
		return err
	}
	return s.electPreferred(ctx)
}

// playSlowTurn plays the scenarios with a slow broker under one controller.
func (s *site) playSlowTurn(ctx context.Context, column string, round int) error {
	return playSteps(ctx, []step{
		{"balance", true, s.balance}, // so that the new controller starts no rebalance
		{"change of the controller", true, func(ctx context.Context) error { return s.changeController(ctx, column) }},
		{"takeover", true, s.waitQuiet},
		{slowCrash, s.wants(slowCrash), func(ctx context.Context) error { return s.playSlow(ctx, slowCrash, round, (*trial).crash) }},
		{slowShutdown, s.wants(slowShutdown), func(ctx context.Context) error { return s.playSlow(ctx, slowShutdown, round, (*trial).shutDown) }},
	})
}

// playSlow plays an event beside the slow broker. All controllers get the same delays in a round.
func (s *site) playSlow(ctx context.Context, scenario string, round int, event func(*trial, context.Context) error) error {
	t, err := s.beginBalanced(ctx, scenario)
	if err != nil {
		return err
	}
	proxy, r := s.Broker(slowBroker).Proxy(kafka.Internal), rand.New(rand.NewPCG(uint64(round), 0))
	before := len(proxy.ControlFrames())
	proxy.DelayController(func() time.Duration { return s.delay/5 + time.Duration(r.Float64()*0.8*float64(s.delay)) })
	s.heldBack = s.delay
	defer func() {
		proxy.DelayController(nil)
		s.heldBack = 0
	}()
	if err := event(t, ctx); err != nil {
		return err
	}
	return t.end(ctx, func([]request) { t.record("requests to the slow broker", float64(len(proxy.ControlFrames())-before)) })
}
