package verdict

import (
	"slices"
	"time"

	"baton/analysis/explain"
	"baton/internal/phrase"
)

// Removal describes the topics whose znodes were removed without a topic deletion.
type Removal struct {
	Since           time.Time // zero: unknown
	WithoutSettings []string  // those whose configurations were removed, too
	WithoutID       []string  // those whose znodes were invalid, so that their ids are unknown
	Backup          string    // this Baton's last backup from before; empty: there is none
}

// removedTopics returns the cause for these topics.
func (f *Facts) removedTopics() []Cause {
	names, r := f.Cluster.RemovedTopics, f.Removal
	n := len(names)
	if n == 0 {
		return nil
	}
	c := Cause{Kind: "topics-removed", Impact: NoRepair, Since: r.Since, Steps: f.returnSteps(),
		Title: "Topic " + shorten(names[0], maxNamed) + " was removed from ZooKeeper without a deletion"}
	if n > 1 {
		c.Title = phrase.Many(n, "topic") + " were removed from ZooKeeper without a deletion"
		c.Details = append(c.Details, "They are "+fewTopics(names)+".")
	}
	c.Details = append(c.Details, "Running brokers still serve these partitions, but no leader can be elected for them. A broker that "+
		"restarts no longer serves them, and applies its default retention to their logs. Do not create such a topic again.")
	if len(r.WithoutSettings) > 0 {
		c.Details = append(c.Details, "The settings of "+fewTopics(r.WithoutSettings)+" were removed, too.")
	}
	if r.Backup != "" {
		c.Details = append(c.Details, "The last backup from before the removal is "+shorten(r.Backup, maxText)+".")
	}
	return []Cause{c}
}

func fewTopics(names []string) string {
	return shorten(phrase.Some(phrase.Few(slices.Clone(names), maxExamples), maxExamples, len(names)), maxText)
}

// returnSteps prefers an adoption, which stops no broker. Only a backup has settings that were removed, and it needs a tree without topics.
func (f *Facts) returnSteps() (steps []explain.Action) {
	names, r := f.Cluster.RemovedTopics, f.Removal
	if r.Backup != "" && len(r.WithoutSettings) > 0 && len(f.Cluster.Topics)+f.Healthy.Partitions == 0 {
		steps = step("Check the last backup from before the removal, which also has the settings",
			"if it has the topics, stop all brokers and Batons, and restore it", phrase.Command("restore %s --dry-run", phrase.Quote(r.Backup)))
	}
	if !f.Cluster.UnderBaton() {
		return append(steps, explain.Action{Do: "Give the role to Baton", Command: takeoverCommand,
			Then: "`baton adopt-logs` then brings the topics back, and `baton discard-logs` deletes their logs"},
			explain.Action{Do: "To stay with Kafka's controller without these topics, delete their znodes in /baton/removed with zookeeper-shell",
				Then: "their logs stay on the disks"})
	}
	first := phrase.Quote(names[0])
	adopt := explain.Action{Do: "Bring the " + verb(len(names), "topic", "topics") + " back", Command: phrase.Command("adopt-logs %s", first),
		Then: "the id, the settings and the records stay"}
	switch {
	case len(r.WithoutID) > 0:
		name := r.WithoutID[0]
		adopt.Do, adopt.Command = "Bring the topic back", phrase.Command("adopt-logs %s", phrase.Quote(name))
		adopt.Then = "Baton does not know its id. If brokers need one, the command without --topic-id names the file that has it"
		if f.Cluster.Static.ChecksTopicIDs {
			adopt.Command += " --topic-id ID"
		}
		if slices.Contains(r.WithoutSettings, name) {
			adopt.Command += " --topic-config KEY=VALUE"
			adopt.Then += ". Give the settings that it had, because the default retention could delete its records"
		}
	case len(r.WithoutSettings) > 0:
		adopt.Command = phrase.Command("adopt-logs %s --topic-config KEY=VALUE", phrase.Quote(r.WithoutSettings[0]))
		adopt.Do, adopt.Then = "Bring the topic back", "give the settings that it had, because the default retention could delete its records"
	case len(names) > 1:
		adopt.Command = phrase.Command("adopt-logs --all")
	}
	return append(steps, adopt, explain.Action{Do: "If the records of a topic are not needed, discard them",
		Then: "the brokers delete the logs", Command: phrase.Command("discard-logs %s", first), Loses: true})
}
