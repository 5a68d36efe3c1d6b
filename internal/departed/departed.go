// Package departed limits what Baton remembers of brokers that have left. In some clusters, each start of a broker has a new id.
package departed

import (
	"cmp"
	"slices"
)

// Max is how many of them are remembered. If another one returns, it is treated as after a restart of Baton.
const Max = 100

// Excess returns the brokers to drop: all but the Max that have left last. It reorders ids.
func Excess[T cmp.Ordered](ids []int32, leftAt func(id int32) T) []int32 {
	if len(ids) <= Max {
		return nil
	}
	slices.SortFunc(ids, func(a, b int32) int { return cmp.Or(cmp.Compare(leftAt(a), leftAt(b)), cmp.Compare(a, b)) })
	return ids[:len(ids)-Max]
}
