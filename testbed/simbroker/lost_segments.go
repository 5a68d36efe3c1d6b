package simbroker

import "baton/partition"

// LoseOldest removes the records before an offset from a log, like an operator who deletes segments. No broker may run on the disk.
func (d *Disk) LoseOldest(id partition.ID, before int64) {
	if l, _ := d.find(id); l != nil {
		l.purge(min(before, l.end()))
		l.checkpoint = max(l.checkpoint, l.start)
	}
}
