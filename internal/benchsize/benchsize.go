// Package benchsize shrinks the benchmarks that take many seconds, so that make test can run each of them once.
package benchsize

import "testing"

// Of returns the full size, or a twentieth of it with -short.
func Of(full int) int {
	if testing.Short() {
		return max(full/20, 1)
	}
	return full
}
