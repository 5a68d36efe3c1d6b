package simbroker

import "baton/partition"

// SwapTopicID replaces the id in the partition.metadata of a log, and returns the previous one. No broker may run on the disk.
func (d *Disk) SwapTopicID(id partition.ID, topicID [16]byte) (was [16]byte) {
	if l, _ := d.find(id); l != nil {
		was, l.topicID = l.topicID, topicID
	}
	return was
}

// SwapTopicID does that to the open log of a running broker. It then behaves as if ZooKeeper and the metadata had got another id.
func (b *Broker) SwapTopicID(id partition.ID, topicID [16]byte) (was [16]byte) {
	if p, err := b.running(); err == nil {
		was, _ = await(p, func(reply func([16]byte)) { reply(p.opts.Disk.SwapTopicID(id, topicID)) })
	}
	return was
}
