package gcpace

import (
	"io/fs"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"
)

func files(pairs ...string) fstest.MapFS {
	root := fstest.MapFS{}
	for i := 0; i < len(pairs); i += 2 {
		root[pairs[i]] = &fstest.MapFile{Data: []byte(pairs[i+1] + "\n")}
	}
	return root
}

const self, top = "proc/self/cgroup", "sys/fs/cgroup/"

func TestMemoryLimit(t *testing.T) {
	const version1 = "5:cpu,cpuacct:/a\n4:memory:/docker/c\n0::/"
	for name, c := range map[string]struct {
		root fstest.MapFS
		want int64
	}{
		"not Linux":               {files(), noLimit},
		"no limit":                {files(self, "0::/", top+"memory.max", "max"), noLimit},
		"a container":             {files(self, "0::/", top+"memory.max", "4000"), 3000},
		"a service":               {files(self, "0::/system.slice/baton", top+"system.slice/baton/memory.max", "4000"), 3000},
		"a pod with less":         {files(self, "0::/pod/c", top+"pod/c/memory.max", "8000", top+"pod/memory.max", "4000"), 3000},
		"the limit of another":    {files(self, "0::/a", top+"b/memory.max", "4000"), noLimit},
		"throttled earlier":       {files(self, "0::/", top+"memory.max", "8000", top+"memory.high", "4000"), 3000},
		"outside the namespace":   {files(self, "0::/../..", top+"memory.max", "4000"), 3000},
		"version 1":               {files(self, version1, top+"memory/docker/c/memory.limit_in_bytes", "4000"), 3000},
		"version 1, seen as root": {files(self, version1, top+"memory/memory.limit_in_bytes", "4000"), 3000},
		"version 1, no limit":     {files(self, version1, top+"memory/memory.limit_in_bytes", "9223372036854771712"), noLimit},
		"invalid files":           {files(self, "x\n0::/", top+"memory.max", "-1", top+"memory.high", "1G"), noLimit},
	} {
		if got := memoryLimit(c.root); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

// resized has the files of a container whose limit changes while they are read.
type resized struct{ now atomic.Pointer[fstest.MapFS] }

func (r *resized) Open(name string) (fs.File, error) { return r.now.Load().Open(name) }

func (r *resized) to(limit string) {
	root := files(self, "0::/", top+"memory.max", limit)
	r.now.Store(&root)
}

// The runtime gets the limit of the container, also after that was resized.
func TestLimitFollowsTheContainer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := func() int64 { return debug.SetMemoryLimit(-1) }
		root, before := &resized{}, limit()
		root.to("4000000000")
		stop := followLimit(root)
		first := limit()
		synctest.Wait()
		root.to("8000000000")
		time.Sleep(limitEvery)
		synctest.Wait()
		second := limit()
		if stop(); first != 3e9 || second != 6e9 || limit() != before {
			t.Errorf("%d, then %d, and %d at the end", first, second, limit())
		}
	})
}
