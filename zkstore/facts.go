package zkstore

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"baton/partition"
)

// FactsWanted selects what ReadFacts reads besides the cluster's defaults and the registrations.
type FactsWanted struct {
	Topics []string       // topics whose configurations are read
	States []partition.ID // partitions whose state times are read
}

// Facts are for operators. The controller does not need them.
type Facts struct {
	Defaults   DecidingConfig
	Topics     []DecidingConfig    // in the order of FactsWanted
	Registered map[int32]time.Time // when brokers registered, by ZooKeeper's clock
	States     []time.Time         // when state znodes were last written, in the order of FactsWanted; zero: no state exists
}

// DecidingConfig is the part of a configuration that decides about partitions without online in-sync replicas.
type DecidingConfig struct {
	Unclean *bool  // unclean.leader.election.enable, nil if not set
	MinISR  *int32 // min.insync.replicas, nil if not set
	Bad     string // error if it is unreadable
}

// ReadFacts needs no claim and sets no watches.
func (s *Session) ReadFacts(ctx context.Context, want FactsWanted) (Facts, error) {
	out := Facts{Topics: make([]DecidingConfig, len(want.Topics)), States: make([]time.Time, len(want.States)), Registered: map[int32]time.Time{}}
	var err error
	if out.Defaults, err = s.readDecidingConfig(ctx, pathBrokerDefaults); err != nil {
		return out, fmt.Errorf("reading %s: %w", pathBrokerDefaults, err)
	}
	ids, err := s.children(ctx, pathBrokerIDs)
	if err != nil {
		return out, fmt.Errorf("reading %s: %w", pathBrokerIDs, err)
	}
	for _, child := range ids {
		id, err := strconv.ParseInt(child, 10, 32)
		if err != nil {
			continue // readBrokers reports it
		}
		n, err := s.get(ctx, pathBrokerIDs+"/"+child)
		switch {
		case classify(err) == classRefused:
		case err != nil:
			return out, fmt.Errorf("reading %s/%s: %w", pathBrokerIDs, child, err)
		case n.exists:
			out.Registered[int32(id)] = time.UnixMilli(n.stat.Ctime)
		}
	}
	// A quarter of the reads that a load may have in progress, to leave capacity for the controller's own reads.
	width := max(1, s.cfg.reads()/4)
	err = parallel(ctx, len(want.Topics), width, func(ctx context.Context, i int) (err error) {
		out.Topics[i], err = s.readDecidingConfig(ctx, topicConfigPath(want.Topics[i]))
		return err
	})
	if err != nil {
		return out, fmt.Errorf("reading topics' configurations: %w", err)
	}
	err = parallel(ctx, len(want.States), width, func(ctx context.Context, i int) error {
		n, err := s.get(ctx, statePath(want.States[i]))
		if err == nil && n.exists {
			out.States[i] = time.UnixMilli(n.stat.Mtime)
		}
		if classify(err) == classRefused {
			return nil
		}
		return err
	})
	if err != nil {
		return out, fmt.Errorf("reading partitions' states: %w", err)
	}
	return out, nil
}

func (s *Session) readDecidingConfig(ctx context.Context, path string) (c DecidingConfig, err error) {
	n, err := s.get(ctx, path)
	switch {
	case classify(err) == classRefused:
		c.Bad = err.Error()
		return c, nil
	case err != nil || !n.exists:
		return c, err
	}
	var bad error
	if c.Unclean, err = decodeUnclean(n.data); err != nil {
		bad = err
	}
	if c.MinISR, err = decodeMinISR(n.data); err != nil {
		bad = errors.Join(bad, err)
	}
	if bad != nil {
		c.Bad = strings.ReplaceAll(bad.Error(), "\n", "; ")
	}
	return c, nil
}
