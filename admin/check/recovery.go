package check

import (
	"fmt"
	"slices"
	"strings"

	"baton/internal/phrase"
	"baton/partition/unclean"
)

// recovery reports the unclean.recovery.strategy of the topics, and rules without effect.
func (e *evaluation) recovery() {
	const item = "unclean.recovery.strategy"
	c := e.Config
	p := unclean.Policy{Default: unclean.Strategy(c.UncleanRecovery)}
	for _, t := range c.UncleanRecoveryTopics {
		p.Topics = append(p.Topics, unclean.Rule{Topic: t.Topic, Strategy: unclean.Strategy(t.Strategy)})
	}
	if p.Default == unclean.None && len(p.Topics) == 0 {
		return // unclean.leader.election.enable applies, as with Kafka's own controller
	}
	byRule := map[string][]string{}
	for _, name := range e.Topics.Names {
		_, rule := p.StrategyFor(name)
		byRule[rule] = append(byRule[rule], name)
	}
	for _, r := range p.Topics {
		item := fmt.Sprintf("%s.topics %s=%s", item, r.Topic, r.Strategy)
		switch names := byRule[r.Topic]; {
		case len(names) > 0:
			e.add(OK, item, "", "%s: %s", phrase.Count(len(names), "topic"), joinFirst(names))
		case strings.Contains(r.Topic, "*") && slices.ContainsFunc(e.Topics.Names, func(n string) bool { return r.Matches(n) }):
			e.add(Warn, item, "move it before the others, or remove it", "no effect: earlier rules match all of these topics")
		default:
			e.add(Warn, item, "correct or remove it, unless the topic will be created later", "no topic matches")
		}
	}
	if rest := byRule[""]; len(rest) > 0 || len(p.Topics) == 0 {
		own := ", unless they set unclean.leader.election.enable themselves"
		if p.Default == unclean.None {
			own = ": unclean.leader.election.enable applies"
		}
		e.add(OK, item, "", "%s for the other %s%s", p.Default, phrase.Count(len(rest), "topic"), own)
	}
}
