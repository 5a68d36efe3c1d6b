package admin

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"baton/analysis/snapshot"
)

// stalled is a reader that takes nothing until its channel is closed.
type stalled struct {
	*httptest.ResponseRecorder
	begun, goOn chan struct{}
}

func (s stalled) Write(p []byte) (int, error) {
	if s.Body.Len() == 0 {
		close(s.begun)
	}
	<-s.goOn
	return s.ResponseRecorder.Write(p)
}

func TestSlowReadersShareABudget(t *testing.T) {
	s := NewServer(exampleNode(), Options{})
	send := func(w http.ResponseWriter, limited bool, n int) {
		_, _ = (&answer{ResponseWriter: w, s: s, limited: limited}).Write(make([]byte, n))
	}
	status := func(limited bool, n int) int {
		w := httptest.NewRecorder()
		send(w, limited, n)
		return w.Code
	}
	slow, done := stalled{httptest.NewRecorder(), make(chan struct{}), make(chan struct{})}, make(chan struct{})
	go func() {
		defer close(done)
		send(slow, true, answerBudget-smallAnswer)
	}()
	<-slow.begun
	large, small, local := status(true, 1<<20), status(true, smallAnswer), status(false, 1<<20)
	if large != 503 || small != 200 || local != 200 {
		t.Errorf("beside a slow reader: %d for a large answer, %d for a small one, %d on the socket", large, small, local)
	}
	close(slow.goOn)
	<-done
	if code := status(true, 1<<20); code != 200 || slow.Body.Len() != answerBudget-smallAnswer {
		t.Errorf("status %d after the slow reader has got %d bytes", code, slow.Body.Len())
	}
}

// A snapshot is encoded before its first byte is sent, so readers that take nothing keep no copy of the cluster, and delay no others.
func TestSlowReadersHoldNoCopy(t *testing.T) {
	s := NewServer(exampleNode(), Options{})
	get := func(w http.ResponseWriter) {
		s.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost"+PathSnapshot, nil))
	}
	var readers sync.WaitGroup
	var slow stalled
	goOn := make(chan struct{})
	for range maxLargeReaders {
		w := stalled{httptest.NewRecorder(), make(chan struct{}), goOn}
		readers.Go(func() { get(w) })
		<-w.begun
		slow = w
	}
	refused := httptest.NewRecorder()
	if get(refused); len(s.snapshotSlots) > 0 || refused.Code != http.StatusServiceUnavailable {
		t.Errorf("the readers hold %d copies, and one more gets status %d", len(s.snapshotSlots), refused.Code)
	}
	close(goOn)
	readers.Wait()
	if d, err := snapshot.Decode(slow.Body); err != nil || len(d.Topics) == 0 || s.largeReaders.Load() != 0 {
		t.Errorf("the last one has read %+v: %v", d, err)
	}
}
