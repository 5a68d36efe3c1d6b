package check

import (
	"testing"

	"baton/config"
)

func TestBarriers(t *testing.T) {
	const class = "org.example.Policy"
	set := func(key, value string, sets ...string) func(*Facts) {
		return func(f *Facts) { f.Brokers[1].Configs[key], f.Config = value, parse(t, sets...) }
	}
	evaluateEach(t, map[string]spoiled{
		"a policy on one broker": {set(config.PolicyKey, class), []string{"fail " + config.PolicyKey + ": " + class + " on broker 2"}},
		"it is given up":         {set(config.PolicyKey, class, config.IgnoredPoliciesKey+"="+class), nil},
		"another one is given up": {set(config.PolicyKey, class, config.IgnoredPoliciesKey+"=org.example.Old"),
			[]string{"fail " + config.PolicyKey + ": cannot enforce"}},
		"a policy for changes": {set("alter.config.policy.class.name", class), nil},
		"placement constraints that the broker does not show": {func(f *Facts) { f.Brokers[0].Unshown = []string{config.PlacementKey} },
			[]string{"fail " + config.PlacementKey + ": set on broker 1"}},
	})
}

func TestFilesStandForBrokersThatHideTheirSettings(t *testing.T) {
	hidden := Reported{Denied: true, Brokers: []Broker{{Denied: true}}}
	has := func(kind BarrierKind, sets ...string) bool {
		for _, b := range hidden.Barriers(parse(t, sets...)) {
			if b.Kind == kind {
				return true
			}
		}
		return false
	}
	stated := []string{config.UncleanKey + "=false", config.MinISRKey + "=2", "delete.topic.enable=true", "auto.create.topics.enable=true",
		"auto.leader.rebalance.enable=true", "num.partitions=1", "default.replication.factor=3", config.ProtocolKey + "=3.9"}
	if !has(HiddenBarrier) || !has(HiddenBarrier, stated[1:]...) || has(HiddenBarrier, stated...) {
		t.Error("Baton's file has to state all eight settings, and no more")
	}
	if has(PolicyBarrier) || !has(PolicyBarrier, config.PolicyKey+"=org.example.Policy") {
		t.Error("a policy in Baton's files has to be a barrier")
	}
}

func TestFailuresAgainstATakeover(t *testing.T) {
	f := healthy(t)
	f.Brokers[0] = Broker{Broker: f.Brokers[0].Broker, Addr: "10.0.0.1:9092", Err: "i/o timeout"}
	if r := Evaluate(f); len(r.Harmful(true)) != 1 || len(r.Harmful(false)) != 0 {
		t.Errorf("an unreachable broker counts only against replacing a controller that works: %+v", r.Findings)
	}
	f.Brokers[1].Configs[config.PolicyKey] = "org.example.Policy"
	if harmful := Evaluate(f).Harmful(false); len(harmful) != 1 || harmful[0].Item != config.PolicyKey {
		t.Errorf("a policy always counts: %+v", harmful)
	}
}

func TestListenerThatNoBrokerHas(t *testing.T) {
	evaluateEach(t, map[string]spoiled{"it was removed": {func(f *Facts) {
		for i := range f.Brokers {
			f.Brokers[i].Endpoints = f.Brokers[i].Endpoints[:1]
		}
	}, []string{"warn listener CLIENT: no registered broker has it"}}})
}
