package consumer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/parallel"
	"baton/partition"
)

// This file asks the transaction coordinators. It asks each broker, because FindCoordinator would create __transaction_state. The
// questions about all leaders share their connections and, as far as possible, their answers.

const (
	coordinatorsAtOnce = 64
	// skippedFor is how long a coordinator that has failed counts as unanswered, so that no later question waits for it again.
	skippedFor = 10 * time.Second
)

// liveStates are those of a transaction that still gets its markers.
var liveStates = []string{"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"}

// coordinators takes one question at a time.
type coordinators struct {
	mu        sync.Mutex
	of        map[string]*coordinator // by address
	live      *coordinated
	liveAsked time.Time
}

type coordinator struct {
	*Conn
	failed time.Time
}

// coordinated is what the coordinators know of some transactions. If two have the same producer, the one that may still end counts.
type coordinated struct {
	complete bool           // each broker has answered
	listed   map[int64]bool // by producer id
	unclear  map[int64]bool // markers are on their way, or the partitions are unknown
	ongoing  map[inTransaction]bool
	written  map[partition.ID]bool // a producer or a coordinator may be writing to it
}

type inTransaction struct {
	producer int64
	id       partition.ID
}

func (k *coordinated) mayEnd(t openTransaction) bool {
	return k.unclear[t.producer] || k.ongoing[inTransaction{t.producer, t.ID}]
}

// Close ends the connections to the coordinators.
func (a *Asker) Close() {
	a.coordinators.mu.Lock()
	defer a.coordinators.mu.Unlock()
	for _, c := range a.coordinators.of {
		c.Close()
	}
}

// liveTransactions returns those that may still end, from a question that was asked after a time.
func (a *Asker) liveTransactions(ctx context.Context, addresses []string, after time.Time) *coordinated {
	all := &a.coordinators
	all.mu.Lock()
	defer all.mu.Unlock()
	if !all.liveAsked.After(after) {
		all.liveAsked = time.Now()
		all.live = a.askCoordinators(ctx, addresses, kmsg.ListTransactionsRequest{StateFilters: liveStates})
	}
	return all.live
}

// transactionsOf returns what the coordinators know of the producers of some transactions, in any state.
func (a *Asker) transactionsOf(ctx context.Context, open []openTransaction, addresses []string) *coordinated {
	var producers []int64
	for _, t := range open {
		producers = append(producers, t.producer)
	}
	a.coordinators.mu.Lock()
	defer a.coordinators.mu.Unlock()
	return a.askCoordinators(ctx, addresses, kmsg.ListTransactionsRequest{ProducerIDFilters: producers})
}

// askCoordinators needs coordinators.mu.
func (a *Asker) askCoordinators(ctx context.Context, addresses []string, filter kmsg.ListTransactionsRequest) *coordinated {
	addresses = slices.Compact(slices.Sorted(slices.Values(addresses)))
	old, current := a.coordinators.of, map[string]*coordinator{}
	for _, addr := range addresses {
		if current[addr] = old[addr]; current[addr] == nil {
			current[addr] = &coordinator{Conn: a.To(addr)}
		}
		delete(old, addr)
	}
	for _, c := range old {
		c.Close()
	}
	a.coordinators.of = current
	states, errs := make([][]transactionState, len(addresses)), make([]error, len(addresses))
	parallel.For(len(addresses), coordinatorsAtOnce, func(i int) { states[i], errs[i] = current[addresses[i]].transactions(ctx, filter) })
	return join(slices.Concat(states...), errors.Join(errs...) == nil)
}

func join(all []transactionState, complete bool) *coordinated {
	k := &coordinated{complete, map[int64]bool{}, map[int64]bool{}, map[inTransaction]bool{}, map[partition.ID]bool{}}
	for _, s := range all {
		k.listed[s.ProducerID] = true
		if slices.Contains([]string{"Empty", "CompleteCommit", "CompleteAbort", "Dead"}, s.State) {
			continue
		}
		k.unclear[s.ProducerID] = k.unclear[s.ProducerID] || s.State != "Ongoing"
		for _, t := range s.Topics {
			for _, n := range t.Partitions {
				id := partition.ID{Topic: t.Topic, Number: n}
				k.ongoing[inTransaction{s.ProducerID, id}], k.written[id] = true, true
			}
		}
	}
	return k
}

type transactionState = kmsg.DescribeTransactionsResponseTransactionState

// transactions returns those that pass a filter. One that the broker lists and does not describe has no state.
func (c *coordinator) transactions(ctx context.Context, filter kmsg.ListTransactionsRequest) (states []transactionState, err error) {
	if c.Addr == "" || time.Since(c.failed) < skippedFor {
		return nil, kerr.CoordinatorNotAvailable
	}
	defer func() {
		if errors.Is(err, context.DeadlineExceeded) {
			c.failed = time.Now()
		}
	}()
	list, err := ask[*kmsg.ListTransactionsResponse](ctx, c.Conn, &filter)
	if err != nil {
		return nil, err
	} else if list.ErrorCode != 0 || len(list.TransactionStates) == 0 {
		return nil, kerr.ErrorForCode(list.ErrorCode)
	}
	req, at := &kmsg.DescribeTransactionsRequest{}, map[string]int{}
	for i, s := range list.TransactionStates {
		req.TransactionalIDs, at[s.TransactionalID] = append(req.TransactionalIDs, s.TransactionalID), i
		states = append(states, transactionState{ProducerID: s.ProducerID})
	}
	resp, err := ask[*kmsg.DescribeTransactionsResponse](ctx, c.Conn, req)
	if err != nil {
		return states, err
	}
	for _, s := range resp.TransactionStates {
		if i, ok := at[s.TransactionalID]; ok && s.ErrorCode == 0 && s.ProducerID == states[i].ProducerID {
			states[i] = s
		}
	}
	return states, nil
}
