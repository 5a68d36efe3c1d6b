package planner

import "baton/controller/api"

const scopeFeature = "/feature"

// enableFeatures writes /feature, as Kafka's controller does from inter-broker protocol 2.7 on; brokers watch that znode. It runs at a
// claim, and when the protocol changes. The znode must list no feature: with ZooKeeper, a broker supports none, and stops if it finds one.
func (m *Machine) enableFeatures() {
	if m.ctx.Settings.FeatureVersion == 0 { // the protocol is older than 2.7
		return
	}
	m.ctx.Write(api.EnableFeatures{Version: m.ctx.Settings.FeatureVersion}, func(r api.Result) {
		m.ctx.SetUnreadable(scopeFeature, r.Bad)
		if r.Outcome == api.Failed {
			m.ctx.WriteFailed("", "cannot create or change "+scopeFeature, r)
		}
	})
}
