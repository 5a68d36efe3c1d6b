package kafka

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// maxClusters is the number of clusters that the tests of a checkout run at a time, whichever packages they are in. A
// cluster takes up to 2 GB of memory. It mostly waits: for sessions to expire, or for replicas to catch up.
const maxClusters = 3

// roomDir returns the directory of the lock files, which all packages of a checkout share.
func roomDir() (string, error) {
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "room")
	return dir, os.MkdirAll(dir, 0o755)
}

// startAlone waits until no other cluster of the checkout is starting. While it starts, a cluster keeps both processors of a
// small machine busy, and two that start together would miss their time-outs.
func startAlone() (done func(), err error) {
	dir, err := roomDir()
	if err != nil {
		return nil, err
	}
	return lockFile(filepath.Join(dir, "starting"))
}

// rooms are the tests of this process that may run clusters.
var rooms = struct {
	sync.Mutex
	of map[string]bool
}{of: map[string]bool{}}

// Room waits until the test may run this number of clusters, and keeps the room until the test ends. RequireJava
// asks for room for one; a test that runs two calls Room first. Subtests use the room of their parents.
func Room(t testing.TB, clusters int) {
	t.Helper()
	if clusters > maxClusters {
		t.Fatalf("room for %d clusters: there is room for %d", clusters, maxClusters)
	}
	if hasRoom(t.Name()) {
		return
	}
	asked := time.Now()
	release, err := takeRoom(clusters)
	if err != nil {
		t.Fatalf("wait for room for a cluster: %v", err)
	}
	got := time.Now()
	rooms.Lock()
	defer rooms.Unlock()
	rooms.of[t.Name()] = true
	t.Cleanup(func() {
		rooms.Lock()
		defer rooms.Unlock()
		delete(rooms.of, t.Name())
		release()
		t.Logf("room for %d clusters: waited %.0f s, used it for %.0f s", clusters, got.Sub(asked).Seconds(), time.Since(got).Seconds())
	})
}

func hasRoom(test string) bool {
	rooms.Lock()
	defer rooms.Unlock()
	for name := test; ; name = name[:strings.LastIndexByte(name, '/')] {
		if rooms.of[name] {
			return true
		}
		if !strings.Contains(name, "/") {
			return false
		}
	}
}

// takeRoom locks one file for each cluster; the kernel releases the locks of a process that dies. Only the process that
// holds the door waits for them: two tests that want two rooms cannot end up with one each.
func takeRoom(clusters int) (release func(), err error) {
	dir, err := roomDir()
	if err != nil {
		return nil, err
	}
	closeDoor, err := lockFile(filepath.Join(dir, "door"))
	if err != nil {
		return nil, err
	}
	defer closeDoor()
	var held []*os.File
	release = func() {
		for _, f := range held {
			_ = f.Close()
		}
	}
	for {
		for n := 1; n <= maxClusters && len(held) < clusters; n++ {
			f, err := tryLock(filepath.Join(dir, fmt.Sprint(n)))
			if err != nil {
				release()
				return nil, err
			}
			if f != nil {
				held = append(held, f)
			}
		}
		if len(held) == clusters {
			return release, nil
		}
		time.Sleep(50 * time.Millisecond) // nothing reports that one of several files is free
	}
}

// tryLock returns the locked file, or nil if another process has locked it.
func tryLock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = f.Close()
		if err == syscall.EWOULDBLOCK || err == syscall.EINTR {
			return nil, nil
		}
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return f, nil
}
