package term

import (
	"baton/planner"
)

// settings returns the planner's settings, and stores that the term has them.
func (t *Term) settings() planner.Settings {
	p := t.with.Brokers.Protocols()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.decidesBy = p
	t.store.LogWrites(p.Cluster.AlterPartition())
	return p.PlannerSettings(t.with.Env.Config())
}

// ReloadSettings sends the planner the settings of the current configuration.
func (t *Term) ReloadSettings() { t.Push(planner.SettingsChanged{Settings: t.settings()}) }

// FollowProtocols sends the planner new settings if the protocol versions of the brokers have changed.
func (t *Term) FollowProtocols() {
	now := t.with.Brokers.Protocols()
	t.mu.Lock()
	outdated := t.decidesBy != now
	t.mu.Unlock()
	if outdated && t.Loaded() { // earlier settings are replaced when the cluster is loaded
		t.ReloadSettings()
	}
}
