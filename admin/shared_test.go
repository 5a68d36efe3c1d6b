package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// Only pages share an answer, and only while they see the same cluster: a script must never be told to stop a broker by an old answer.
func TestPagesShareAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, runs := NewServer(&fakeNode{}, Options{}), 0
		run := func(context.Context) (int, error) { runs++; return runs, nil }
		ask := func(uri string) int {
			n, err := sharedAnswer(t.Context(), s, httptest.NewRequest(http.MethodGet, uri, nil), run)
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
		got := []int{ask("/1?share=a"), ask("/1?share=a"), ask("/1"), ask("/1"), ask("/2?share=a"), ask("/1?share=b"), ask("/1?share=a")}
		time.Sleep(sharedMax)
		if got = append(got, ask("/1?share=a")); fmt.Sprint(got) != "[1 1 2 3 4 5 1 6]" {
			t.Errorf("the answers are those of the runs %v", got)
		}
		for i := range 3 * maxSharedAnswers {
			ask(fmt.Sprint("/1?share=", i))
		}
		if n := len(s.answers.byQuestion); n > maxSharedAnswers {
			t.Errorf("%d answers are kept", n)
		}
	})
}

func TestAbandonedQueriesOfPagesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, release := NewServer(&fakeNode{}, Options{}), make(chan struct{})
		ask := func(text int) error {
			ctx, leave := context.WithTimeout(t.Context(), time.Millisecond)
			defer leave()
			r := httptest.NewRequest(http.MethodGet, fmt.Sprint("/1?share=", text), nil)
			_, err := sharedAnswer(ctx, s, r, func(context.Context) (int, error) { <-release; return 1, nil })
			return err
		}
		for text := range maxSharedAnswers + 1 {
			if err := ask(text); (KindOf(err) == KindBusy) != (text == maxSharedAnswers) {
				t.Errorf("query %d: %v", text, err)
			}
		}
		close(release)
		synctest.Wait()
		if err := ask(maxSharedAnswers); err != nil {
			t.Errorf("after the others have ended: %v", err)
		}
	})
}
