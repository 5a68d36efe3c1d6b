package zkstore

import (
	"context"
	"errors"

	"baton/controller/api"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// configChange is a change of one entity's configuration below /config.
type configChange struct {
	entity string // such as "users/alice"
	// edit returns the new configuration, or nil if there is nothing to change. lost: the reply to an earlier attempt was lost.
	edit func(config znode.Object, lost bool) (znode.Object, error)
	// deleteEmpty: an empty configuration is deleted, unless other configurations are below it.
	deleteEmpty bool
	// owner is a znode without which the configuration must not be created, or empty.
	owner string
	// unaffected reports whether invalid content can stay as it is. It may be nil.
	unaffected func(data []byte) bool
	// throttle: only a replication throttle changes.
	throttle bool
}

// missingKeyError makes the result of a change a Conflict.
type missingKeyError string

func (key missingKeyError) Error() string { return "no " + string(key) }

// changeConfig writes a configuration on condition of the version that it has read, so that all other keys stay. The same multi creates the
// notification that makes brokers read it. The result has Written if the znode had to be changed.
func (c *commit) changeConfig(ctx context.Context, w configChange) (api.Result, error) {
	path, lost := znode.ChildPath(znode.PathConfig, w.entity), false
	return c.update(ctx, path, func(n jute.Znode) (api.Result, error) {
		config, err := znode.DecodeConfig(n.Data)
		if err == nil {
			config, err = w.edit(config, lost)
		} else if w.unaffected != nil && w.unaffected(n.Data) {
			return applied(0), nil
		}
		data := znode.EncodeConfig(config)
		switch {
		case errors.As(err, new(missingKeyError)):
			return conflict(path + ": " + err.Error()), nil
		case err != nil:
			return failed(path, err), nil
		case config == nil:
			return api.Result{Outcome: api.Applied, Written: lost}, nil
		case len(data) > znode.MaxSize:
			return tooLarge(path, len(data)), nil
		}
		if w.throttle {
			c.s.Configs.noteThrottle(path, n, data)
		}
		ops := c.s.Configs.opsOfConfig(w.entity, n, data)
		if n.Exists && len(config) == 0 && w.deleteEmpty {
			ops[0] = c.s.tree.OpDelete(path, n.Stat.Version)
		} else if !n.Exists && w.owner != "" {
			ops = append(ops, c.s.tree.OpCheck(w.owner, -1))
		}
		a, err := c.attempt(ctx, "changing "+path, ops...)
		switch lost = lost || a.unknown; {
		case err != nil:
			return api.Result{}, err
		case a.failed == 0 && a.class == client.Refused && ops[0].Op == jute.OpDelete:
			w.deleteEmpty = false // it has children
			return api.Result{}, errAgain
		case a.failed == 2 && a.class == client.NoNode:
			return failed(path, errNoTopic), nil
		}
		return a.result(path, api.Result{Outcome: api.Applied, Written: true})
	})
}

func (c *commit) setTopicConfig(ctx context.Context, w api.SetTopicConfig) (api.Result, error) {
	replace := func(znode.Object, bool) (znode.Object, error) {
		return znode.DecodeConfig(znode.EncodeTopicConfig(w.Configs))
	}
	return c.changeConfig(ctx, configChange{entity: "topics/" + w.Topic, edit: replace})
}

// opsOfConfig writes a configuration if it is still as it was read, and notifies the brokers.
func (cs *Configs) opsOfConfig(entity string, read jute.Znode, data []byte) []jute.MultiOp {
	return []jute.MultiOp{cs.tree.OpPut(znode.ChildPath(znode.PathConfig, entity), read, data), cs.opNotify(entity)}
}

// opNotify creates the notification for brokers that the configuration of an entity, such as "users/alice", has changed.
func (cs *Configs) opNotify(entity string) jute.MultiOp {
	return cs.tree.OpCreate(znode.PathConfigChanges+"/config_change_", znode.EncodeConfigChange(entity), jute.FlagSequence)
}
