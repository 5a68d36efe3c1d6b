package verdict

import (
	"slices"
	"strings"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/internal/phrase"
)

// The verdict says only what is known, and advises only what works with the controller and the source that the cluster has.

// missingKnowledge returns a cause for each thing that could not be read. So the headline is at best Unknown, whatever else is wrong.
func (f *Facts) missingKnowledge(known []Cause) (out []Cause) {
	d := f.Cluster
	if d == nil {
		return nil
	}
	if f.NoBrokerAnswers != "" { // brokers stay registered for a while after they have ended
		c := Cause{Kind: unknownState, Impact: Unknown, Title: "No broker could be asked",
			Details: []string{sentence(shorten(f.NoBrokerAnswers, maxText))},
			Steps:   step("Run this command from a host and with a login that the brokers accept", "", "")}
		if len(known) == 0 {
			c.Title = "ZooKeeper shows no problem, but no broker could be asked"
		}
		return []Cause{c}
	}
	// A running Baton leaves out the healthy partitions, so there the minimum counts for none of them.
	matters := func(p *snapshot.Partition) bool {
		return p.Leader >= 0 && (d.Controller.FromAddress || len(p.ISR) < len(p.Replicas))
	}
	for _, m := range slices.Concat(d.MissingState(), d.MissingMinISR(matters), f.missingDisks()) {
		out = append(out, Cause{Kind: unknownState, Impact: Unknown, Title: "It is unknown " + m.What,
			Details: []string{strings.TrimSuffix(shorten(upperWord(m.Why), maxText), ".") + "."}, Steps: step(upper(m.First), "", "")})
	}
	return out
}

// upperWord is upper for a text that may begin with the name of a setting.
func upperWord(text string) string {
	if word, _, _ := strings.Cut(text, " "); strings.Contains(word, ".") {
		return text
	}
	return upper(text)
}

// missingDisks names the brokers that answer a command, but not with their log directories. A running Baton learns of failed ones anyway.
func (f *Facts) missingDisks() []snapshot.Missing {
	var ids []int32
	why := ""
	for _, b := range f.Cluster.Brokers {
		if f.Cluster.Controller.FromAddress && b.LoadError != "" && f.Brokers[b.ID].Silent.IsZero() {
			ids, why = append(ids, b.ID), b.LoadError
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return []snapshot.Missing{{What: "whether disks are full or have failed", First: "let the command read the log directories",
		Why: someBrokers(ids) + verb(len(ids), " has", " have") + " not shown them: " + why}}
}

// cannotElect finds that /controller exists, so that no broker claims the role, and that its owner elects no leaders.
func (f *Facts) cannotElect() []Cause {
	d := f.Cluster
	if why := d.WhyNoElections(); why != "" {
		return []Cause{{Kind: "controller-idle", Impact: NoRepair, blocks: true,
			Title:   upper(d.Controller.HolderName()) + " is the controller, but cannot elect leaders",
			Details: []string{sentence(why), "A migration to KRaft that was rolled back leaves such partitions."},
			Steps:   step("Raise the controller epoch", "then the brokers elect a controller that can", phrase.Command("finish-rollback"))}}
	}
	return nil
}

// fitSteps returns the steps that work with this controller and this source, some of them with another command.
func (f *Facts) fitSteps(steps []explain.Action) []explain.Action {
	d := f.Cluster
	if d == nil {
		return steps
	}
	out := steps[:0]
	for _, a := range steps {
		runs := func(command string) bool { return strings.HasPrefix(a.Command, phrase.Command("%s", command)) }
		switch {
		case a.Loses && f.logsUnseen(): // the records may be on a broker that the assignment does not name
			continue
		case a.NeedsBaton() && !d.UnderBaton() && runs("elect"):
			a.Command = phrase.Command("elect unclean %s", samePartitions(a.Command))
			a.Then = "Kafka's controller compares no logs, and elects the first online replica. This command lists the partitions, and asks"
		case a.NeedsBaton() && !d.UnderBaton(), d.Migration != "" && (runs("repair") || runs("balance")):
			continue
		case d.BrokersOnly != "" && runs("explain"):
			a.Command = phrase.Command("partitions")
		case d.BrokersOnly != "" && runs("check"):
			a.Command = ""
		}
		out = append(out, a)
	}
	return out
}

// samePartitions returns the flags of Kafka's election for the partitions of an unclean election with --candidate.
func samePartitions(command string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(command, phrase.Command("elect unclean ")), " --candidate")
	if name == "--offline" {
		return "--all-topic-partitions"
	}
	if i := strings.LastIndexByte(name, '-'); i > 0 && name == phrase.Quote(name) {
		return "--topic " + name[:i] + " --partition " + name[i+1:]
	}
	return "--topic TOPIC --partition NUMBER" // the name is quoted
}

// beforeAnyStep returns what has to happen first if fitSteps has left no step.
func (f *Facts) beforeAnyStep() []explain.Action {
	if f.logsUnseen() {
		return f.Control.seeLogs()
	}
	if f.Cluster.Migration != "" {
		return step("Move replicas with kafka-reassign-partitions, or finish the migration first", "Baton proposes no moves until then", "")
	}
	return step("Give the role to a running Baton", "Kafka's controller has no command for this", takeoverCommand)
}
