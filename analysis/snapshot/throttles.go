package snapshot

import "baton/cluster/job"

// ThrottleConfigs returns the replication throttles of the topics and the registered brokers.
func (d *Document) ThrottleConfigs() *job.Configs {
	c := &job.Configs{DefaultsApply: d.ThrottlesApply}
	c.Set(job.AllBrokers, d.Throttles)
	for i := range d.Brokers {
		c.Set(job.BrokerEntity(d.Brokers[i].ID), d.Brokers[i].Throttles)
	}
	for i := range d.Topics {
		c.Set(job.TopicEntity(d.Topics[i].Name), d.Topics[i].Throttles)
	}
	return c
}
