package config

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/internal/phrase"
)

// strategies are the values of unclean.recovery.strategy.
var strategies = []string{"none", "longest", "wait", "first"}

func parseStrategy(s string) (string, error) { return parseWord(s, strategies...) }

// TopicStrategy is the strategy of a topic, or of all topics that match a pattern. * in a pattern matches any text.
type TopicStrategy struct{ Topic, Strategy string }

// topicPattern is Kafka's rule for topic names, plus *.
var topicPattern = regexp.MustCompile(`^[a-zA-Z0-9._*-]{1,249}$`)

// parseTopicStrategies reads TOPIC=STRATEGY pairs separated by commas. Their order matters: the first pattern that matches applies.
func parseTopicStrategies(s string) ([]TopicStrategy, error) {
	var out []TopicStrategy
	for _, item := range items(s, ",") {
		topic, strategy, ok := strings.Cut(item, "=")
		if topic = trim(topic); !ok || !topicPattern.MatchString(topic) {
			return nil, fmt.Errorf("TOPIC=STRATEGY, comma-separated, where TOPIC is a name or a pattern with *; found %q", item)
		}
		word, err := parseStrategy(strategy)
		if err != nil {
			return nil, fmt.Errorf("for %s %w, found %q", topic, err, trim(strategy))
		}
		if slices.ContainsFunc(out, func(o TopicStrategy) bool { return o.Topic == topic }) {
			return nil, fmt.Errorf("each topic once; %q is given twice", topic)
		}
		out = append(out, TopicStrategy{topic, word})
	}
	return out, nil
}

func formatTopicStrategies(all []TopicStrategy) string {
	return strings.Join(phrase.Each(all, func(t TopicStrategy) string { return t.Topic + "=" + t.Strategy }), ",")
}

// maxWaitMinutes is four weeks. A broker that is offline for longer is not expected to return with its disk.
const maxWaitMinutes = 4 * 7 * 24 * 60

func parseMinutes(s string) (time.Duration, error) {
	n, err := parseInt(s, 1, maxWaitMinutes)
	return time.Duration(n) * time.Minute, err
}

func formatMinutes(d time.Duration) string { return strconv.Itoa(int(d / time.Minute)) }

// warnRecovery warns about recovery settings that have no effect.
func (l *loader) warnRecovery() {
	const cluster, topics, wait = "unclean.recovery.strategy", "unclean.recovery.strategy.topics", "unclean.recovery.wait.minutes"
	if l.failed[cluster] || l.failed[topics] || l.failed[wait] {
		return
	}
	used := l.c.UncleanRecovery == "wait"
	for i, t := range l.c.UncleanRecoveryTopics {
		used = used || t.Strategy == "wait"
		for _, before := range l.c.UncleanRecoveryTopics[:i] {
			if strings.Contains(t.Topic, "*") && covers(before.Topic, t.Topic) {
				l.warn(SeverityWarn, []string{topics}, "%s: %s: %s=%s has no effect, because the earlier %s matches the same topics", l.raw[topics].where, topics, t.Topic, t.Strategy, before.Topic)
				break
			}
		}
	}
	if _, given := l.raw[wait]; given && !used {
		l.warn(SeverityInfo, []string{wait}, "%s: %s has no effect, because no strategy is wait", l.raw[wait].where, wait)
	}
}

// covers reports whether pattern a matches every topic that b matches. It recognises only patterns of the form TEXT*.
func covers(a, b string) bool {
	prefix, ok := strings.CutSuffix(a, "*")
	return ok && !strings.Contains(prefix, "*") && strings.HasPrefix(b, prefix)
}
