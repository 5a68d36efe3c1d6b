// Package boot waits for what a host may not have yet when it has just started: its addresses, DNS and file systems.
package boot

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"syscall"
	"time"

	"baton/internal/sleep"
)

// pause is the time between two attempts.
const pause = time.Second

// NoAddress reports whether a process cannot listen because the host does not have the address, or cannot resolve the name.
func NoAddress(err error) bool {
	var dns *net.DNSError
	return errors.Is(err, syscall.EADDRNOTAVAIL) || errors.As(err, &dns)
}

// NoDisk reports whether a disk is full, read-only or broken. A restart does not repair that, and the controller needs no disk.
func NoDisk(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EIO)
}

// NoFile reports whether a file does not exist.
func NoFile(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// Await calls try until it succeeds, its error is not of the kind that passes, or ctx ends. It returns the last error. waiting is called for each new one.
func Await(ctx context.Context, passes func(error) bool, waiting func(error), try func() error) error {
	last := ""
	for {
		err := try()
		if err == nil || !passes(err) {
			return err
		}
		if text := err.Error(); text != last {
			last = text
			waiting(err)
		}
		if !sleep.For(ctx, pause) {
			return err
		}
	}
}
