package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"baton/admin"
	"baton/internal/sleep"
)

// measure counts all that Baton does from the beginning of a row until it rests again.
func (s *site) measure(ctx context.Context, r row) (cost, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	pid, c := s.baton.PID(), cost{row: r.name}
	_ = s.get(ctx, "/debug/pprof/heap?gc=1", new(cost)) // so that no row pays for the garbage of others; it fails until Baton has started
	endProfile := s.profile(ctx, r.name)
	before, err := processorTime(pid)
	if err = errors.Join(err, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)); err != nil { // it resets the peak
		return c, err
	}
	if err := errors.Join(r.run(ctx, s, &c), s.awaitRest(ctx)); err != nil {
		return c, err
	}
	if !r.repeatable() { // the znodes of a deleted topic stay for a moment, and a new topic is watched only after a second
		sleep.For(ctx, 1200*time.Millisecond)
		if err := s.awaitRest(ctx); err != nil {
			return c, err
		}
	}
	after, err := processorTime(pid)
	c.processor, c.peak = c.processor+after-before, peakOf(pid)
	return c, errors.Join(err, endProfile())
}

func (s *site) measureAgain(ctx context.Context, r row, c *cost) error {
	const sharedAnswersLast = 5 * time.Second
	sleep.For(ctx, sharedAnswersLast)
	again, err := s.measure(ctx, r)
	c.addTry(again)
	return err
}

// awaitRest returns when Baton has hardly worked for a moment. Samples of the logs never stop.
func (s *site) awaitRest(ctx context.Context) error {
	const moment = 60 * time.Millisecond
	for last := time.Duration(0); ; {
		now, err := processorTime(s.baton.PID())
		if err != nil || now-last < moment/5 {
			return err
		}
		if last = now; !sleep.For(ctx, moment) {
			return ctx.Err()
		}
	}
}

// processorTime reads the clock that Linux has for each process. /proc counts only hundredths of a second.
func processorTime(pid int) (time.Duration, error) {
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|2), &t)
	return time.Duration(t.Nano()), err
}

var highWaterMark = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

// peakOf returns the most resident bytes of a process, 0 if it has ended.
func peakOf(pid int) (kB int64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if found := highWaterMark.FindSubmatch(status); found != nil {
		kB, _ = strconv.ParseInt(string(found[1]), 10, 64)
	}
	return kB << 10
}

// command runs `baton` beside the active one. The peak that wait4 reports would include the memory of this process.
func (s *site) command(ctx context.Context, args []string, c *cost) error {
	var errs bytes.Buffer
	cmd := exec.CommandContext(ctx, s.binary, args...)
	cmd.Dir, cmd.Stderr = s.dir, &errs
	cmd.Env = []string{"BATON_CONFIG=" + s.file("settings"), "BATON_YES=true", "XDG_STATE_HOME=" + s.dir}
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for len(ended) == 0 {
		c.commandPeak = max(c.commandPeak, peakOf(cmd.Process.Pid))
		time.Sleep(5 * time.Millisecond)
	}
	c.processor = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	// A command also fails without a message, to say that the cluster is sick.
	if _, message, ok := strings.Cut("\n"+errs.String(), "\nbaton: "); ok && <-ended != nil {
		c.refusal = strings.Join(strings.Fields(message), " ")
	}
	if cmd.ProcessState.ExitCode() == admin.KindUsage.ExitCode() {
		return fmt.Errorf("the row needs other arguments: %s", &errs)
	}
	return ctx.Err()
}

func (s *site) get(ctx context.Context, path string, c *cost) error {
	return s.send(ctx, http.MethodGet, path, io.Discard, c)
}

// send uses Baton's socket.
func (s *site) send(ctx context.Context, method, path string, body io.Writer, c *cost) error {
	req, err := http.NewRequestWithContext(ctx, method, "http://baton"+path, strings.NewReader("{}"))
	if err != nil {
		return err
	}
	resp, err := s.socket.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(resp.Body) // the status is enough
		c.refusal = fmt.Sprint(resp.StatusCode, " ", strings.Join(strings.Fields(string(text)), " "))
	}
	_, err = io.Copy(body, resp.Body)
	return err
}

// profile begins one, if it is wanted. Baton ends it when the request's half of the connection is closed.
func (s *site) profile(ctx context.Context, row string) (end func() error) {
	nothing := func() error { return nil }
	if s.profiles == "" {
		return nothing
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", s.file("socket"))
	if err != nil { // Baton has not started
		return nothing
	}
	_, err = io.WriteString(conn, "GET /debug/pprof/profile?seconds=300 HTTP/1.0\r\n\r\n")
	sleep.For(ctx, 100*time.Millisecond)
	return func() error {
		defer func() { _ = conn.Close() }()
		if err := errors.Join(err, conn.(*net.UnixConn).CloseWrite()); err != nil {
			return err
		}
		response, err := io.ReadAll(conn)
		_, data, _ := bytes.Cut(response, []byte("\r\n\r\n"))
		name := fmt.Sprintf("%s %d %d %s.pprof", s.name, s.size, s.online, strings.ReplaceAll(row, "/", " "))
		return errors.Join(err, os.WriteFile(filepath.Join(s.profiles, name), data, 0o600))
	}
}
