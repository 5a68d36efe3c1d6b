package operate

import (
	"fmt"
	"time"

	"go.uber.org/zap"

	"baton/admin"
	"baton/node/internal/record"
)

// Reload reads the configuration again and applies the settings that need no restart.
func (c *Commands) Reload(req admin.Request) (applied, needsRestart []string, err error) {
	c.reloading.Lock()
	defer c.reloading.Unlock()
	begun := time.Now()
	defer recordResult(&err, func() {
		what := fmt.Sprintf("config reload: applied %s; need a restart: %s", record.Some(applied), record.Some(needsRestart))
		c.Journal.Command(what, req, begun, err)
	})
	if c.Load == nil {
		return nil, nil, admin.Refused("nothing was changed: this Baton was not started from a configuration file")
	}
	next, err := c.Load()
	if err != nil {
		return nil, nil, err
	}
	now := c.Env.Config()
	reloadable, others := now.Reloadable(next)
	merged := now.Reload(next)
	c.Apply(merged)
	c.Security.Reload(next)
	if merged.LogLevel != now.LogLevel { // otherwise a level that was set at run time stays
		if err := c.Level.UnmarshalText([]byte(merged.LogLevel)); err != nil {
			return nil, nil, err
		}
	}
	if t := c.Role.State().Term; t != nil { // even if its lease has expired: ZooKeeper may confirm the session again
		t.FollowSettings()
	}
	for _, change := range reloadable {
		applied = append(applied, change.String())
		c.Env.Log.Info("configuration changed", zap.Stringer("key", change))
	}
	for _, change := range others {
		needsRestart = append(needsRestart, change.String())
		c.Env.Log.Warn("configuration change needs a restart", zap.Stringer("key", change))
	}
	c.Campaign.Wake()
	return applied, needsRestart, nil
}
