package verdict

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/internal/phrase"
)

// A controller keeps the last valid content of a topic's znode, and brokers keep what a controller has sent them. So an invalid znode
// shows in two stages: no elections after the next failover, and no service by a broker after its next start.

// InvalidTopic has the details of a topic whose znode is invalid.
type InvalidTopic struct {
	Since     time.Time // when the znode was last written; zero: unknown
	NoStates  bool      // it has no children, so no controller has started its partitions
	Forbidden bool      // its ACL forbids reading it
}

// topic returns the name of the topic if this is a topic's own znode.
func (z BadZnode) topic() (name string, is bool) {
	name, is = strings.CutPrefix(z.Path, "/brokers/topics/")
	return name, is && !strings.Contains(name, "/")
}

func (z BadZnode) isTopic() bool {
	_, is := z.topic()
	return is
}

// invalidTopicImpact returns what clients notice of a topic's invalid znode.
func (f *Facts) invalidTopicImpact(name string) Impact {
	d, z := f.Cluster, f.InvalidTopics[name]
	startedSince := func(b snapshot.Broker) bool { return b.Since.After(z.Since) }
	switch {
	case d == nil:
		return Unknown
	case d.Topic(name) != nil:
		return Unnoticed
	case z.NoStates:
		return ClientErrors
	case d.Controller.Watching && z.Since.IsZero():
		return Unknown
	case d.Controller.Watching && f.Control != nil && f.Control.Active != "" && !f.Control.Since.IsZero() && f.Control.Since.Before(z.Since):
		return Unknown // the controller is older than the damage, so it may have read a valid content
	case len(d.Brokers) == 0 || slices.ContainsFunc(d.Brokers, startedSince):
		return ClientErrors
	}
	return NoRepair
}

var invalidTopicEffects = map[Impact]string{
	ClientErrors: "The controller has not read such a topic, so it gets no leaders, and brokers that have started since do not serve it.",
	NoRepair:     "The controller has not read such a topic, so it gets no leaders. A broker serves it only until its next restart.",
	Unknown:      "Such a topic works only if the controller has read it before. It gets no leaders under the next controller.",
	Unnoticed:    "Baton uses the last valid content. The next controller cannot, so such a topic gets no leaders after a failover.",
}

// invalidTopics returns the cause for these topics, with the steps for the worst one.
func (f *Facts) invalidTopics() []Cause {
	var names []string
	for _, text := range f.invalid(BadZnode.isTopic) {
		path, _, _ := strings.Cut(text, ": ")
		name, _ := BadZnode{Path: path}.topic()
		names = append(names, name)
	}
	if names = slices.Compact(names); len(names) == 0 {
		return nil
	}
	worst := slices.MinFunc(names, func(a, b string) int { return compareImpacts(f.invalidTopicImpact(a), f.invalidTopicImpact(b)) })
	c := Cause{Kind: invalidZnodes, Impact: f.invalidTopicImpact(worst), Since: f.InvalidTopics[worst].Since,
		Title: "The znode of topic " + shorten(worst, maxNamed) + " is invalid", Steps: f.correctTopic(worst)}
	if len(names) > 1 {
		c.Title = "The znodes of " + phrase.Many(len(names), "topic") + " are invalid"
	}
	c.Details = append(some(f.invalid(BadZnode.isTopic)), invalidTopicEffects[c.Impact]+" Its logs stay on the brokers. Keep its znode.")
	return []Cause{c}
}

// unreadTopics returns the obstacle to a stop if brokers may serve a topic that this source has never read, so that no simulation shows it.
func (f *Facts) unreadTopics() []string {
	d := f.Cluster
	for _, z := range f.BadZnodes {
		name, is := z.topic()
		t := f.InvalidTopics[name]
		if is && d.Only == nil && d.Topic(name) == nil && !t.NoStates && (!t.Forbidden || !d.Controller.FromAddress) {
			return []string{"The znode of topic " + phrase.Printable(shorten(name, maxNamed)) + " is invalid, so that broker may not serve " +
				"the topic again. Correct the znode that `baton status` names."}
		}
	}
	return nil
}

// correctTopic returns the steps that find the content of a topic's znode, the most recent source first.
func (f *Facts) correctTopic(name string) []explain.Action {
	path := "/brokers/topics/" + name
	if f.InvalidTopics[name].Forbidden {
		return step("Give everybody the permission to read "+path+" with setAcl in zookeeper-shell", "Kafka creates it that way", "")
	}
	const format = `the content is {"version":3,"topic_id":"ID","partitions":{"0":[1,2],"1":[2,3]}}, without the id below Kafka 2.8`
	write := "Write the topic's id and replicas into " + path + " with zookeeper-shell"
	fromBrokers := explain.Action{Do: write + ", as the brokers' logs show them",
		Then:    format + ". The id is in partition.metadata beside each log",
		Command: "kafka-log-dirs.sh --bootstrap-server BROKER --describe --topic-list " + phrase.Quote(name)}
	if f.invalidTopicImpact(name) != ClientErrors {
		fromBrokers = explain.Action{Do: write + ", as the brokers still know them", Then: format,
			Command: "kafka-topics.sh --bootstrap-server BROKER --describe --topic " + phrase.Quote(strings.ReplaceAll(name, ".", `\.`))}
	}
	file, which := "BACKUP", "a backup of Baton, if you have one"
	if f.TopicsBackup != "" {
		file, which = phrase.Quote(f.TopicsBackup), "the last backup from before"
	}
	fromBackup := explain.Action{Do: "Copy the content of " + path + " from " + which + ", and set it with zookeeper-shell",
		Then: "this command prints it. If replicas have moved or partitions were added since, correct that first",
		Command: fmt.Sprintf(`tail -n +2 %s | gunzip | grep -F %s | cut -d'"' -f8 | base64 -d`, file,
			phrase.Quote(`{"path":"`+path+`",`))}
	if f.invalidTopicImpact(name) == ClientErrors {
		return []explain.Action{fromBackup, fromBrokers}
	}
	return []explain.Action{fromBrokers, fromBackup}
}

// TopicsInvalidSince returns when the first of InvalidTopics was damaged, zero if that is unknown.
func (f *Facts) TopicsInvalidSince() (since time.Time) {
	for _, t := range f.InvalidTopics {
		if !t.Since.IsZero() && (since.IsZero() || t.Since.Before(since)) {
			since = t.Since
		}
	}
	return since
}
