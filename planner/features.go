package planner

// EnableFeatures makes sure that /feature exists and is enabled, without features and in JSON version Version or higher. If its content does not allow
// that, the result is Failed, with Bad.
type EnableFeatures struct{ Version int32 }

func (EnableFeatures) write() {}

const scopeFeature = "/feature"

// enableFeatures creates /feature without features, because no broker supports one with ZooKeeper. A broker stops itself if it finds a finalized feature
// there.
func (m *Machine) enableFeatures() {
	if m.settings.FeatureVersion == 0 {
		return
	}
	m.write(EnableFeatures{Version: m.settings.FeatureVersion}, func(r Result) {
		m.setUnreadable(scopeFeature, r.Bad)
		if r.Outcome == Failed {
			m.writeFailed("", "cannot create or change "+scopeFeature, r)
		}
	})
}
