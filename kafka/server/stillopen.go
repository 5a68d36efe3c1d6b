package server

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"baton/internal/refusal"
)

// stillOpen reports whether an idle connection to a broker can still be used. The broker may have closed it
// (connections.max.idle.ms, a restart). If that was noticed only after sending a request, it would be unknown whether
// the broker has executed it. A connection with unexpected data cannot be used either.
func stillOpen(nc net.Conn) bool {
	socket := refusal.Socket(nc)
	sc, ok := socket.(syscall.Conn)
	if !ok {
		return true
	}
	for range 100 {
		silent, closed := peek(sc)
		if silent || closed || socket == nc {
			return silent
		}
		// The data can be TLS's own: a session ticket, or the end of the connection. Reading removes it from the socket.
		if err := nc.SetReadDeadline(time.Now().Add(time.Millisecond)); err != nil {
			return false
		}
		if _, err := nc.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			return false
		}
	}
	return false
}

// peek reports whether a socket has no data, or is closed.
func peek(sc syscall.Conn) (silent, closed bool) {
	raw, err := sc.SyscallConn()
	if err != nil {
		return false, true
	}
	var one [1]byte
	err = raw.Read(func(fd uintptr) bool {
		n, _, rerr := syscall.Recvfrom(int(fd), one[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		silent = errors.Is(rerr, syscall.EAGAIN)
		closed = !silent && n <= 0
		return true
	})
	return silent && err == nil, closed || err != nil
}
