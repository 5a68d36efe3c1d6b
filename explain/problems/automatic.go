package problems

import (
	"slices"

	"baton/internal/capacity/autorepair"
)

// announceRepair says when automatic repair will replace the replicas of a cause, or why it will not.
func (s *scan) announceRepair(c *Cause, o origin) {
	var texts []string
	for _, outlook := range s.f.AutoRepair {
		if s.isAbout(outlook, o) {
			texts = append(texts, outlook.String())
		}
	}
	c.Details = append(c.Details, some(texts)...)
}

func (s *scan) isAbout(outlook autorepair.Outlook, o origin) bool {
	if outlook.Full {
		return false
	}
	if outlook.OfDisk() {
		return o.kind == logDirectory && o.broker == outlook.Broker
	}
	return o.kind == brokerForgotten && o.broker == outlook.Broker || o.kind == brokersOffline && slices.Contains(s.down, outlook.Broker)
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
