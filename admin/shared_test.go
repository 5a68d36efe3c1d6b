package admin

import (
	"context"
	"sync/atomic"
	"testing"
)

func TestOutdatedWhileItIsComputed(t *testing.T) {
	var s shared[int32]
	var calls atomic.Int32
	begun, release := make(chan struct{}, 2), make(chan struct{})
	get := func() int32 {
		n, _ := s.get(t.Context(), t.Context(), func(context.Context) (int32, error) {
			n := calls.Add(1)
			begun <- struct{}{}
			<-release
			return n, nil
		})
		return n
	}
	first := make(chan int32)
	go func() { first <- get() }()
	<-begun
	s.outdate()
	close(release)
	if second, first := get(), <-first; first != 1 || second != 2 {
		t.Errorf("results %d and %d, want 1 and 2", first, second)
	}
}
