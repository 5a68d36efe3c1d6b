package server

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shuffledBrokers returns the live brokers of a listener in random order. The seed is the current time, so
// simulations with fake time can be repeated.
func (s *Server) shuffledBrokers(listener string) []Endpoint {
	all := slices.Clone(s.brokers.Endpoints(listener))
	rng := rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), 0))
	rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// queryAnyBroker sends a read-only request to live brokers, one after the other, until one answers or ctx ends.
// question creates the request for a broker.
func (r *request) queryAnyBroker(ctx context.Context, question func(broker int32) kmsg.Request) (kmsg.Response, error) {
	// Baton may have no login or no permissions on the client's listener.
	own := cmp.Or(r.cfg.ControllerListener, r.listener)
	if own != r.listener && !r.relayed && r.question == nil {
		if resp, err := r.queryOn(ctx, r.listener, question); err == nil || ctx.Err() != nil {
			return resp, err
		}
	}
	return r.queryOn(ctx, own, question)
}

func (r *request) queryOn(ctx context.Context, listener string, question func(broker int32) kmsg.Request) (resp kmsg.Response, err error) {
	err = fmt.Errorf("no live broker with listener %s", listener)
	for n, e := range r.shuffledBrokers(listener) {
		if e.ID == r.cfg.ID || n > maxAttempts {
			continue
		}
		if ctx.Err() != nil {
			return nil, err
		}
		if resp, err = r.queryBroker(ctx, listener, e, question(e.ID)); err == nil {
			return resp, nil
		}
		err = fmt.Errorf("broker %d: %w", e.ID, err)
	}
	return nil, err
}

func (r *request) queryBroker(ctx context.Context, listener string, e Endpoint, req kmsg.Request) (kmsg.Response, error) {
	nc, err := r.cfg.Dial(ctx, listener, e.Addr)
	if err != nil {
		return nil, err
	}
	return wire.AskOnce(ctx, nc, req)
}
