package balance

import (
	"fmt"
	"time"

	"baton/internal/phrase"
)

// maxNames is how many partitions or brokers a sentence names.
const maxNames = 10

func (p *part) name() string { return fmt.Sprintf("%s-%d", p.topic.Name, p.info.Number) }

// names lists the first partitions.
func names(parts []*part) string {
	return some(phrase.Each(parts[:min(len(parts), maxNames)], (*part).name), len(parts))
}

// some lists the first of n texts: "a, b and 5 more".
func some(texts []string, n int) string { return phrase.Some(texts, maxNames, n) }

// brokerList returns "broker 3" or "brokers 3, 4".
func brokerList(ids []int32) string { return phrase.BrokerList(ids, maxNames) }

// ids returns the ids of the brokers for which is returns true.
func (m *model) ids(is func(*broker) bool) (ids []int32) {
	for i := range m.brokers {
		if is(&m.brokers[i]) {
			ids = append(ids, m.brokers[i].id)
		}
	}
	return ids
}

func duration(d time.Duration) string { return phrase.Duration(int64(d / time.Second)) }
