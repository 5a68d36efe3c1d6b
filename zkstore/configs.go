package zkstore

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"

	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// Configs reads the settings below /config, and removes the throttles of a job.
type Configs struct {
	tree      *access.Tree
	throttled sync.Map // the last throttleWrite of each configuration, by path
}

// WatchBrokerConfigs calls callback with the dynamic settings of brokers, at once and after each change, until the session or ctx ends.
// The map has the id of a broker or <default>, and a text that changes with the settings that keep selects. A znode that is unreadable or
// has none of them is left out.
func (cs *Configs) WatchBrokerConfigs(ctx context.Context, keep func(key string) bool, callback func(map[string]string)) error {
	wake, cancel := cs.tree.Conn.WakeOn(znode.PathBrokerConfigs, true)
	defer cancel()
	return cs.tree.Conn.WatchLoop(ctx, wake, 0, func(bool) error {
		names, err := cs.tree.Conn.WatchList(ctx, znode.PathBrokerConfigs)
		if err != nil && !isHidden(err) {
			return err
		}
		all := map[string]string{}
		for _, name := range names {
			n, err := cs.tree.Conn.WatchExisting(ctx, znode.PathBrokerConfigs+"/"+name)
			if err != nil && !isHidden(err) {
				return err
			}
			config, _ := znode.DecodeConfig(n.Data) // brokers ignore an invalid one
			if maps.DeleteFunc(config, func(key string, _ json.RawMessage) bool { return !keep(key) }); len(config) > 0 {
				all[name] = string(znode.EncodeConfig(config))
			}
		}
		callback(all)
		return nil
	})
}

func isHidden(err error) bool {
	class := client.Classify(err)
	return class == client.NoNode || class == client.Refused
}

// ConnectionRate is a connection_creation_rate, and the znode that has it. Path is empty if there is none.
type ConnectionRate struct {
	Path      string
	PerSecond int
}

// ReadConnectionRate returns how many new connections each broker accepts from an IP address. The address is written as Java writes it.
func (cs *Configs) ReadConnectionRate(ctx context.Context, addr string) (ConnectionRate, error) {
	for _, name := range []string{znode.Sanitized(addr), "<default>"} {
		path := znode.ChildPath("/config/ips", name)
		var rate *int
		n, err := cs.tree.Conn.Read(ctx, path)
		if err == nil {
			rate, err = znode.DecodeSetting(n.Data, "connection_creation_rate", "a number", func(text string) (int, bool) {
				rate, err := strconv.Atoi(text)
				return rate, err == nil
			})
		}
		if err != nil {
			return ConnectionRate{}, fmt.Errorf("%s: %w", path, err)
		}
		if rate != nil {
			return ConnectionRate{path, *rate}, nil
		}
	}
	return ConnectionRate{}, nil
}

// ConsumerQuota is a consumer_byte_rate, and the znode that has it. Path is empty if there is none.
type ConsumerQuota struct {
	Path           string
	BytesPerSecond float64
	// Shared: all client ids of the user count against it together.
	Shared bool
}

// ReadConsumerQuota returns the consumer_byte_rate that brokers apply to a client id of a user.
func (cs *Configs) ReadConsumerQuota(ctx context.Context, user, clientID string) (ConsumerQuota, error) {
	const anyone = "<default>"
	var byPrecedence []ConsumerQuota
	for _, name := range []string{znode.Sanitized(user), anyone} {
		path := znode.ChildPath(znode.PathUserConfigs, name)
		byPrecedence = append(byPrecedence, ConsumerQuota{Path: path + "/clients/" + znode.Sanitized(clientID)},
			ConsumerQuota{Path: path + "/clients/" + anyone}, ConsumerQuota{Path: path, Shared: true})
	}
	byPrecedence = append(byPrecedence, ConsumerQuota{Path: znode.ChildPath(znode.PathClientConfigs, znode.Sanitized(clientID))},
		ConsumerQuota{Path: znode.ChildPath(znode.PathClientConfigs, anyone)})
	for _, q := range byPrecedence {
		var rate *float64
		n, err := cs.tree.Conn.Read(ctx, q.Path)
		if err == nil && len(n.Data) > 0 { // a user's znode is empty if only its client ids have settings
			rate, err = znode.DecodeConsumerRate(n.Data)
			err = znode.WithoutContent(err)
		}
		if err != nil {
			return ConsumerQuota{}, fmt.Errorf("%s: %w", q.Path, err)
		}
		if rate != nil {
			q.BytesPerSecond = *rate
			return q, nil
		}
	}
	return ConsumerQuota{}, nil
}

// Scram returns a user's credentials for a SCRAM mechanism, in the text format of /config/users. They are empty if the user has
// none. It reads the newest state, so new and deleted users count at once.
func (cs *Configs) Scram(ctx context.Context, mechanism, user string) (string, error) {
	if user == "" {
		return "", nil
	}
	if err := cs.tree.Conn.CatchUp(ctx); err != nil {
		return "", err
	}
	path := znode.ChildPath(znode.PathUserConfigs, znode.Sanitized(user))
	n, err := cs.tree.Conn.Read(ctx, path)
	if err != nil || !n.Exists {
		return "", err
	}
	config, err := znode.DecodeConfig(n.Data)
	text, invalid := config.Text(mechanism)
	if err = cmp.Or(err, invalid); err != nil {
		return "", fmt.Errorf("%s: %w", path, znode.WithoutContent(err))
	}
	return text, nil
}

// HidesBrokerConfigs reports whether this session may not read the brokers' dynamic configurations.
func (cs *Configs) HidesBrokerConfigs(ctx context.Context) bool {
	_, err := cs.tree.Children(ctx, znode.PathBrokerConfigs)
	return NeedsLogin(err)
}

// HighestMinISR returns the highest min.insync.replicas of the topics and of the cluster's dynamic default, 0 if none is set.
func (cs *Configs) HighestMinISR(ctx context.Context) (highest int32, err error) {
	names, err := cs.tree.Children(ctx, znode.PathTopics)
	if err != nil {
		return 0, err
	}
	paths := append(convert.All(names, znode.TopicConfigPath), znode.PathBrokerDefaults)
	values := make([]int32, len(paths))
	err = cs.tree.Conn.ReadMany(ctx, paths, access.TopicsOfBatch, func(i int, n jute.Znode) {
		if value, _ := znode.DecodeMinISR(n.Data); value != nil { // ReadFacts reports invalid configurations
			values[i] = *value
		}
	})
	return slices.Max(values), err
}
