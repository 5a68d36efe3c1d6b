// Package parallel runs the iterations of a loop, or the items of a queue, concurrently.
package parallel

import "sync"

// For calls f for 0 … n-1, at most limit of them at a time, and waits for all calls.
func For(n, limit int, f func(i int)) {
	slots := make(chan struct{}, limit)
	var wg sync.WaitGroup
	for i := range n {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			f(i)
		})
	}
	wg.Wait()
}
