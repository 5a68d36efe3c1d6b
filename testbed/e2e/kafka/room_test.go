package kafka

import (
	"path/filepath"
	"testing"
)

// Three clusters take all the room there is; when one test ends, the next one gets its room.
func TestRoom(t *testing.T) {
	cache := t.TempDir()
	t.Setenv("BATON_CACHE", cache)
	free := func() (n int) {
		t.Helper()
		for _, name := range []string{"1", "2", "3"} {
			f, err := tryLock(filepath.Join(cache, "room", name))
			if err != nil {
				t.Fatal(err)
			}
			if f != nil {
				n++
				_ = f.Close()
			}
		}
		return n
	}
	leaveAll, err := takeRoom(maxClusters)
	if err != nil {
		t.Fatal(err)
	}
	if n := free(); n != 0 {
		t.Errorf("room for %d more clusters beside three", n)
	}
	entered := make(chan func())
	go func() {
		leave, err := takeRoom(1)
		if err != nil {
			t.Error(err)
			leave = func() {}
		}
		entered <- leave
	}()
	leaveAll()
	leave := <-entered
	if n := free(); n != 2 {
		t.Errorf("room for %d more clusters beside one", n)
	}
	leave()
	t.Run("test", func(t *testing.T) {
		Room(t, 2)
		t.Run("subtest", func(t *testing.T) { Room(t, 2) }) // or it would wait for its parent
		if n := free(); n != 1 {
			t.Errorf("room for %d more clusters beside a test with two", n)
		}
	})
	if n := free(); n != maxClusters {
		t.Errorf("room for %d clusters after the test", n)
	}
}
