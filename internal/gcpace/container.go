package gcpace

import (
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
)

// noLimit is what the Go runtime takes for no memory limit.
const noLimit = math.MaxInt64

// heapShare is the part of a container's limit that the Go runtime may use, in percent. The rest is for the program's code, for buffers of
// the kernel, and for commands that run in the same container.
const heapShare = 75

// memoryLimit returns the limit for the Go runtime in bytes. root is the root of the file system.
func memoryLimit(root fs.FS) int64 {
	if limit := containerLimit(root); limit < noLimit/2 { // version 1 of cgroups has a number just below noLimit for none
		return limit / 100 * heapShare
	}
	return noLimit
}

// containerLimit returns the lowest memory limit of this process's cgroups and their ancestors. A container often sees its own cgroup
// as the root, although /proc names it by its path on the host.
func containerLimit(root fs.FS) int64 {
	lowest := int64(noLimit)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // other systems than Linux have none
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 {
			continue
		}
		mount, files := limitFiles(fields[1])
		for group, above := path.Join("/", fields[2]), ""; group != above; group, above = path.Dir(group), group {
			for _, name := range files {
				text, _ := fs.ReadFile(root, path.Join(mount, group, name))
				if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && n > 0 { // otherwise "max"
					lowest = min(lowest, n)
				}
			}
		}
	}
	return lowest
}

// limitFiles returns where the hierarchy with some controllers is mounted, and the names of its limits. Above memory.high, the kernel
// does not end a process, but it may stop it for longer than a ZooKeeper session lasts.
func limitFiles(controllers string) (mount string, files []string) {
	switch {
	case controllers == "":
		return "sys/fs/cgroup", []string{"memory.max", "memory.high"}
	case strings.Contains(","+controllers+",", ",memory,"):
		return "sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"}
	}
	return "", nil
}
