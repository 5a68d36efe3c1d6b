package zkstore

import (
	"context"
	"errors"
	"reflect"

	"baton/cluster"
	"baton/controller/api"
	"baton/zkstore/backup"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// setTopic rewrites a topic's znode if it has the expected version.
func (c *commit) setTopic(ctx context.Context, w api.SetTopic) (api.Result, error) {
	path, data := znode.TopicPath(w.Name), znode.EncodeTopic(w.ID, w.Partitions, w.Wanted)
	if len(data) > znode.MaxSize {
		return tooLarge(path, len(data)), nil
	}
	return c.rewrite(ctx, path, w.Version, c.s.tree.OpSet(path, data, w.Version), func(n jute.Znode, _ bool) bool {
		return n.Stat.Version == w.Version+1 && sameTopic(n.Data, w.ID, w.Partitions)
	})
}

// sameTopic reports whether a znode's content is what was to be written.
func sameTopic(data []byte, id cluster.TopicID, parts []api.PartitionRead) bool {
	foundID, found, err := znode.DecodeTopic(data)
	if err != nil {
		return false
	}
	wantID, want, err := znode.DecodeTopic(znode.EncodeTopic(id, parts, 0))
	return err == nil && foundID == wantID && reflect.DeepEqual(found, want)
}

var errNoSettings = errors.New("the settings were removed, too, and the default retention could delete the records. " +
	"Give them with --topic-config KEY=VALUE, or accept the defaults with --default-config")

// createTopic creates a topic and its configuration in one multi. It replaces a configuration that exists already, as a broker does.
func (c *commit) createTopic(ctx context.Context, w api.CreateTopic) (api.Result, error) {
	path, data := znode.TopicPath(w.Name), znode.EncodeTopic(w.ID, w.Partitions, 0)
	configPath, config := znode.TopicConfigPath(w.Name), znode.EncodeTopicConfig(w.Configs)
	if len(data)+len(config) > znode.MaxSize {
		return tooLarge(path, len(data)+len(config)), nil
	}
	putConfig, lost := c.s.tree.OpCreate(configPath, config, 0), false
	var notify []jute.MultiOp
	if w.KeepsConfig { // a broker that has restarted without the topic has loaded its logs with the default settings
		putConfig, notify = c.s.tree.OpCheck(configPath, -1), []jute.MultiOp{c.s.Configs.opNotify("topics/" + w.Name)}
	}
	return repeat(path, func() (api.Result, error) {
		switch a, err := c.attempt(ctx, "creating "+path, append([]jute.MultiOp{putConfig, c.s.tree.OpCreate(path, data, 0)}, notify...)...); {
		case err != nil:
			return api.Result{}, err
		case a.ok:
			return applied(0), nil
		case a.failed == 0 && a.class == client.NodeExists:
			putConfig = c.s.tree.OpSet(configPath, config, -1)
			return c.mayReplaceConfig(ctx, configPath)
		case a.failed == 0 && a.class == client.NoNode && putConfig.Op == jute.OpSetData:
			putConfig = c.s.tree.OpCreate(configPath, config, 0)
			return api.Result{}, errAgain
		case a.failed == 0 && a.class == client.NoNode && w.KeepsConfig:
			return failed(configPath, errNoSettings), nil
		case a.failed == 1 && a.class == client.NoNode: // an operator has removed all topics with their parent
			if err := c.s.tree.Ensure(ctx, c.s.tree.Abs(znode.PathTopics)); err != nil {
				return failed(znode.PathTopics, err), nil
			}
			return api.Result{}, errAgain
		case a.unknown:
			lost = true
		case a.class != client.NodeExists:
			return failed([]string{configPath, path, znode.PathConfigChanges}[max(a.failed, 0)], a.err), nil
		}
		switch n, err := c.s.conn.Read(ctx, path); {
		case err != nil:
			return api.Result{}, err
		case !n.Exists:
			return api.Result{}, errAgain // not applied, or deleted again
		case createdBy(w, n.Data, lost):
			return applied(n.Stat.Version), nil
		}
		return conflict(path + ": exists"), nil
	})
}

// mayReplaceConfig returns errAgain if a configuration may be replaced. An unreadable one is never overwritten, so the write fails.
func (c *commit) mayReplaceConfig(ctx context.Context, path string) (api.Result, error) {
	n, err := client.OrRefused(c.s.conn.Read(ctx, path))
	if err != nil {
		return api.Result{}, err
	}
	if _, err := znode.Content(n, znode.DecodeConfig); err != nil {
		return failed(path, err), nil
	}
	return api.Result{}, errAgain
}

// createdBy reports whether this write created the topic. Its random topic id proves it. Without a topic id, equal content proves it
// only if the reply to an attempt was lost.
func createdBy(w api.CreateTopic, data []byte, lost bool) bool {
	if w.ID.IsZero() {
		return lost && sameTopic(data, w.ID, w.Partitions)
	}
	id, _, err := znode.DecodeTopic(data)
	return err == nil && id == w.ID
}

// nextProducerIDs reserves the block after the stored one. If an answer is lost, a block stays unused, which is harmless; reserving
// one twice is not.
func (c *commit) nextProducerIDs(ctx context.Context, w api.NextProducerIDs) (api.Result, error) {
	return c.update(ctx, znode.PathProducerIDs, func(n jute.Znode) (api.Result, error) {
		start, err := znode.NextBlock(n.Data, n.Stat.Version)
		if err != nil {
			r := failed(znode.PathProducerIDs, err)
			r.Bad = []api.Bad{{Path: znode.PathProducerIDs, Reason: err.Error()}}
			return r, nil
		}
		if w.AboveClock {
			start = max(start, backup.ProducerIDFloor())
		}
		block := api.Result{Outcome: api.Applied, Start: start, Length: znode.BlockSize}
		return c.send(ctx, znode.PathProducerIDs, block, c.s.tree.OpPut(znode.PathProducerIDs, n, znode.EncodeBlock(w.Broker, start)))
	})
}
