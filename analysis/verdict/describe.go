package verdict

import (
	"fmt"
	"slices"
	"strings"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/phrase"
)

// describe fills in the texts of a problem. Only the problems that are returned need them.
func (s *scan) describe(g *Problem) {
	switch g.Kind {
	case Offline:
		g.Title = g.subject() + verb(g.Partitions, " has no leader", " have no leader")
		g.Effect = "Clients cannot write or read."
		if p := g.first; plain(g.firstTopic, p) && !s.anyInSync(p) {
			s.describeOffline(g)
		} else {
			s.describeSpecial(g)
		}
		if s.origin(g.firstTopic, g.first, s.d.Health(g.firstTopic, g.first)).kind == rollingRestart {
			g.Solutions = []explain.Action{awaitRestart(s.restart.Step()...)}
		}
	case UnderMinISR:
		g.Title = g.subject() + verb(g.Partitions, " rejects writes with acks=all", " reject writes with acks=all")
		g.Effect = "Producers with acks=all get errors. Consumers still work."
		s.describeLagging(g, "writes with acks=all succeed again")
	case UnderReplicated:
		g.Title = g.subject() + verb(g.Partitions, " lacks in-sync replicas", " lack in-sync replicas")
		g.Effect = "Fewer replicas have the newest records, so another failure could stop clients."
		s.describeLagging(g, "all replicas are in sync again")
	case NotPreferred:
		g.Title = g.subject() + verb(g.Partitions, " is not led by the preferred leader", " are not led by their preferred leader")
		g.Effect = "Some brokers have more work than others."
		g.Cause = "The preferred leader is in sync, and has not been elected yet."
		g.Solutions = []explain.Action{{Do: "Elect the preferred leaders", Then: "leadership is balanced again", Command: phrase.Command("elect preferred --all-topic-partitions")}}
	}
}

// describeOffline describes partitions whose in-sync replicas are all offline.
func (s *scan) describeOffline(g *Problem) {
	p := g.first
	g.Brokers = slices.Sorted(slices.Values(p.ISR))
	where := brokerNames(g.Brokers)
	switch {
	case len(p.Replicas) == 1:
		g.Cause = fmt.Sprintf("The only replica is on %s, %s.", where, s.whyOffline(p, g.Brokers))
	case len(g.Brokers) == 1:
		g.Cause = fmt.Sprintf("The only in-sync replica is on %s, %s.", where, s.whyOffline(p, g.Brokers))
	default:
		g.Cause = fmt.Sprintf("The in-sync replicas are on %s, %s.", where, s.whyOffline(p, g.Brokers))
	}
	otherLogs, startEmpty := s.stepsBeyond(g.firstTopic, p)
	if g.Solutions = append(s.withoutElection(g), otherLogs...); s.allForgotten(p.Replicas) {
		g.Solutions = append(g.Solutions, startEmpty...)
	}
	if !s.candidates(p) {
		if len(p.Replicas) > 1 {
			g.Cause += " No other replica is online."
		}
		return
	}
	g.Cause += " Other replicas are online, but lack records."
	if s.registered(p.Leader) { // it accepts no connections, and no election replaces it until its ZooKeeper session expires
		return
	}
	if i := slices.IndexFunc(g.Brokers, s.mayForget); i >= 0 {
		g.Solutions = append(g.Solutions, s.forgetStep(g.Brokers[i], true))
	}
	elect := explain.Action{Do: "Elect a replica that is not in sync", Then: fmt.Sprintf("loses the records that only %s has; the command first shows how many", where), Loses: true,
		Command: phrase.Command("elect unclean %s --candidate longest", phrase.Quote(g.Examples[0]))}
	if len(g.Brokers) > 1 {
		elect.Then = fmt.Sprintf("loses the records that only %s have; the command first shows how many", where)
	}
	if g.Partitions > 1 {
		elect.Command = phrase.Command("elect unclean --offline --candidate longest")
	}
	g.Solutions = append(g.Solutions, elect)
}

// withoutElection returns the solutions for offline partitions that need no online replica. None is to start a forgotten broker.
func (s *scan) withoutElection(g *Problem) []explain.Action {
	p, brokers, then := g.first, g.Brokers, "loses nothing"
	if s.needsOtherReplica(p) {
		brokers, then = p.Replicas, explain.ForgetAfterStart(g.Brokers[0])
	}
	out := []explain.Action{}
	for _, id := range brokers {
		if i := slices.IndexFunc(s.newIDs, func(n explain.NewID) bool { return n.Old == id }); i >= 0 {
			out = append(out, asSteps("", []explain.Action{s.newIDs[i].Action()})...)
		}
		if !s.isForgotten(id) {
			out = append(out, s.repair(p, id, then))
		}
	}
	return out
}

// whyOffline says why replicas on some brokers are offline.
func (s *scan) whyOffline(p *snapshot.Partition, ids []int32) string {
	failed := 0
	for _, id := range ids {
		if s.registered(id) && slices.Contains(p.FailedDirs, id) {
			failed++
		}
	}
	switch {
	case failed > 0 && len(ids) == 1:
		return "whose log directory has failed"
	case failed > 0:
		return "which are offline or have failed log directories"
	case len(ids) == 1 && s.d.BrokerState(ids[0]).Is(brokerstate.ShuttingDown):
		return "which is shutting down"
	case len(ids) == 1 && s.registered(ids[0]):
		return "which accepts no connections"
	case len(ids) == 1:
		return "which is offline"
	}
	return "which are offline"
}

// repair is what brings the replica on a broker online again.
func (s *scan) repair(p *snapshot.Partition, id int32, then string) explain.Action {
	switch {
	case s.registered(id) && slices.Contains(p.FailedDirs, id):
		return stopping(id, explain.Action{Do: fmt.Sprintf("Repair the log directory of broker %d and restart it", id), Then: then})
	case s.restart.Restarts(id):
		return awaitRestart(id)
	case s.registered(id): // its process has ended
		return explain.Action{Do: fmt.Sprintf("Restart broker %d", id), Then: then}
	}
	return explain.Action{Do: fmt.Sprintf("Start broker %d", id), Then: then}
}

// describeSpecial describes partitions with a more complicated cause by the explanation of the first one.
func (s *scan) describeSpecial(g *Problem) {
	if g.Brokers = slices.Sorted(slices.Values(g.first.ISR)); s.registered(g.first.Leader) {
		g.Brokers = []int32{g.first.Leader}
	}
	e, err := explain.Partition(s.d, g.firstTopic.Name, g.first.Number)
	if err != nil {
		g.Cause, g.Solutions = sentence(err.Error()), []explain.Action{}
		return
	}
	g.Cause = sentence(e.Summary)
	g.Solutions = e.Actions
	for i := range g.Solutions {
		g.Solutions[i].Do = upper(g.Solutions[i].Do)
	}
}

// describeLagging describes partitions with a leader whose replicas are not all in sync.
func (s *scan) describeLagging(g *Problem, then string) {
	p := g.first
	g.Brokers = slices.Clone(s.missingBrokers(p))
	stuck, isStuck := s.stuck(g.firstTopic, p)
	switch {
	case len(g.Brokers) > 0:
		g.Cause = fmt.Sprintf("Replicas are on %s, %s.", brokerNames(g.Brokers), s.whyOffline(p, g.Brokers))
		for _, id := range g.Brokers {
			if s.isForgotten(id) || s.replaces(id) {
				g.Solutions = append(g.Solutions, s.replaceSteps("", id)...)
			} else {
				g.Solutions = append(g.Solutions, s.repair(p, id, then+" when it has caught up"))
			}
		}
	case len(p.ISR) == len(p.Replicas):
		g.Cause = "They have fewer replicas than min.insync.replicas."
		g.Solutions = []explain.Action{{Do: "Add replicas, or reduce min.insync.replicas", Then: then}}
	case isStuck:
		g.Brokers = slices.Sorted(slices.Values([]int32{stuck.Follower, p.Leader}))
		g.Cause = stuckTitle(stuck.Follower, p.Leader) + "."
		g.Solutions = []explain.Action{{Do: "Read the logs of " + brokerNames(g.Brokers) + ", and repair the connection that fails", Then: then}}
	default:
		g.Cause = "All brokers with replicas are online, and the replicas are catching up."
		g.Solutions = []explain.Action{{Do: "Wait", Then: then + " when the replicas have caught up"}}
	}
}

// sentence makes a text a sentence.
func sentence(text string) string {
	if text == "" {
		return ""
	}
	return upperWord(text) + "."
}

// lower makes a sentence that begins with a verb part of another one.
func lower(text string) string { return strings.ToLower(text[:1]) + text[1:] }

func upper(text string) string {
	if text == "" {
		return text
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
