package zkstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"baton/internal/parallel"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// FactsWanted selects what ReadFacts reads besides the cluster's defaults and the registrations.
type FactsWanted struct {
	Topics          []string       // topics whose configurations are read
	States          []partition.ID // partitions whose state times are read
	BrokerThrottles bool           // the configurations of the registered brokers are read
	Assigned        []string       // topics for which the time of the assignment is read
	AllSettings     bool           // the result has TopicSettings
}

// Facts are for operators. The controller does not need them.
type Facts struct {
	Defaults   DecidingConfig
	Topics     []DecidingConfig    // in the order of FactsWanted
	Registered map[int32]time.Time // when brokers registered, by ZooKeeper's clock
	Changed    map[int32]time.Time // when running brokers have last changed their listeners, if they have
	States     []time.Time         // when state znodes were last written, in the order of FactsWanted; zero: no state exists

	TopicCopies      []CopySettings              // in the order of FactsWanted
	DefaultThrottles map[string]string           // of all brokers, by the name of the setting
	BrokerThrottles  map[int32]map[string]string // only if they were wanted
	Assigned         map[string]time.Time        // when the znodes of the wanted topics were last written
	TopicSettings    []map[string]string         // in the order of FactsWanted; nil for a topic whose settings are unreadable
}

// DecidingConfig is the part of a configuration that decides about partitions without online in-sync replicas.
type DecidingConfig struct {
	Unclean *bool  // unclean.leader.election.enable, nil if not set
	MinISR  *int32 // min.insync.replicas, nil if not set
	Bad     string // error if it is unreadable
}

// ReadFacts needs no claim and sets no watches. After an error, the result has what was read before it, in lists of the wanted lengths.
func (rd *Reader) ReadFacts(ctx context.Context, want FactsWanted) (Facts, error) {
	out := Facts{Topics: make([]DecidingConfig, len(want.Topics)), States: make([]time.Time, len(want.States)), Registered: map[int32]time.Time{}}
	out.TopicCopies, out.Changed = make([]CopySettings, len(want.Topics)), map[int32]time.Time{}
	defaults, err := client.OrRefused(rd.tree.Conn.Read(ctx, znode.PathBrokerDefaults))
	if out.Defaults, out.DefaultThrottles = decidingConfig(defaults), decodeCopySettings(defaults.Data).Throttles; err != nil {
		return out, fmt.Errorf("reading %s: %w", znode.PathBrokerDefaults, err)
	}
	names, err := rd.tree.Children(ctx, znode.PathBrokerIDs)
	if err != nil {
		return out, fmt.Errorf("reading %s: %w", znode.PathBrokerIDs, err)
	}
	for _, name := range names {
		n, err := client.OrRefused(rd.tree.Conn.Read(ctx, znode.ChildPath(znode.PathBrokerIDs, name)))
		if err != nil {
			return out, fmt.Errorf("reading %s/%s: %w", znode.PathBrokerIDs, name, err)
		}
		if id, ok := znode.ParseID(name); ok && n.Exists && n.Refused == nil { // readBrokers reports the others
			if out.Registered[id] = time.UnixMilli(n.Stat.Ctime); n.Stat.Mzxid != n.Stat.Czxid {
				out.Changed[id] = time.UnixMilli(n.Stat.Mtime)
			}
		}
	}
	if err := rd.readTopicConfigs(ctx, want, &out); err != nil {
		return out, fmt.Errorf("reading topics' configurations: %w", err)
	}
	if want.BrokerThrottles {
		if err := rd.readBrokerThrottles(ctx, &out); err != nil {
			return out, err
		}
	}
	// A quarter of the reads that a load may have in progress, to leave capacity for the controller's own reads.
	width := max(1, rd.tree.Reads/4)
	if out.States, err = parallel.Collect(ctx, width, znode.StatePaths(want.States), rd.readMtime); err != nil {
		return out, fmt.Errorf("reading partitions' states: %w", err)
	}
	assigned, err := parallel.Collect(ctx, width, znode.ChildPaths(znode.PathTopics, want.Assigned), rd.readMtime)
	if err != nil {
		return out, fmt.Errorf("reading topics: %w", err)
	}
	out.Assigned = make(map[string]time.Time, len(assigned))
	for i, at := range assigned {
		out.Assigned[want.Assigned[i]] = at
	}
	return out, nil
}

// readMtime returns zero if the znode does not exist or is refused.
func (rd *Reader) readMtime(ctx context.Context, path string) (time.Time, error) {
	n, err := rd.tree.Conn.Read(ctx, path)
	if !n.Exists {
		return time.Time{}, client.Unless(client.Refused, err)
	}
	return time.UnixMilli(n.Stat.Mtime), nil
}

// readTopicConfigs reads those of a large cluster over a side connection, where no election waits behind them.
func (rd *Reader) readTopicConfigs(ctx context.Context, want FactsWanted, out *Facts) error {
	if want.AllSettings {
		out.TopicSettings = make([]map[string]string, len(want.Topics))
	}
	r := rd.tree.NewBulkReader(access.ReadsOfBatch)
	defer r.Close()
	var decoded sync.Map // by content, because most topics have the same few settings
	return r.Read(ctx, convert.All(want.Topics, znode.TopicConfigPath), access.TopicsOfBatch, func(i int, n jute.Znode) {
		const usualBytes = 1 << 10
		if n.Refused != nil || len(n.Data) > usualBytes {
			out.Topics[i] = decidingConfig(n)
		} else if known, ok := decoded.Load(string(n.Data)); ok {
			out.Topics[i] = known.(DecidingConfig)
		} else {
			out.Topics[i] = decidingConfig(n)
			decoded.Store(string(n.Data), out.Topics[i])
		}
		if out.TopicCopies[i] = decodeCopySettings(n.Data); want.AllSettings && n.Refused == nil {
			out.TopicSettings[i] = znode.DecodeAllSettings(n.Data)
		}
	})
}

func decidingConfig(n jute.Znode) DecidingConfig {
	unclean, badUnclean := znode.Content(n, znode.DecodeUnclean)
	minISR, badMinISR := znode.DecodeMinISR(n.Data)
	return DecidingConfig{unclean, minISR, strings.ReplaceAll(znode.ErrorText(errors.Join(badUnclean, badMinISR)), "\n", "; ")}
}
