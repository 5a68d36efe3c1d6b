package batonproc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// OnTerminal is RunWith by somebody at a terminal: each time the command asks whether to go on, it is told what answer returns.
func OnTerminal(ctx context.Context, environ []string, answer func() string, binary string, args ...string) (Result, error) {
	keyboard, stdin, err := terminal()
	if err != nil {
		return Result{}, err
	}
	defer func() { _ = keyboard.Close() }()
	errs := &screen{asked: make(chan struct{}, 1)}
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), environ...), stdin, errs
	type outcome struct {
		r   Result
		err error
	}
	ended := make(chan outcome, 1)
	go func() {
		r, err := finish(ctx, cmd, &errs.text)
		_ = stdin.Close()
		ended <- outcome{r, err}
	}()
	for {
		select {
		case o := <-ended:
			return o.r, o.err
		case <-errs.asked: // here, and not where it is read: an answer may end the test
			if _, err := fmt.Fprintln(keyboard, answer()); err != nil {
				return Result{}, fmt.Errorf("answering %s: %w", args, err)
			}
		}
	}
}

// question is how the binary's questions end.
var question = []byte("[y/N] ")

// screen is where a command asks.
type screen struct {
	text  bytes.Buffer
	asked chan struct{}
}

// Write implements io.Writer.
func (s *screen) Write(p []byte) (int, error) {
	n, err := s.text.Write(p)
	if bytes.HasSuffix(s.text.Bytes(), question) {
		s.asked <- struct{}{}
	}
	return n, err
}

// terminal opens a new one: what is written to keyboard is read from stdin.
func terminal() (keyboard, stdin *os.File, err error) {
	if keyboard, err = os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		return nil, nil, err
	}
	fd := int(keyboard.Fd())
	err = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	number, numbered := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err = errors.Join(err, numbered); err == nil {
		stdin, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		return nil, nil, errors.Join(err, keyboard.Close())
	}
	return keyboard, stdin, nil
}
