package verdict

import (
	"fmt"
	"slices"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/internal/phrase"
	"baton/partition"
)

// This file has the causes that follow from the leaders' own answers. Package leaders has the rule.

const leaderRefuses = "leader-refuses"

// refuses reports whether the refusal of its leader is what a partition suffers from. A silent broker has its own cause.
func (s *scan) refuses(p *snapshot.Partition) bool {
	return p.Refusal != "" && s.d.LeaderOnline(p) && !s.isSilent(p.Leader) && !s.isStalled(p.Leader)
}

// refusingLeader describes the partitions that a broker should lead, and does not. first is the first of them.
func (s *scan) refusingLeader(c *Cause, id int32, first partition.ID) {
	c.Title = fmt.Sprintf("Broker %d refuses to lead %s", id, subject(c.Effects.Offline, c.Examples))
	c.summary = c.Title + "."
	name, source := shorten(first.String(), maxText), "ZooKeeper names"
	if s.d.BrokersOnly != "" {
		source = "The brokers' metadata names"
	}
	c.Details = append(c.Details, fmt.Sprintf("%s it as the leader, but it answers %s for %s.", source,
		s.d.Topic(first.Topic).Partition(first.Number).Refusal, name),
		"It has not been sent the state, its log directory has failed, or it rejects the state, for example because its log has "+
			"another topic id.")
	if c.Effects.Offline > 1 {
		c.Details = append(c.Details, "Affected: "+phrase.Some(c.Examples, maxExamples, c.Effects.Offline)+".")
	}
	c.Steps = step("Read in state-change.log of "+s.place(id)+" why it does not lead "+name, "delete no log: it may be the only copy", "")
	if !s.d.UnderBaton() && s.d.Controller.Kind != snapshot.KRaftController && s.d.Migration == "" {
		c.Steps = append(c.Steps, explain.Action{Do: "If it lacks the state or has another topic id, give the role to a running Baton",
			Then: "Baton sends all states again, and can continue with such logs", Command: takeoverCommand})
	}
	c.Steps = append(c.Steps, stopping(id, explain.Action{Do: "If that log shows no reason, restart " + s.place(id),
		Then: "it is then sent all states again"}))
}

// unknownLeaders names the brokers of which it is unknown whether they lead, unless another cause says that they cannot be asked.
func (s *scan) unknownLeaders() (out []Cause) {
	unconfirmed := map[int32][]string{}
	for t, p := range s.d.AllPartitions() {
		if p.Unconfirmed {
			unconfirmed[p.Leader] = append(unconfirmed[p.Leader], partition.ID{Topic: t.Name, Number: p.Number}.String())
		}
	}
	for _, b := range s.d.Brokers {
		// A broker that refuses Baton's login or only new connections may serve its clients. One whose process has ended does not.
		facts := s.f.Brokers[b.ID]
		mayServe := facts.New.Refused || !facts.New.Since.IsZero() && facts.Silent.IsZero()
		if s.isDown(b.ID) || s.isSilent(b.ID) || s.isStalled(b.ID) || mayServe {
			continue
		}
		c, names := Cause{Kind: unknownState, Impact: Unknown}, unconfirmed[b.ID]
		switch leads := s.load[b.ID].Leaders; {
		case b.SilentLeader != "" && leads > 0:
			c.Title = fmt.Sprintf("It is unknown whether broker %d leads its %s", b.ID, phrase.Many(leads, "partition"))
			c.Details = []string{shorten("It was asked for their offsets, without success: "+b.SilentLeader, maxText) + "."}
			c.Steps = append(step(s.f.checkConnection(b.ID), "", ""), s.restartIfHung(b.ID))
		case len(names) > 0:
			c.Examples = slices.Clone(names[:min(len(names), maxExamples)])
			c.Title = fmt.Sprintf("It is unknown whether broker %d leads %s", b.ID, subject(len(names), names))
			c.Details = []string{"It has not confirmed that since an outage, or since Baton has started."}
			c.Steps = step("Look again in a few seconds", "", "")
		default:
			continue
		}
		out = append(out, c)
	}
	return out
}
