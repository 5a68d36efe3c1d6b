package server

// This file asks brokers to confirm a claim, see confirmation.go. All connections with the same claim share one inquiry and its outcome.

import (
	"context"
	"crypto/sha256"
	"slices"
	"sync"
	"time"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/parallel"
	"baton/internal/waits"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// inquiryTimeout is enough for a broker, its substitute, and the test whether only the listener is unreachable.
	inquiryTimeout = waits.ConfirmationMS * time.Millisecond
	witnessTimeout = inquiryTimeout / 3
	// witnessesAtOnce limits the connections of askAll.
	witnessesAtOnce = 16
	// maxConfirmations limits how many outcomes are kept.
	maxConfirmations = 10_000
)

// claim says that a password is valid on a listener, that a login is that of a super user, or that it may use resources without ACLs.
type claim struct {
	listener  string
	password  [sha256.Size]byte
	superUser string
	everyone  string
}

// inquiry has what is needed to test a claim.
type inquiry struct {
	claim
	listed bool // Baton's files have the claim
	// test asks the broker at an address. It may outlive the client's connection.
	test func(ctx context.Context, addr string) (holds bool, _ error)
}

// confirmations is safe for concurrent use.
type confirmations struct {
	mu      sync.Mutex
	all     map[claim]*confirmation
	reached sync.Map // the listeners on which a broker has answered
}

// of returns what is known about a claim. The caller holds mu.
func (ks *confirmations) of(c claim) *confirmation {
	if k := ks.all[c]; k != nil {
		return k
	}
	for other := range ks.all {
		if len(ks.all) < maxConfirmations {
			break
		}
		delete(ks.all, other)
	}
	ks.all[c] = &confirmation{}
	return ks.all[c]
}

// confirm returns the outcome of a claim for one request or login. ofBroker says that this may be a broker's.
func (s *Server) confirm(ctx context.Context, f BrokerFacts, q inquiry, ofBroker bool) outcome {
	ks := &s.confirmations
	ks.mu.Lock()
	defer ks.mu.Unlock()
	k := ks.of(q.claim)
	if _, reached := ks.reached.Load(q.listener); reached && k.last == unreachable {
		k.last, k.ended = unanswered, time.Time{}
	}
	if k.due(time.Now(), &f) {
		k.began, k.news = time.Now(), make(chan struct{})
		known := q.listed || k.said == confirmed
		s.wg.Go(func() { s.inquire(f, q, k, known) })
	}
	for ctx.Err() == nil {
		found, wait := k.decide(time.Now(), &f, q.listed, ofBroker)
		if q.everyone != "" && found == unanswered && wait > 0 {
			found, wait = k.decideSoon(time.Now(), &f)
		}
		if wait <= 0 {
			return found
		}
		news := k.news
		ks.mu.Unlock()
		select {
		case <-news:
		case <-time.After(wait):
		case <-ctx.Done():
		}
		ks.mu.Lock()
	}
	return unanswered
}

// testimony is the answer of one list of witnesses.
type testimony struct {
	outcome
	by epoch.Broker // 0 unless the claim is confirmed
}

// note stores the answer of a broker while the inquiry runs.
func (ks *confirmations) note(k *confirmation, listener string, t testimony, newest epoch.Broker) {
	ks.reached.Store(listener, true)
	ks.mu.Lock()
	defer ks.mu.Unlock()
	close(k.news)
	k.said, k.by, k.newest, k.news = t.outcome, t.by, newest, make(chan struct{})
}

// inquire asks the brokers, and stores their answers in k. A known claim is denied only if the brokers in between do not confirm it either:
// after a crash or a session expiry, the order of the registrations is not that of the settings. Wrong passwords must not cost that much.
func (s *Server) inquire(f BrokerFacts, q inquiry, k *confirmation, known bool) {
	ctx, cancel := context.WithTimeout(s.serving, inquiryTimeout)
	defer cancel()
	ks, answers, asked := &s.confirmations, make(chan testimony, 3), 0
	newest, oldest, between := f.witnesses(q.listener)
	for _, brokers := range [][]cluster.Broker{newest, oldest} {
		if len(brokers) > 0 {
			asked++
			s.wg.Go(func() { answers <- q.askFirst(ctx, brokers) })
		}
	}
	found, complete := unanswered, true
	for ; asked > 0 && found != confirmed; asked-- {
		t := <-answers
		if complete = complete && t.outcome == denied; t.outcome == unanswered {
			continue
		}
		found = t.outcome
		if others := between; known && found != confirmed && len(others) > 0 {
			asked, between = asked+1, nil
			s.wg.Go(func() { answers <- q.askAll(ctx, others) })
		}
		ks.note(k, q.listener, t, f.Newest)
	}
	if found == denied && !complete {
		found = disputed
	} else if found == unanswered && q.listed {
		t := s.testListener(ctx, &f, &q)
		if found = t.outcome; found != unanswered && found != unreachable {
			ks.note(k, q.listener, t, f.Newest)
		}
	}
	ks.mu.Lock()
	defer ks.mu.Unlock()
	close(k.news)
	k.last, k.ended, k.news = found, time.Now(), nil
	if k.said != confirmed && !q.listed && q.everyone == "" {
		delete(ks.all, q.claim) // wrong passwords must not displace other outcomes
	}
}

// askFirst returns the answer of the first broker that has one.
func (q *inquiry) askFirst(ctx context.Context, brokers []cluster.Broker) testimony {
	denial := denied
	for _, b := range brokers {
		e, _ := b.Endpoint(q.listener)
		attempt, cancel := context.WithTimeout(ctx, witnessTimeout)
		holds, err := q.test(attempt, e.Address())
		cancel()
		switch {
		case err != nil:
			denial = disputed
		case holds:
			return testimony{confirmed, b.Epoch}
		default:
			return testimony{outcome: denial}
		}
	}
	return testimony{}
}

// askAll returns the first confirmation of any broker, or else a denial.
func (q *inquiry) askAll(ctx context.Context, brokers []cluster.Broker) testimony {
	ctx, cancel := context.WithTimeout(ctx, witnessTimeout)
	defer cancel()
	out := testimony{outcome: denied}
	var first sync.Once
	parallel.For(len(brokers), witnessesAtOnce, func(i int) {
		if t := q.askFirst(ctx, brokers[i:i+1]); t.outcome == confirmed {
			first.Do(func() { out = t })
			cancel()
		}
	})
	return out
}

// testListener returns unreachable if a broker answers on the controller's listener, while none has ever answered on one for clients.
// Baton's host may not reach the addresses that brokers advertise to clients outside. Only Baton's files can decide about these.
func (s *Server) testListener(ctx context.Context, f *BrokerFacts, q *inquiry) testimony {
	if _, reached := s.confirmations.reached.Load(q.listener); reached || s.usedByBrokers(q.listener) {
		return testimony{}
	}
	own := s.cfg.ControllerListener
	ping := inquiry{claim: claim{listener: own}, test: func(ctx context.Context, addr string) (bool, error) {
		nc, err := s.cfg.Dial(ctx, own, addr)
		if err == nil {
			_, err = wire.AskOnce(ctx, nc, kmsg.NewPtrApiVersionsRequest())
		}
		return true, err
	}}
	newest, oldest, _ := f.witnesses(own)
	running := ping.askFirst(ctx, slices.Concat(oldest, newest))
	if running.outcome != confirmed {
		return testimony{}
	}
	// Brokers register before they answer, so this one may have been starting until now.
	t := q.askFirst(ctx, slices.DeleteFunc(slices.Clone(f.Registered), func(b cluster.Broker) bool {
		_, listens := b.Endpoint(q.listener)
		return !listens || b.Epoch != running.by
	}))
	switch t.outcome {
	case unanswered:
		return testimony{outcome: unreachable}
	case denied:
		return testimony{outcome: disputed} // no other broker has answered
	default:
		return t
	}
}
