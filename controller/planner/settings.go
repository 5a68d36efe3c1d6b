package planner

import (
	"reflect"

	"baton/controller/api"
)

// settingsChanged applies new settings to what was decided by the old ones, or has waited for these.
func (m *Machine) settingsChanged(s api.Settings) {
	before := m.ctx.Settings
	m.begin(s)
	m.ctx.BrokerSettings.Replaced()
	m.followAnswers()
	if reflect.DeepEqual(values(before), values(s)) { // as after most registrations, which must not cost a look at each offline partition
		return
	}
	if s.FeatureVersion != before.FeatureVersion {
		m.enableFeatures()
	}
	if s.RebalanceEvery != before.RebalanceEvery {
		m.leaderElections.IntervalChanged()
	}
	if s.DeleteTopics != before.DeleteTopics {
		for _, name := range m.topicDeletions.Marked() {
			m.topicZnodes.UpdateSuspension(m.ctx.Image.Topic(name))
		}
		m.topicDeletions.RecheckAll()
	}
	m.suspicions.SettingsChanged()
	m.ctx.Scheduler.RecheckLeaderless()
}

// values returns settings without who has reported them, and when.
func values(s api.Settings) api.Settings {
	if s.Answers != nil {
		s.Answers = &api.Answers{LowestMinISR: s.Answers.LowestMinISR}
	}
	return s
}

// followAnswers continues what has waited for the settings of the registered brokers.
func (m *Machine) followAnswers() {
	answered := m.ctx.BrokerSettings.Update()
	if m.ctx.TopicConfigs.FollowBrokers() || answered {
		m.ctx.TopicConfigs.RecheckIfUnclean()
	}
	if answered {
		m.topicDeletions.RecheckAll()
	}
}
