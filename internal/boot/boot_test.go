package boot

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		noAddress := &net.OpError{Op: "listen", Err: syscall.EADDRNOTAVAIL}
		inUse := &net.OpError{Op: "listen", Err: syscall.EADDRINUSE}
		for name, c := range map[string]struct {
			errs    []error
			want    error
			within  time.Duration
			waiting int
		}{
			"at once":             {[]error{nil}, nil, 0, 0},
			"later":               {[]error{noAddress, noAddress, &net.DNSError{IsNotFound: true}, nil}, nil, 3 * time.Second, 2},
			"another program":     {[]error{noAddress, inUse}, inUse, time.Second, 1},
			"until the end":       {[]error{noAddress}, noAddress, time.Minute, 1},
			"a file is no host's": {[]error{fs.ErrNotExist}, fs.ErrNotExist, 0, 0},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			begun, tries, waiting := time.Now(), 0, 0
			err := Await(ctx, NoAddress, func(error) { waiting++ }, func() error {
				tries++
				return c.errs[min(tries, len(c.errs))-1]
			})
			cancel()
			if !errors.Is(err, c.want) || time.Since(begun) != c.within || waiting != c.waiting {
				t.Errorf("%s: %v after %v, told %d times", name, err, time.Since(begun), waiting)
			}
		}
	})
}
