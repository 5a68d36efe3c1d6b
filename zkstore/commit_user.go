package zkstore

import (
	"context"
	"encoding/json"
	"maps"

	"baton/controller/api"
	"baton/zkstore/znode"
)

// alterUser changes keys of a user's configuration. It deletes an empty configuration, as Kafka does.
func (c *commit) alterUser(ctx context.Context, w api.AlterUser) (api.Result, error) {
	return c.changeConfig(ctx, configChange{entity: "users/" + znode.Sanitized(w.User), deleteEmpty: true,
		edit: func(config znode.Object, lost bool) (znode.Object, error) {
			if lost && isAltered(config, w) {
				return nil, nil
			}
			next, missing := altered(config, w)
			if missing != "" {
				return nil, missingKeyError(missing)
			}
			return next, nil
		}})
}

// altered returns the changed configuration, or a key that it should have and does not.
func altered(config znode.Object, w api.AlterUser) (next znode.Object, missing string) {
	next = znode.Object{}
	maps.Copy(next, config)
	for _, k := range w.Remove {
		if _, ok := next[k]; !ok {
			return nil, k
		}
		delete(next, k)
	}
	for k, v := range w.Set {
		next[k] = znode.MustJSON(v)
	}
	return next, ""
}

// isAltered reports whether a configuration has the changes already.
func isAltered(config znode.Object, w api.AlterUser) bool {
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
