package unclean

import "path"

// Strategy is the value of unclean.recovery.strategy: what the controller does if a partition is offline and none of
// its in-sync replicas is live.
type Strategy string

// The strategies.
const (
	// None: unclean.leader.election.enable decides, as in Kafka.
	None Strategy = "none"
	// TakeLongest measures the logs of all live replicas and elects the one that loses the fewest records, once that
	// is certain.
	TakeLongest Strategy = "longest"
	// WaitThenTakeLongest does the same after the in-sync replicas had some time to come online.
	WaitThenTakeLongest Strategy = "wait"
	// TakeFirst elects the first live replica, as if unclean.leader.election.enable were true.
	TakeFirst Strategy = "first"
)

// Measures reports whether the strategy measures the replicas' logs before an election.
func (s Strategy) Measures() bool { return s == TakeLongest || s == WaitThenTakeLongest }

// Policy maps topics to strategies. The zero value means None for all topics.
type Policy struct {
	Default Strategy // empty means None
	Topics  []Rule
	WaitMS  int64 // how long WaitThenTakeLongest waits
}

// Rule sets the strategy of one topic, or of all topics that match a pattern. In a pattern, * matches any text.
type Rule struct {
	Topic    string
	Strategy Strategy
}

// StrategyFor returns the strategy of a topic and the topic or pattern of the rule that sets it. A rule with the
// topic's name takes precedence, then the first pattern that matches. Otherwise it returns the default and an empty
// rule.
func (p Policy) StrategyFor(topic string) (s Strategy, rule string) {
	s = p.Default
	if s == "" {
		s = None
	}
	for _, r := range p.Topics {
		if r.Topic == topic {
			return r.Strategy, r.Topic
		}
		if rule == "" && r.Matches(topic) {
			s, rule = r.Strategy, r.Topic
		}
	}
	return s, rule
}

// Matches reports whether the rule applies to a topic.
func (r Rule) Matches(topic string) bool {
	ok, err := path.Match(r.Topic, topic) // a topic name has no slash, and a rule has no wildcard except *
	return ok && err == nil
}
