package verdict

import (
	"slices"

	"baton/analysis/autorepair"
)

// announceRepair says when automatic repair will replace the replicas of a cause, or why it will not.
func (s *scan) announceRepair(c *Cause, o origin) {
	var outlooks []autorepair.Outlook
	for _, outlook := range s.f.AutoRepair {
		if s.isAbout(outlook, o) && s.stillHolds(outlook) {
			outlooks = append(outlooks, outlook)
		}
	}
	c.Details = append(c.Details, some(autorepair.Describe(outlooks))...)
}

// stillHolds reports whether the replicas and the job of an outlook are still there. It is some seconds older than the cluster.
func (s *scan) stillHolds(outlook autorepair.Outlook) bool {
	hasLost := s.failedDir[outlook.Broker] || !outlook.OfDisk() && s.load[outlook.Broker].Replicas > 0
	return hasLost && (s.f.openJob() != nil || !outlook.NeedsJob())
}

func (s *scan) isAbout(outlook autorepair.Outlook, o origin) bool {
	if outlook.Full {
		return false
	}
	if outlook.OfDisk() {
		return o.kind == logDirectory && o.broker == outlook.Broker
	}
	switch o.kind {
	case brokersOffline:
		return slices.Contains(s.down, outlook.Broker)
	case catchingUp:
		return s.f.Cluster.Broker(outlook.Broker) != nil
	case brokerForgotten, brokerStalled, brokerSilent, loginRefused, replicaStuck:
		return o.broker == outlook.Broker
	}
	return false
}

// announceRelief is announceRepair for a cause about nearly full disks.
func (f *Facts) announceRelief(c Cause, disks []brokerDisk) Cause {
	var texts []string
	for _, outlook := range f.AutoRepair {
		if outlook.Full && slices.ContainsFunc(disks, func(d brokerDisk) bool { return d.broker == outlook.Broker && d.NearlyFull }) {
			texts = append(texts, outlook.String())
		}
	}
	c.Details = append(c.Details, some(texts)...)
	return c
}
