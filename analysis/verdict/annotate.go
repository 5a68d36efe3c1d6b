package verdict

import (
	"slices"

	"baton/analysis/snapshot"
	"baton/isr"
)

// Annotate adds to f.Cluster what the verdict knows and ZooKeeper does not show. So `can-stop` and `restart-order` judge a snapshot by the
// same facts, also one that was saved or has come from another Baton.
func Annotate(f *Facts) {
	f.inferFailedDirs()
	f.annotate(f.Cluster)
}

// annotate adds the facts about brokers and their surroundings to f.Cluster, or to a copy of it.
func (f *Facts) annotate(d *snapshot.Document) {
	for i := range d.Brokers {
		b, facts := &d.Brokers[i], f.Brokers[d.Brokers[i].ID]
		if f.Stalls.Of(b.ID) != nil {
			b.Stalled = true
		}
		if _, is := f.crashing(b.ID); is {
			b.Crashing = true
		}
		switch {
		case f.lacksSession(b.ID):
			b.Unresponsive = "has a registration that no session holds"
		case !f.refusesSince(b.ID).IsZero():
			b.Unresponsive = "accepts no connections, so its process has probably ended"
		case facts.Silent.IsZero() || facts.New.Since.IsZero() && f.Now.Sub(facts.Silent) < leaderPatience:
			b.NoNewConnection = shorten(facts.New.Why, maxText)
		case facts.New.Refused:
			b.Unresponsive = "refuses Baton's login"
		default:
			b.Unresponsive = f.noAnswer()
		}
	}
	if f.Control == nil {
		return
	}
	d.Cautions = append(d.Cautions, f.newRegistrations()...)
	blockers := f.blockers()
	for _, c := range slices.Concat(blockers, f.risks(blockers)) {
		f.doubtSilence(&c)
		switch text := c.verdict() + " " + sentence(c.Steps[0].Do); {
		case c.blocks:
			d.Obstacles = append(d.Obstacles, text)
		case c.Kind == zooKeeperServer:
			d.Cautions = append(d.Cautions, text)
		}
	}
	if len(d.Unreadable) > 0 || len(f.invalid(BadZnode.isRegistration)) > 0 {
		d.Obstacles = append(d.Obstacles, "The registration of a broker is invalid, and a broker that starts ends when it reads that. "+
			"Correct the znode that `baton status` names.")
	}
	d.Obstacles = append(d.Obstacles, f.unreadTopics()...)
}

// inferFailedDirs marks the replicas that are probably in a failed log directory, while Baton only watches. Brokers tell only the
// controller which ones are, and that removes them from the ISR, or leaves the partition without a leader.
func (f *Facts) inferFailedDirs() {
	for _, b := range f.Cluster.Brokers {
		if !f.Brokers[b.ID].FailedDir {
			continue
		}
		for _, p := range f.Cluster.AllPartitions() {
			out := p.Leader == isr.NoLeader || !slices.Contains(p.ISR, b.ID)
			if out && !p.New && slices.Contains(p.Replicas, b.ID) && !slices.Contains(p.Offline, b.ID) {
				p.FailedDirs, p.Offline = append(slices.Clip(p.FailedDirs), b.ID), append(slices.Clip(p.Offline), b.ID)
			}
		}
	}
}
