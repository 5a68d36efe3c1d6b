package entry

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"baton/cluster/news"
	"baton/internal/phrase"
)

// What happens to a broker at the request of leaders.
const (
	joined  news.Kind = "joined"
	removed news.Kind = "removed"
)

// verbs has the news whose events combine all brokers to which the same has happened.
var verbs = map[news.Kind]struct{ kind, one, many string }{
	news.Offline:         {EventBrokerOffline, "is offline", "are offline"},
	news.Registered:      {EventBrokerRegistered, "registered", "registered"},
	news.RegisteredAgain: {EventBrokerRegistered, "registered again", "registered again"},
	news.ShuttingDown:    {EventBrokerShutdown, "is shutting down", "are shutting down"},
}

// finish returns the event with its text.
func (e *event) finish() Event {
	out, waves := e.Event, e.waves()
	out.Entries, out.Importance = max(e.rows, 1), max(e.Importance, e.importanceOf(waves))
	if count(waves, noLeader) > 0 {
		out.OfflineTopics = listOf(phrase.Topics(maps.Keys(e.offline)))
	}
	effects, lastAt := e.effectsOf(waves), ""
	if e.Until.Sub(e.Time) > burstGap {
		lastAt = ", the last one at " + clock(e.Until)
	}
	switch {
	case e.topics != nil:
		out.Text = e.topicText() + lastAt
	case e.verb == joined:
		out.Text = fmt.Sprintf("broker %d joined the ISR of %s", e.brokers[0],
			number(count(waves, largerISR), "partition", "partitions")) + lastAt
	case e.verb == removed:
		out.Text = fmt.Sprintf("broker %d left the ISR of %s, at the request of their leaders", e.brokers[0],
			number(count(waves, smallerISR), "partition", "partitions")) + lastAt
	case e.Kind == EventRejected:
		out.Text = fmt.Sprintf("%s of %s rejected: %s", number(e.rows, "ISR change", "ISR changes"), brokerList(e.brokers), e.reason) + lastAt
	case e.verb != "" && len(e.brokers) == 1:
		out.Text = fmt.Sprintf("broker %d %s", e.brokers[0], verbs[e.verb].one)
	case e.verb != "":
		out.Text = fmt.Sprintf("%s %s", brokerList(e.brokers), verbs[e.verb].many)
	default:
		out.Text = e.head
	}
	switch {
	case effects == "" || e.topics != nil || e.Kind == EventISR:
	case out.Text == "":
		out.Text = effects
	case strings.Contains(out.Text, ": "):
		out.Text = strings.TrimSuffix(out.Text, ".") + ". " + effects
	default:
		out.Text += ": " + effects
	}
	if e.evidence != "" {
		out.Text += ". " + upper(e.evidence)
	}
	if e.repeats > 0 {
		out.Text += fmt.Sprintf(" (and %s more like this%s)", phrase.Thousands(e.repeats), lastAt)
	}
	for _, text := range e.laterNews() {
		out.Text += ". " + text
	}
	if e.outage != nil && e.outage.event.isShown() { // that event is the one to keep
		out.Importance, out.OfflineTopics = min(out.Importance, notable), ""
	}
	if out.Importance >= warning && e.endedBy != nil && e.endedBy.isShown() {
		out.EndedBy = e.endedBy.Key()
	}
	if len(e.brokers) == 1 {
		out.Broker = &e.brokers[0]
	}
	return out
}

// effectsOf describes the changes of partitions with their times.
func (e *event) effectsOf(waves []wave) string {
	var parts []string
	for _, w := range waves {
		text := strings.Join(w.effects(), ", ")
		switch when := w.when(e.Time); {
		case text == "":
		case when == "" && e.took != "":
			parts = append(parts, text+", after "+e.took)
		default:
			parts = append(parts, text+when)
		}
	}
	return strings.Join(parts, "; ")
}

// effects describes the changes of partitions: "1,397 partitions have a new leader", "2 have none".
func (w *wave) effects() (out []string) {
	add := func(n int, one, many string) {
		switch {
		case n <= 0:
		case len(out) == 0:
			out = append(out, number(n, "partition "+one, "partitions "+many))
		default:
			out = append(out, number(n, one, many))
		}
	}
	led := w.changes[newLeader] > 0 || w.changes[leaderAgain] > 0
	add(w.changes[newLeader], "has a new leader", "have a new leader")
	add(w.changes[leaderAgain], "has a leader again", "have a leader again")
	if w.unclean > 0 && len(out) > 0 { // without these, it has confirmed a leader from outside the ISR
		out[len(out)-1] += fmt.Sprintf(" (%s elected from outside the ISR, which can lose records)", phrase.Thousands(w.unclean))
	}
	if led {
		add(w.changes[noLeader], "has none", "have none")
	} else {
		add(w.changes[noLeader], "has no leader", "have no leader")
	}
	add(w.changes[smallerISR], "has a smaller ISR", "have a smaller ISR")
	add(w.changes[largerISR], "has a larger ISR", "have a larger ISR")
	if len(out) == 0 {
		add(w.changes[otherChange], "has a new leader epoch", "have a new leader epoch")
	}
	return out
}

// created counts a new partition.
func (e *event) created(name string) {
	id, err := ParseID(name)
	if err != nil {
		return
	}
	if e.topics == nil {
		e.topics = map[string]*newPartitions{}
	}
	t := e.topics[id.Topic]
	if t == nil {
		t = &newPartitions{}
		e.topics[id.Topic] = t
	}
	t.count, t.first = t.count+1, t.first || id.Number == 0
}

// lostLeader notes the topic of a partition that has become offline.
func (e *event) lostLeader(partition string) {
	if e.offline == nil {
		e.offline = map[string]bool{}
	}
	e.offline[topicOf(&Note{Partition: partition})] = true
}

// maxNames limits the topics and brokers that a text names.
const maxNames = 5

func (e *event) topicText() string {
	var texts []string
	for _, isNew := range []bool{true, false} {
		var names []string
		partitions := 0
		for _, name := range phrase.Topics(maps.Keys(e.topics)) {
			if t := e.topics[name]; t.first == isNew {
				names, partitions = append(names, name), partitions+t.count
			}
		}
		list := listOf(names)
		switch {
		case len(names) == 0:
		case isNew && len(names) == 1:
			texts = append(texts, fmt.Sprintf("topic %s was created with %s", list, number(partitions, "partition", "partitions")))
		case isNew:
			texts = append(texts, fmt.Sprintf("%s topics were created with %s: %s", phrase.Thousands(len(names)), number(partitions, "partition", "partitions"), list))
		default:
			texts = append(texts, fmt.Sprintf("%s added to %s", number(partitions, "partition was", "partitions were"), list))
		}
	}
	return strings.Join(texts, "; ")
}

// rejected adds ISR changes that leaders have requested in vain.
func (g *grouper) rejected(e *Entry, a news.About) {
	ev := g.event(e, "rejected "+a.Error, EventRejected, eventGap).with("", a.Brokers)
	ev.reason = a.Error
	ev.rows += max(a.Count, 1)
}

func brokerList(ids []int32) string {
	slices.Sort(ids)
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = strconv.Itoa(int(id))
	}
	switch len(ids) {
	case 0:
		return "brokers"
	case 1:
		return "broker " + names[0]
	}
	return "brokers " + listOf(names)
}

func listOf(names []string) string {
	switch n := len(names); {
	case n > maxNames:
		return fmt.Sprintf("%s and %s more", strings.Join(names[:maxNames], ", "), phrase.Thousands(n-maxNames))
	case n > 1:
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1]
	}
	return strings.Join(names, "")
}

// shape replaces numbers, so that texts are equal if they differ in nothing else.
func shape(text string) string {
	b := make([]byte, 0, len(text))
	for i := range len(text) {
		if c := text[i]; c < '0' || c > '9' {
			b = append(b, c)
		} else if len(b) == 0 || b[len(b)-1] != '#' {
			b = append(b, '#')
		}
	}
	return string(b)
}

// noteShape also replaces the names of the partition and the topic.
func noteShape(n *Note) string {
	text := n.Text
	if n.Partition != "" {
		text = strings.ReplaceAll(text, n.Partition, "*")
		if topic := topicOf(n); topic != "" {
			text = withoutWord(text, topic)
		}
	}
	return shape(text)
}

// withoutWord replaces a topic's name where it stands alone. A short name is also a part of other words.
func withoutWord(text, topic string) string {
	if before, after, found := strings.Cut(text, "topic "+topic); found { // a topic may also be called "is" or "topic"
		return before + "topic *" + after
	}
	return strings.ReplaceAll(text, topic, "*")
}

// topicOf returns the topic of a note. Notes about a topic have the partition -1.
func topicOf(n *Note) string {
	return strings.TrimSuffix(n.Partition[:max(strings.LastIndexByte(n.Partition, '-'), 0)], "-")
}

// number returns a number with its noun.
func number(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return phrase.Thousands(n) + " " + many
}
