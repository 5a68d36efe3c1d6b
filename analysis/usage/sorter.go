package usage

import (
	"cmp"
	"slices"
)

// sorter sorts the replicas of topics by number and broker. Its buffers serve all topics of a round.
type sorter struct {
	next     []int32 // by number, where the next replica goes
	unsorted []found
}

// sort first places the replicas by counting their numbers. Answers usually come in the order of their brokers, so that leaves nothing to
// do for the comparisons, which would be a large part of an idle Baton's work.
func (s *sorter) sort(all []found) {
	if !slices.ContainsFunc(all, func(r found) bool { return r.number < 0 || int(r.number) >= len(all) }) {
		s.unsorted, s.next = append(s.unsorted[:0], all...), append(s.next[:0], make([]int32, len(all)+1)...)
		for _, r := range all {
			s.next[r.number+1]++
		}
		for number := range all {
			s.next[number+1] += s.next[number]
		}
		for _, r := range s.unsorted {
			all[s.next[r.number]] = r
			s.next[r.number]++
		}
	}
	slices.SortFunc(all, byNumberAndBroker)
}

func byNumberAndBroker(a, b found) int {
	if a.number != b.number {
		return cmp.Compare(a.number, b.number)
	}
	return cmp.Compare(a.broker, b.broker)
}
