package kernel

import (
	"slices"

	"baton/isr"
)

// Union returns the brokers of first, followed by the others that first lacks. The order stays, because it may become an assignment.
func Union(first, others isr.Set) isr.Set {
	return slices.Concat(first, others.Filter(func(b int32) bool { return !first.Has(b) }))
}
