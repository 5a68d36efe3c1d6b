package kernel

import "baton/controller/api"

// Three records in ZooKeeper make Baton delete a log that no assignment names: an unconfirmed deletion, the logs of a forgotten broker, and
// the steps of an open job. Each is true when it is written. But after ZooKeeper was restored from a backup, the partition may have moved
// to that broker in between, and its log may be the only copy.
//
// A restore can go unnoticed (restore/restore.go), but the znodes keep their times. So the active Baton keeps /baton/brokers fresh while
// such a record exists, and a claim that finds it old deletes nothing on the word of these records. The price is that these logs also stay
// if no Baton has been active for that long.

const (
	// refreshEvery is how often the history is written while a record depends on its age.
	refreshEvery api.Millis = 2 * 60_000
	// freshFor leaves eight minutes for a failover, and for the difference between ZooKeeper's clock and Baton's.
	freshFor = refreshEvery + 8*60_000
)

// MayBeFromBackup reports whether what a claim has read may be a backup. h may be nil.
func MayBeFromBackup(h *api.BrokerHistory) bool { return h != nil && h.Age > freshFor }

// KeepFresh is called with each tick by the areas whose record in ZooKeeper could make the next Baton delete a log.
func (bh *History) KeepFresh() {
	if bh.ctx.Now-bh.savedAt >= refreshEvery {
		bh.saveAt(bh.ctx.Now)
	}
}

// IsRewritten reports whether ZooKeeper has a history of this term.
func (bh *History) IsRewritten() bool { return bh.writtenBy == thisTerm }

// DoubtJob is called when a job turns out to have been open at the claim. The doubt is stored, because the next claim finds the history
// fresh.
func (bh *History) DoubtJob() {
	if bh.doubtedAtClaim {
		bh.jobFromBackup = true
		bh.saveAt(bh.ctx.Now)
	}
}

// JobFromBackup reports whether the open job may be from a backup, so that it must neither delete nor continue a log that it finds.
func (bh *History) JobFromBackup() bool { return bh.jobFromBackup }

// EndJobDoubt is called when a job that may be from a backup has ended, or has been replaced.
func (bh *History) EndJobDoubt() {
	if bh.jobFromBackup {
		bh.jobFromBackup = false
		bh.saveAt(bh.ctx.Now)
	}
}
