package zkstore

import (
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"strings"

	"baton/controller/api"
)

// alterUser changes keys of a user's configuration. It deletes an empty configuration, as Kafka does.
func (c *commit) alterUser(ctx context.Context, w api.AlterUser) (api.Result, error) {
	return c.changeConfig(ctx, configChange{entity: "users/" + sanitized(w.User), deleteEmpty: true,
		edit: func(config object, lost bool) (object, error) {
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
func altered(config object, w api.AlterUser) (next object, missing string) {
	next = object{}
	maps.Copy(next, config)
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
func isAltered(config object, w api.AlterUser) bool {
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

// sanitized returns the name of a user's znode (Kafka's Sanitizer): URL-encoded as Java does, which
// encodes the tilde, but with %20 for a space.
func sanitized(user string) string {
	return strings.NewReplacer("+", "%20", "~", "%7E").Replace(url.QueryEscape(user))
}
