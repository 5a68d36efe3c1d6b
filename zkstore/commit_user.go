package zkstore

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"baton/jute"
	"baton/planner"

	"github.com/go-zookeeper/zk"
)

// alterUser changes keys of a user's configuration if it has the expected version, and creates the notification that makes brokers
// read it, in one multi. It deletes an empty configuration, as Kafka does, unless quotas of the user's clients are below it.
func (c *commit) alterUser(ctx context.Context, seq uint64, w planner.AlterUser) error {
	entity := "users/" + sanitized(w.User)
	path := pathConfig + "/" + entity
	tried, keep := false, false
	return c.retry(ctx, seq, path, func(n node) (bool, error) {
		config, err := decodeConfig(n.data)
		switch {
		case err != nil:
			c.failed(seq, fmt.Errorf("%s: %w", path, err))
			return true, nil
		case tried && isAltered(config, w):
			c.result(planner.Result{Seq: seq, Outcome: planner.Applied})
			return true, nil
		}
		next, missing := altered(config, w)
		if missing != "" {
			c.result(planner.Result{Seq: seq, Outcome: planner.Conflict, Reason: path + ": no " + missing})
			return true, nil
		}
		data := encodeConfig(next)
		if len(data) > maxZnode {
			c.failed(seq, fmt.Errorf("%s: %w: %d bytes", path, errTooLarge, len(data)))
			return true, nil
		}
		change := c.s.opSet(path, data, n.stat.Version)
		switch {
		case !n.exists:
			change = c.s.opCreate(path, data, 0)
		case len(next) == 0 && !keep:
			change = c.s.opDelete(path, n.stat.Version)
		}
		a, err := c.attempt(ctx, "changing "+path, []jute.MultiOp{change, c.s.opNotify(entity)})
		if err != nil {
			return false, err
		}
		tried = tried || a.unknown
		if a.failed == 0 && len(next) == 0 && !keep && a.class == classRefused {
			keep = true // it has children
			return false, nil
		}
		return c.reported(path, a, planner.Result{Seq: seq, Outcome: planner.Applied}), nil
	})
}

// altered returns the changed configuration, or a key that it should have and does not.
func altered(config object, w planner.AlterUser) (next object, missing string) {
	next = object{}
	for k, v := range config {
		next[k] = v
	}
	for _, k := range w.Remove {
		if _, ok := next[k]; !ok {
			return nil, k
		}
		delete(next, k)
	}
	for k, v := range w.Set {
		next[k] = mustJSON(v)
	}
	return next, ""
}

// isAltered reports whether a configuration has the changes already.
func isAltered(config object, w planner.AlterUser) bool {
	for _, k := range w.Remove {
		if _, ok := config[k]; ok {
			return false
		}
	}
	for k, v := range w.Set {
		var found string
		if json.Unmarshal(config[k], &found) != nil || found != v {
			return false
		}
	}
	return true
}

// opNotify creates the notification for brokers that the configuration of an entity, such as "users/alice", has changed.
func (s *Session) opNotify(entity string) jute.MultiOp {
	return s.opCreate(pathConfigChanges+"/config_change_", mustJSON(struct {
		Version int    `json:"version"`
		Path    string `json:"entity_path"`
	}{2, entity}), zk.FlagSequence)
}

// sanitized is a user's name as a znode's (Kafka's Sanitizer): URL-encoded as Java does, which
// encodes the tilde, but with %20 for a space.
func sanitized(user string) string {
	return strings.NewReplacer("+", "%20", "~", "%7E").Replace(url.QueryEscape(user))
}
