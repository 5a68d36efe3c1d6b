package job

// Each change of a throttle leaves a notification in /config/changes for 15 minutes. After each new one, every broker reads all of them
// again, one by one, and applies no other change meanwhile: no throttle, quota or password. Times are in milliseconds.

const (
	// Jobs may make notificationBurst notifications at once, and then one in each notificationEvery. That is maxNotifications in 15 minutes.
	notificationBurst = 300
	notificationEvery = 1_500
	maxNotifications  = notificationBurst + 15*60_000/notificationEvery

	// readNotification is what a broker may need for each notification. It needs 1.5 ms if ZooKeeper is half a millisecond away. The fixed
	// waits of a job include the time for fewNotifications.
	readNotification = 5
	fewNotifications = 100

	// briefCopy is in seconds. Kafka's throttle is a mean over eleven seconds, so it lets as much pass at once.
	briefCopy = 8
)

// BriefBelow returns the size below which a copy needs no throttle while notifications are scarce. Its start keeps to the rate instead.
func BriefBelow(rate int64) int64 { return max(min(rate, unlimited)*briefCopy, SmallReplica) }

// Need says how much a notification is worth, as the part of the burst that it has to leave for more important ones.
type Need int64

// The needs. The removal of a throttle has none, because it never waits.
const (
	Essential Need = 0                         // a receiver would be idle, or a partition would lack a replica
	Useful    Need = notificationBurst / 3     // another copy beside those that run
	Optional  Need = notificationBurst * 2 / 3 // the job keeps its rate without it
)

// Notifications is the notification budget of jobs, and knows how long they delay the brokers. The zero value allows a whole burst.
type Notifications struct {
	count   int
	counted bool
	paidAt  int64 // when a whole burst is allowed again
}

// Count notes the length of /config/changes. Those of the first count may be a previous controller's, so a failover allows no new burst.
func (n *Notifications) Count(now int64, count int) {
	if !n.counted {
		n.Spend(now, min(max(count+notificationBurst-maxNotifications, 0), notificationBurst))
	}
	n.count, n.counted = count, true
}

// Spend notes new notifications of a job.
func (n *Notifications) Spend(now int64, count int) {
	n.paidAt = max(n.paidAt, now) + int64(count)*notificationEvery
}

// Allow reports whether another notification may follow those that are planned already.
func (n *Notifications) Allow(now int64, planned int, need Need) bool {
	return notificationBurst-max(n.paidAt-now, 0)/notificationEvery-int64(planned) > int64(need)
}

// Delay returns how much longer than usual a broker may need to apply a change.
func (n *Notifications) Delay() int64 {
	return int64(max(n.count-fewNotifications, 0)) * readNotification
}

// TimeFor returns how long it takes until the budget allows some throttled steps. Each adds its entries to a list, and removes them.
func (n *Notifications) TimeFor(now int64, steps int) int64 {
	return max(min(max(n.paidAt-now, 0)-notificationBurst*notificationEvery, 0)+2*int64(steps)*notificationEvery, 0)
}
