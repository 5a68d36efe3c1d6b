package admin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// listenSocket opens the Unix socket at path with mode 0600. It replaces the socket of a process that was killed, but not a socket that is in
// use, or another file.
func listenSocket(path string) (net.Listener, error) {
	if err := clearStale(path); err != nil {
		return nil, err
	}
	// /run/baton, for example, does not exist after a restart of the machine.
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("admin.socket: the directory %s does not exist and cannot be created (%w): create it, writable for the user that runs Baton", filepath.Dir(path), err)
	}
	// Linux gives the file the mode of the socket, so no other user can connect before the chmod, which is for other systems. The umask
	// would also apply to the files that other goroutines create meanwhile.
	private := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = syscall.Fchmod(int(fd), 0o600) })
	}}
	l, err := private.Listen(context.Background(), "unix", path)
	if err != nil {
		return nil, fmt.Errorf("admin.socket: %w", err)
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(fmt.Errorf("admin.socket: %w", err), l.Close())
	}
	return l, nil
}

func clearStale(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("admin.socket: %w", err)
	case info.Mode()&fs.ModeSocket == 0:
		return fmt.Errorf("admin.socket: %s exists and is not a socket", path)
	}
	c, err := net.DialTimeout("unix", path, 2*time.Second)
	if err == nil {
		_ = c.Close()
		return fmt.Errorf("admin.socket: another process uses %s; is this Baton running already?", path)
	}
	// Only ECONNREFUSED proves that no process listens: other errors can be a full backlog or a missing permission.
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("admin.socket: cannot check whether %s is in use: %w", path, err)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("admin.socket: %w", err)
	}
	return nil
}
