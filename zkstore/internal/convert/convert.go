// Package convert converts the elements of a slice.
package convert

// All returns the result of f for each element.
func All[In, Out any](in []In, f func(In) Out) []Out {
	out := make([]Out, len(in))
	for i, v := range in {
		out[i] = f(v)
	}
	return out
}
