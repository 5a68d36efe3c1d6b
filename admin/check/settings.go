package check

import (
	"slices"
	"strings"

	"baton/admin/facts"
	"baton/analysis/snapshot"
	"baton/config"
)

// settings looks at what follows from the brokers' settings.
func (e *evaluation) settings() {
	e.barriers()
	e.clusterWide()
	e.fewerServers()
	e.authorizers()
	e.protection()
}

// clusterWide says where the cluster-wide settings are from, and in which of them Baton does not behave like each broker.
func (e *evaluation) clusterWide() {
	const item = "settings"
	var answers []config.Answer
	for _, b := range e.reported().Brokers {
		answers = append(answers, b.Answer())
	}
	cl := e.Config.Cluster(answers)
	for _, d := range facts.Differences(cl) {
		e.add(Warn, d.Key, d.Fix(), "%s", d.Text())
	}
	e.internalTopics(facts.InternalFactors(answers, len(e.Brokers)))
	switch {
	case cl.Denied && len(e.Config.Unstated()) == 0:
		e.add(Warn, item, "keep Baton's files up to date, or let it read the settings", "%s", facts.FilesCount)
	case len(answers) > 0 && !cl.Denied && len(cl.Differences) == 0:
		e.add(OK, item, "", "Baton takes the cluster-wide settings from the brokers, which agree")
	}
}

func (e *evaluation) internalTopics(factors map[string]int) {
	for _, t := range snapshot.InternalTopics {
		if n := len(e.Brokers); factors[t.Name] > 0 && !slices.Contains(e.Topics.Names, t.Name) {
			e.add(Warn, t.FactorKey, t.Fix(n), "%s", t.Shortage(factors[t.Name], n))
		}
	}
}

func isSet(v string) bool { return strings.TrimSpace(v) != "" }
