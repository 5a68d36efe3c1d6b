package phrase

import (
	"strings"
)

// Some lists at most limit texts: "a, b and 5 more". They are the first of all, which may be more than the caller has texts for.
func Some(texts []string, limit, all int) string {
	texts = texts[:min(len(texts), limit)]
	return strings.Join(texts, ", ") + AndMore(all-len(texts))
}

// AndMore ends a list that leaves out n items: " and 5 more". It is empty if the list is complete.
func AndMore(n int) string {
	if n <= 0 {
		return ""
	}
	return " and " + Thousands(n) + " more"
}

// Brokers names brokers in a sentence: "broker 3", "brokers 3, 4 and 5".
func Brokers(ids []int32) string {
	switch n := len(ids); n {
	case 0:
		return "brokers"
	case 1:
		return "broker " + IDs(ids)
	default:
		return "brokers " + IDs(ids[:n-1]) + " and " + IDs(ids[n-1:])
	}
}

// BrokerList lists at most limit brokers: "broker 3", "brokers 3, 4 and 12 more".
func BrokerList(ids []int32, limit int) string {
	if len(ids) <= 1 {
		return Brokers(ids)
	}
	return "brokers " + IDs(ids[:min(len(ids), limit)]) + AndMore(len(ids)-limit)
}
