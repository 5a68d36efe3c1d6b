package simbroker

import "baton/partition"

// SwapTopicID replaces the id in the partition.metadata of a log, and returns the previous one. No broker may run on the disk.
func (d *Disk) SwapTopicID(id partition.ID, topicID [16]byte) (was [16]byte) {
	if l, _ := d.find(id); l != nil {
		was, l.topicID = l.topicID, topicID
	}
	return was
}
