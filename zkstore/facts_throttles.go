package zkstore

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"baton/cluster/job"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// CopySettings is the part of a configuration that matters for copying replicas.
type CopySettings struct {
	Throttles     map[string]string // the replication throttles that are set, by the name of the setting
	RemoteStorage bool              // remote.storage.enable of a topic
}

var throttleKeys = []string{"leader.replication.throttled.rate", "follower.replication.throttled.rate",
	"leader.replication.throttled.replicas", "follower.replication.throttled.replicas", job.MoveRateKey}

// decodeCopySettings ignores an invalid configuration, which DecidingConfig reports. It never returns other keys, because the
// configuration of a broker has passwords.
func decodeCopySettings(data []byte) (c CopySettings) {
	setting := func(key string) string {
		if !bytes.Contains(data, []byte(key)) { // nearly all topics are not decoded again
			return ""
		}
		if v, _ := znode.DecodeSetting(data, key, "a text", func(text string) (string, bool) { return text, true }); v != nil {
			return *v
		}
		return ""
	}
	for _, key := range throttleKeys {
		if value := setting(key); value != "" {
			if c.Throttles == nil {
				c.Throttles = map[string]string{}
			}
			c.Throttles[key] = value
		}
	}
	c.RemoteStorage = strings.EqualFold(setting("remote.storage.enable"), "true")
	return c
}

// readBrokerThrottles reads the throttles of the registered brokers.
func (rd *Reader) readBrokerThrottles(ctx context.Context, f *Facts) error {
	f.BrokerThrottles = map[int32]map[string]string{}
	for id := range f.Registered {
		path := fmt.Sprint("/config/brokers/", id)
		n, err := client.OrRefused(rd.tree.Conn.Read(ctx, path))
		if err != nil {
			return fmt.Errorf("reading %s: %w", path, err)
		}
		f.BrokerThrottles[id] = decodeCopySettings(n.Data).Throttles
	}
	return nil
}

// Throttled has the replication throttles in /config, each by the name of the setting.
type Throttled struct {
	Brokers map[string]map[string]string // by id, also of offline brokers, or by <default>
	Topics  map[string]map[string]string
}

// ReadThrottled reads the throttles of all brokers and topics. A topic's list does nothing without a rate, so the topics are read only if
// a broker has one, or with always.
func (cs *Configs) ReadThrottled(ctx context.Context, always bool) (out Throttled, err error) {
	if out.Brokers, err = cs.throttlesBelow(ctx, znode.PathBrokerConfigs); err == nil && (always || len(out.Brokers) > 0) {
		out.Topics, err = cs.throttlesBelow(ctx, znode.PathTopicConfigs)
	}
	return out, err
}

func (cs *Configs) throttlesBelow(ctx context.Context, dir string) (map[string]map[string]string, error) {
	names, err := cs.tree.Children(ctx, dir)
	found := make([]map[string]string, len(names))
	if err == nil {
		err = cs.tree.Conn.ReadMany(ctx, znode.ChildPaths(dir, names), access.TopicsOfBatch, func(i int, n jute.Znode) {
			found[i] = decodeCopySettings(n.Data).Throttles
		})
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", dir, err)
	}
	out := map[string]map[string]string{}
	for i, throttles := range found {
		if throttles != nil {
			out[names[i]] = throttles
		}
	}
	return out, nil
}

func (t Throttled) configs() *job.Configs {
	c := &job.Configs{}
	for id, settings := range t.Brokers {
		c.Set("brokers/"+id, settings)
	}
	for name, settings := range t.Topics {
		c.Set(job.TopicEntity(name), settings)
	}
	return c
}

// CountOf returns the number of brokers and topics that have a throttle of a job.
func (t Throttled) CountOf(j *job.Job) (n int) {
	c := t.configs()
	for _, own := range j.WithOlderRates(c).Throttles() {
		if value := c.Of(own.Entity())[own.Key()]; own.Apply(value) != value {
			n++
		}
	}
	return n
}
