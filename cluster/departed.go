package cluster

// DepartedBrokers returns the ids that have no registration, no replica and no mark any more, in no particular order.
func (im *Image) DepartedBrokers() (ids []int32) {
	for id, m := range im.brokers.byID {
		if *m == (brokerInfo{registeredAt: m.registeredAt}) && im.HostedBy(id).Len() == 0 {
			ids = append(ids, id)
		}
	}
	for id, slots := range im.hosted {
		if slots.Len() == 0 && im.brokers.byID[id] == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// DropBroker frees the memory for one of the DepartedBrokers.
func (im *Image) DropBroker(id int32) {
	delete(im.hosted, id)
	delete(im.brokers.byID, id)
	if id >= 0 && int(id) < len(im.brokers.lowIDs) {
		im.brokers.lowIDs[id] = nil
	}
}
