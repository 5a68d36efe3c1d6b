package parallel

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// Do calls f for 0…n-1, at most width calls at once. It returns the first error,
// after all calls that were started have returned.
func Do(ctx context.Context, n, width int, f func(ctx context.Context, i int) error) error {
	g, calls := errgroup.WithContext(ctx)
	g.SetLimit(width)
	for i := 0; i < n && calls.Err() == nil; i++ {
		g.Go(func() error { return f(calls, i) })
	}
	err := g.Wait()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// Collect is Do for a function with a result. The results have the order of in.
func Collect[In, Out any](ctx context.Context, width int, in []In, f func(context.Context, In) (Out, error)) ([]Out, error) {
	out := make([]Out, len(in))
	err := Do(ctx, len(in), width, func(ctx context.Context, i int) (err error) {
		out[i], err = f(ctx, in[i])
		return err
	})
	return out, err
}
