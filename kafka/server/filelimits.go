package server

import (
	"math"
	"syscall"
)

// fileLimits limits the connections to the number of files that the process can open. Beyond it, connections would
// fail for brokers too.
type fileLimits struct {
	all     int // RLIMIT_NOFILE, which Go raises to the hard limit
	clients int // limit for connections of clients, and to brokers on their behalf
	brokers int // the same limit for connections that brokers open
}

// readFileLimits reserves a part of the limit, at most 1,024 files, for brokers and for Baton's own connections and
// files.
var readFileLimits = func() fileLimits {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil || limit.Cur > math.MaxInt32 {
		limit.Cur = math.MaxInt32
	}
	all := int(limit.Cur)
	kept := min(all/4, 1024)
	return fileLimits{all: all, clients: all - kept, brokers: all - kept/2}
}
