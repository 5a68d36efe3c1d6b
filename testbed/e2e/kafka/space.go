package kafka

import (
	"fmt"
	"os"
	"syscall"
)

// InMemory returns a file system in memory, so that a slow disk does not decide a measurement. It returns "" if there is none.
func InMemory() string {
	const shm = "/dev/shm"
	if _, err := os.Stat(shm); err != nil {
		return ""
	}
	return shm
}

// dirWithRoom makes a directory that lives as long as env, on a file system that is at most 80 % full with so many more bytes. It prefers
// the disk to memory.
func dirWithRoom(env Env, bytes int64) (string, error) {
	parents := []string{os.TempDir(), InMemory()}
	for _, parent := range parents {
		var fs syscall.Statfs_t
		if syscall.Statfs(parent, &fs) != nil || float64(fs.Bavail)-float64(bytes)/float64(fs.Bsize) < 0.2*float64(fs.Blocks) {
			continue
		}
		dir, err := os.MkdirTemp(parent, "baton-data-")
		if err == nil {
			env.Cleanup(func() { _ = os.RemoveAll(dir) })
		}
		return dir, err
	}
	return "", fmt.Errorf("with %d MB more, each of %v would be over 80 %% full: set TMPDIR to an emptier file system", bytes/1e6, parents)
}
