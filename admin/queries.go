package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/analysis/whatif"
	"baton/controller/journal/entry"
	"baton/partition"
)

// Paths of the queries. They change nothing, and the active Baton computes the results from a copy of its cluster state.
const (
	PathProblems = "/api/v1/problems"
	PathBrokers  = "/api/v1/brokers"
	PathExplain  = "/api/v1/explain"
	PathCanStop  = "/api/v1/can-stop"
	PathWhatIf   = "/api/v1/whatif"
	PathWhy      = "/api/v1/why"
)

const (
	// queryTime is how long a query may take, including the wait for other queries.
	queryTime = 30 * time.Second
	// defaultLimit and maxLimit are for the lists in a response.
	defaultLimit = 100
	maxLimit     = 1000
)

// WhatIf is the response of PathWhatIf.
type WhatIf struct {
	*whatif.Result
	Omitted int `json:"omitted,omitempty"` // changes beyond the limit
}

// Why is the response of PathWhy.
type Why struct {
	entry.Explanation
	At        *time.Time `json:"at,omitempty"` // the requested time
	Gone      []string   `json:"gone"`         // Batons that are not running, and up to which entry their journals are available
	Unreached []string   `json:"unreached"`    // Batons that could not be reached, and why
	Missing   []string   `json:"missing"`      // gaps in the journals
}

// Brokers is the response of PathBrokers.
type Brokers struct {
	Taken   time.Time        `json:"taken"`   // the time of the cluster state
	Brokers []verdict.Broker `json:"brokers"` // the offline ones first
}

// withSnapshot returns what do makes of the cluster state. Only a few requests have one at a time, because it is large.
func withSnapshot[T any](ctx context.Context, s *Server, topics []string, do func(*snapshot.Document) (T, error)) (T, error) {
	return withCopy(ctx, s, func() (*snapshot.Document, error) { return s.node.Snapshot(ctx, topics) }, do)
}

func withCopy[D, T any](ctx context.Context, s *Server, read func() (D, error), do func(D) (T, error)) (zero T, _ error) {
	select {
	case s.snapshotSlots <- struct{}{}:
		defer func() { <-s.snapshotSlots }()
	case <-ctx.Done():
		return zero, Unreachable("timed out waiting for other queries: %w", ctx.Err())
	}
	d, err := read()
	if err != nil {
		return zero, err
	}
	return do(d)
}

// query returns the handler that runs a query and writes its result.
func query[T any](run func(*Server, context.Context, *http.Request) (T, error)) handler {
	return func(s *Server, w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), queryTime)
		defer cancel()
		var noBroker *whatif.UnknownBrokerError
		var noTopic *whatif.UnknownTopicError
		switch v, err := run(s, ctx, r); {
		case errors.As(err, &noBroker), errors.As(err, &noTopic):
			writeError(w, http.StatusNotFound, Usage("%w", err))
		case KindOf(err) == KindUsage:
			writeError(w, http.StatusBadRequest, err)
		default:
			writeResult(w, v, err)
		}
	}
}

func (s *Server) brokers(ctx context.Context, _ *http.Request) (Brokers, error) {
	return awaitShared(ctx, s.brokerLists)
}

func (s *Server) listBrokers(ctx context.Context) (Brokers, error) {
	return withSnapshot(ctx, s, nil, func(d *snapshot.Document) (Brokers, error) { return Brokers{d.Taken, verdict.Brokers(d)}, nil })
}

// explainTopic explains all partitions of a topic, without the possible actions.
func (s *Server) explainTopic(ctx context.Context, r *http.Request) ([]*explain.Explanation, error) {
	topic := r.PathValue("topic")
	limit, err := limitOf(r.URL.Query())
	if err != nil {
		return nil, err
	}
	return withSnapshot(ctx, s, []string{topic}, func(d *snapshot.Document) (list []*explain.Explanation, err error) {
		if d.Topic(topic) == nil {
			return nil, &whatif.UnknownTopicError{Topic: topic}
		}
		switch t := d.Topic(topic); {
		case r.URL.Query().Has("limit"):
			t.Partitions = t.Partitions[:min(len(t.Partitions), limit)]
		case len(t.Partitions) > maxLimit: // a list cannot say that it is cut
			return nil, Usage("topic %s has more than %d partitions: set limit for the first ones, or ask for single ones", topic, maxLimit)
		}
		return explain.Topic(d, topic)
	})
}

func (s *Server) explainPartition(ctx context.Context, r *http.Request) (*explain.Explanation, error) {
	id, err := partitionOf(r)
	if err != nil {
		return nil, err
	}
	return withSnapshot(ctx, s, []string{id.Topic}, func(d *snapshot.Document) (*explain.Explanation, error) {
		switch t := d.Topic(id.Topic); {
		case t == nil:
			return nil, &whatif.UnknownTopicError{Topic: id.Topic}
		case t.Partition(id.Number) == nil:
			return nil, Usage("topic %s has no partition %d", id.Topic, id.Number)
		}
		return explain.Partition(d, id.Topic, id.Number)
	})
}

func (s *Server) canStop(ctx context.Context, r *http.Request) (*whatif.Verdict, error) {
	ids, err := brokerIDs(r.PathValue("broker"))
	if err != nil {
		return nil, Usage("%q: expected a broker id, or several, comma-separated", r.PathValue("broker"))
	}
	q := r.URL.Query()
	accept := whatif.Accept{SingleReplica: q.Get("accept-single-replica") == "true", Offline: q["accept-offline"], Delay: q["accept-delay"]}
	accept.PossibleLoss = q["accept-possible-loss"]
	if list := q.Get("accept-offline-broker"); list != "" {
		if accept.OfflineBrokers, err = brokerIDs(list); err != nil {
			return nil, Usage("accept-offline-broker=%q: expected broker ids, comma-separated", list)
		}
	}
	return simulation(ctx, s, r, ids, func(d *snapshot.Document) (*whatif.Verdict, error) { return whatif.CanStopTogether(d, ids, accept) })
}

func (s *Server) whatIf(ctx context.Context, r *http.Request) (out WhatIf, _ error) {
	q := r.URL.Query()
	limit, err := limitOf(q)
	if err != nil {
		return out, err
	}
	ids, err := brokerIDs(q.Get("fail"))
	if err != nil {
		return out, Usage("fail=%q: expected broker ids, comma-separated", q.Get("fail"))
	}
	return simulation(ctx, s, r, ids, func(d *snapshot.Document) (WhatIf, error) {
		r, err := whatif.Fail(d, ids, whatif.Options{Unclean: q.Get("unclean") == "true", MaxChanges: &limit})
		if err != nil {
			return WhatIf{}, err
		}
		return WhatIf{Result: r, Omitted: r.Unlisted}, nil
	})
}

// maxResultDelay is how long after the requested time the entries about the write to ZooKeeper and the requests to brokers may follow.
const maxResultDelay = 10 * time.Minute

func (s *Server) why(ctx context.Context, r *http.Request) (out Why, _ error) {
	id, err := partitionOf(r)
	if err != nil {
		return out, err
	}
	f := entry.Of(id)
	var at time.Time
	if text := r.URL.Query().Get("at"); text != "" {
		if at, err = time.Parse(time.RFC3339Nano, text); err != nil {
			return out, Usage("at=%q: expected a time as in RFC 3339", text)
		}
		out.At, f.Until = &at, at.Add(maxResultDelay)
	}
	a, err := s.node.History(ctx, f, isRemotePlaintext(r))
	if err != nil {
		return out, err
	}
	out.Explanation, out.Gone, out.Unreached, out.Missing = entry.Why(id, at, a.Entries), orEmpty(a.Gone), orEmpty(a.Unreached), orEmpty(a.Missing)
	return out, nil
}

func partitionOf(r *http.Request) (partition.ID, error) {
	text := r.PathValue("partition")
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 {
		return partition.ID{}, Usage("%q: expected a partition number", text)
	}
	return partition.ID{Topic: r.PathValue("topic"), Number: int32(n)}, nil
}

func limitOf(q url.Values) (int, error) { return numberOf(q, "limit", defaultLimit, 0, maxLimit) }

func numberOf(q url.Values, name string, usual, least, most int) (int, error) {
	text := q.Get(name)
	if text == "" {
		return usual, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		return 0, Usage("%s=%q: expected a number from %d to %d", name, text, least, most)
	}
	return n, nil
}

func brokerIDs(text string) (ids []int32, err error) {
	for one := range strings.SplitSeq(text, ",") {
		id, err := strconv.ParseInt(one, 10, 32)
		if err != nil || id < 0 {
			return nil, Usage("%q: expected a broker id", one)
		}
		ids = append(ids, int32(id))
	}
	return ids, nil
}
