package unclean

import "testing"

func TestPolicy(t *testing.T) {
	p := Policy{Default: TakeLongest, Topics: []Rule{{"audit-*", None}, {"*-eu", TakeFirst}, {"audit-eu", WaitThenTakeLongest}, {"a.b_c", None}}}
	for _, c := range []struct {
		topic    string
		strategy Strategy
		rule     string
	}{
		{"orders", TakeLongest, ""},
		{"audit-us", None, "audit-*"},
		{"audit-", None, "audit-*"},
		{"audit", TakeLongest, ""},
		{"audit-eu", WaitThenTakeLongest, "audit-eu"}, // a rule with the topic's name takes precedence, wherever it is in the list
		{"audit-x-eu", None, "audit-*"},               // the first pattern that matches
		{"x-eu", TakeFirst, "*-eu"},
		{"a.b_c", None, "a.b_c"},
		{"axb_c", TakeLongest, ""},
	} {
		if s, rule := p.StrategyFor(c.topic); s != c.strategy || rule != c.rule {
			t.Errorf("%s: %s by %q, want %s by %q", c.topic, s, rule, c.strategy, c.rule)
		}
	}
	if s, rule := (Policy{}).StrategyFor("t"); s != None || rule != "" {
		t.Errorf("empty policy: %s by %q", s, rule)
	}
}
