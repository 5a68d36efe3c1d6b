package main

import (
	"encoding/json"
	"testing"
)

func askingKRaft(t *testing.T, s script) func(string) result {
	s.controller, s.kraft = kraftID, s.online
	return asking(t, "--bootstrap-server", serveScript(t, s, "").listeners[1].Addr().String())
}

func TestKRaftQuorum(t *testing.T) {
	t.Parallel()
	const now = 1_000_000
	withVoters := func(lastFetch map[int32]int64) func(string) result {
		return askingKRaft(t, script{online: []int32{1, 2, 3}, lastFetch: lastFetch,
			topics: map[string][]scriptedPartition{"orders": {{1, []int32{1, 2, 3}, []int32{1, 2, 3}}}}})
	}
	ask := withVoters(map[int32]int64{1: now, 2: now - 500, 3: now - 4000})
	ask("status --exit-code").want(t, 0, "All is well. ")
	ask("can-stop 2").want(t, 0, "can be stopped")
	ask("can-stop 1,3").want(t, 1, "1 of 3 KRaft controllers would be left")

	for _, last := range []int64{-1, now - 6000} {
		ask = withVoters(map[int32]int64{1: now, 2: now, 9: last})
		ask("status --exit-code").want(t, 6, "Needs attention. KRaft controller 9 is offline.", "Start KRaft controller 9")
		ask("can-stop 2").want(t, 1, "their quorum needs 2", "that do not work: 9")
		ask("can-stop 3").want(t, 0, "can be stopped")
	}

	s := script{online: []int32{1, 2}, lastFetch: map[int32]int64{1: now, 2: now, 3: now}, // broker 3 has just stopped
		topics: map[string][]scriptedPartition{"orders": {{1, []int32{1, 3}, []int32{1}}}}}
	askingKRaft(t, s)("can-stop 2").want(t, 1, "their quorum needs 2", "that do not work: 3")

	ask = withVoters(map[int32]int64{1: -1, 2: -1})
	ask("status --exit-code").want(t, 0, "All is well (", "the KRaft quorum could not be read")
	ask("can-stop 2").want(t, 1, "it is unknown whether the KRaft controllers would keep their quorum")
	ask("can-stop 3").want(t, 0, "can be stopped")
}

func TestMinimumThatBrokersLeaveOutIsUnknown(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.unshown = "min.insync.replicas"
	delete(s.topics, "pair")
	for _, ask := range bothSources(t, startScript(t, s)) {
		ask("can-stop 3").want(t, 1, "min.insync.replicas is unknown", "have no number for it")
		ask("can-stop 3 --set min.insync.replicas=2").want(t, 0, "can be stopped")
	}
}

func TestBrokersAloneShowOnlyWhatApplies(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.stop(3)
	s.topics["single"], s.denied = []scriptedPartition{{-1, []int32{3}, []int32{3}}}, []string{"cluster"}
	ask := askingKRaft(t, s)
	ask("partitions").without(t, " explain").want(t, 0, "single-0", " status")
	ask("status").without(t, "://").want(t, 0, " 127.0.0.1:")
	r := ask("partitions -o json")
	if r.want(t, 0, `"missing"`, `"brokersOnly"`); !json.Valid([]byte(r.out)) {
		t.Errorf("invalid JSON: %s", r.out)
	}
}
