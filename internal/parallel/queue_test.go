package parallel

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
)

func TestQueueRunsFewItemsAtATimeAndEndsAfterItsCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		q, started, finish, ended := NewQueue[int](), make(chan int, 5), make(chan struct{}), make(chan struct{})
		q.Add(1, 2, 3)
		go func() {
			defer close(ended)
			q.Run(ctx, 2, func(i int) { started <- i; <-finish })
		}()
		expect := func(want ...int) {
			t.Helper()
			var got []int
			for synctest.Wait(); len(started) > 0; {
				got = append(got, <-started)
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("%v have started, expected %v", got, want)
			}
		}
		expect(1, 2)
		q.Add(4)
		finish <- struct{}{}
		expect(3)
		cancel()
		expect()
		select {
		case <-ended:
			t.Error("Run has returned before its calls")
		default:
		}
		close(finish)
		<-ended
		expect()
	})
}
