package archtest

import (
	"slices"
	"strings"
	"testing"
)

// areas lists the areas of the planner from top to bottom, each with those that it may call. These are all further down, so there is no circle. Machine
// is above all of them. A call through one of its methods, or through another function, counts like a direct one.
var areas = []struct{ name, calls string }{
	{"partitionAdditions", "topicCreations topicZnodes topicDeletions mutationQuotas topicWrites"},
	{"topicCreations", "topicZnodes topicIDConflicts removedTopics topicDeletions mutationQuotas topicWrites outbox"},
	{"topicZnodes", "stalls jobs returnedBrokers forgottenBrokers isrChanges newerEpochs topicIDConflicts passedOver removedTopics " +
		"leaderElections logComparisons reassignments leaderless suspicions " +
		"stateRestores topicDeletions brokerHistory shutdowns stuckISRs logStarts topicConfigs scheduler topicWrites outbox"},
	{"forgetCommands", "jobs passedOver logComparisons reassignments topicDeletions brokerHistory forgottenBrokers scheduler " +
		"returnedBrokers decisionRecord outbox"},
	{"returnedBrokers", "passedOver removedTopics logComparisons reassignments topicDeletions forgottenBrokers decisionRecord outbox"},
	{"brokerResponses", "newerEpochs topicIDConflicts passedOver reassignments topicDeletions scheduler decisionRecord stateReads outbox"},
	{"isrChanges", "stalls rules reassignments stuckISRs scheduler decisionRecord notifications stateReads topicWrites outbox"},
	{"newerEpochs", "stateRestores scheduler measurements outbox"},
	{"rules", "stalls jobs forgottenBrokers drains shutdowns stateRestores leaderElections logComparisons reassignments uncleanRecovery " +
		"suspicions logStarts topicConfigs scheduler decisionRecord topicWrites outbox"},
	{"jobs", "leaderElections reassignments brokerHistory logStarts topicConfigs scheduler topicWrites"},
	{"topicIDConflicts", "forgottenBrokers removedTopics stateRestores scheduler topicWrites outbox"},
	{"drains", "stalls leaderElections topicDeletions logStarts scheduler decisionRecord"},
	{"uncleanRecovery", "logComparisons leaderless scheduler"},
	{"passedOver", "forgottenBrokers logComparisons measurements outbox"},
	{"removedTopics", "stateRestores reassignments outbox"},
	{"stateRestores", "scheduler topicWrites"},
	{"leaderElections", "stalls suspicions topicDeletions scheduler stateReads outbox"},
	{"logComparisons", "forgottenBrokers leaderless brokerHistory topicConfigs scheduler measurements outbox"},
	{"reassignments", "topicDeletions brokerHistory scheduler stateReads topicWrites outbox"},
	{"leaderless", "brokerHistory"},
	{"stalls", "topicConfigs scheduler decisionRecord"},
	{"suspicions", "topicConfigs scheduler decisionRecord outbox"},
	{"topicDeletions", "brokerHistory scheduler mutationQuotas topicWrites outbox"},
	{"brokerHistory", "scheduler"},
	{"shutdowns", "scheduler decisionRecord stateReads topicWrites outbox"},
	{"stuckISRs", "topicConfigs scheduler measurements outbox"},
	{"logStarts", "scheduler"},
	{"topicConfigs", "scheduler"},
	{"forgottenBrokers", "decisionRecord"},
	{"scheduler", "decisionRecord"},
	{"decisionRecord", ""},
	{"measurements", ""},
	{"mutationQuotas", ""},
	{"notifications", ""},
	{"stateReads", ""},
	{"topicWrites", ""},
	{"outbox", ""},
}

// messages are the types that areas hand to each other. They belong to none.
var messages = []string{"brokerProgress", "change", "comparisonFindings", "count", "deletionChange", "itemsCall", "mutations", "outcome", "refusal", "replica"}

// TestAreas: an area calls only what the list allows, and only its own methods use its state.
func TestAreas(t *testing.T) {
	p := loadPlanner(t, "")
	for _, v := range p.violations() {
		t.Error(v)
	}
	for i, a := range areas {
		for callee := range strings.FieldsSeq(a.calls) {
			if !slices.ContainsFunc(areas[i+1:], func(b struct{ name, calls string }) bool { return b.name == callee }) {
				t.Errorf("%s may call %s, which is not below it in the list", a.name, callee)
			}
			if p.calls(a.name)[callee] == "" {
				t.Errorf("%s does not call %s any more: remove it from the list", a.name, callee)
			}
		}
	}
}

// TestAreasFindsViolations plants one of each kind.
func TestAreasFindsViolations(t *testing.T) {
	for body, want := range map[string]string{
		"func (le *leaderElections) planted() { le.m.scheduler.sliced = true }":    "uses the field sliced, which belongs to scheduler",
		"func (m *Machine) planted() int { return m.leaderElections.activeCount }": "uses the field activeCount, which belongs to leaderElections",
		"func planted(m *Machine) { s := &m.scheduler; s.pendingRemoved = nil }":   "uses the field pendingRemoved, which belongs to scheduler",
		"func (dr *drains) planted(c *change) int { return c.election.active }":    "uses the field active, which belongs to leaderElections",
		"func planted(w *work) { w.recovery = nil }":                               "uses the field recovery, which belongs to uncleanRecovery",
		"func (sc *scheduler) planted() { sc.m.drains.tick() }":                    "scheduler calls drains",
		"func (sc *scheduler) planted() { sc.m.tick() }":                           "scheduler calls drains",
		"func (sc *scheduler) planted(c *change) { _ = c.election.open }":          "scheduler calls leaderElections",
		"func (sc *scheduler) planted() { sc.sliced = true }":                      "",
	} {
		if got := strings.Join(loadPlanner(t, body).violations(), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: found %q, want %q", body, got, want)
		}
	}
}

// TestOutboxCallsNoArea: it cannot import the planner, and nothing that the planner gives it is a function.
func TestOutboxCallsNoArea(t *testing.T) {
	for _, name := range loadPlanner(t, "").functionsGivenToOutbox() {
		t.Errorf("outbox.%s is a function or has methods: pass a value, or return a fact", name)
	}
}

// TestMachineIsSmall: what belongs to one responsibility of the controller has an area of its own.
func TestMachineIsSmall(t *testing.T) {
	const most = 20
	others := 0
	for f := range loadPlanner(t, "").fieldsOf("Machine") {
		switch {
		case !isArea(f.Type()):
			others++
		case f.Embedded():
			t.Errorf("planner.Machine embeds the area %s: other code could use its fields unnoticed", f.Name())
		}
	}
	if others > most {
		t.Errorf("planner.Machine has %d fields besides its areas, more than %d: add a field to an area, or an area", others, most)
	}
}
