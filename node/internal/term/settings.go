package term

import (
	"context"

	"baton/controller/api"
	"baton/node/internal/brokers"
)

// basis is what the planner's settings are made of.
type basis struct {
	settings  *brokers.Settings
	protocols brokers.Protocols
}

// newSettings returns the planner's settings if they have changed, and stores that the term has them. The caller holds settingsMu.
func (t *Term) newSettings() (_ api.Settings, changed bool) {
	now := basis{t.with.Brokers.Settings(), t.with.Brokers.Protocols()}
	if now == t.decidesBy {
		return api.Settings{}, false
	}
	t.decidesBy = now
	t.store.LogWrites(now.protocols.Cluster.AlterPartition())
	return now.settings.ForPlanner(now.protocols), true
}

// firstSettings returns the settings for the loaded cluster.
func (t *Term) firstSettings() api.Settings {
	t.settingsMu.Lock()
	defer t.settingsMu.Unlock()
	s, _ := t.newSettings()
	return s
}

// FollowSettings sends the planner new settings if those of the brokers or of Baton have changed. They precede all later calls.
func (t *Term) FollowSettings() {
	t.settingsMu.Lock()
	defer t.settingsMu.Unlock()
	if t.decidesBy.settings == nil { // the cluster is still being read, and gets the newest ones
		return
	}
	if s, changed := t.newSettings(); changed {
		t.Push(api.SettingsChanged{Settings: s})
	}
}

// followSettings does not leave new settings to the campaign, which may be waiting for ZooKeeper.
func (t *Term) followSettings(ctx context.Context) {
	_ = t.with.Env.Await(ctx, t.with.Brokers, func() bool {
		t.FollowSettings()
		return false
	})
}
