package dev

// This file lets the commands of `baton` work with the demo, at its prompt and in another terminal.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"baton/admin"
	"baton/internal/phrase"
	"baton/testbed/judge/zkhistory"
)

// dirPattern matches the temporary directories of demos.
const dirPattern = "baton-demo-*"

// Files are what commands need to work with a demo.
type Files struct {
	Socket string // it leads to the active Baton, or else to a standby
	Config string // the settings of the first Baton
}

func filesIn(dir string) Files {
	return Files{filepath.Join(dir, "admin.sock"), filepath.Join(dir, "baton.properties")}
}

// Running returns the demos of this user that are running with this temporary directory. Any user could have written the other directories.
func Running(tempDir string) (out []Files) {
	dirs, _ := filepath.Glob(filepath.Join(tempDir, dirPattern)) // the pattern is valid
	for _, dir := range dirs {
		if info, err := os.Lstat(dir); err != nil || !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
			continue
		}
		if c, err := net.DialTimeout("unix", filesIn(dir).Socket, time.Second); err == nil { // a demo that was killed leaves its directory
			_ = c.Close()
			out = append(out, filesIn(dir))
		}
	}
	return out
}

// commandSocket is one socket for both Batons, so that a command needs no --socket and works whichever of them is killed.
type commandSocket struct {
	dir      string
	listener net.Listener // nil: there is no socket

	mu     sync.Mutex
	batons map[int32]string // the sockets of those that are running
}

func (s *commandSocket) listen(dir string, h *zkhistory.History) error {
	l, err := net.Listen("unix", filesIn(dir).Socket) // only this user can enter the directory
	if err != nil {
		return err
	}
	s.dir, s.listener, s.batons = dir, l, map[int32]string{}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			for _, p := range h.Partitions() {
				if !p.Led() { // the command may be `elect unclean`
					h.AllowUnclean(p.ID, true)
				}
			}
			go relay(c, s.choose(h.Role().Holder))
		}
	}()
	return nil
}

func (s *commandSocket) close() {
	if s.listener != nil {
		_ = s.listener.Close()
	}
}

// add serves the commands of a Baton until ctx ends.
func (s *commandSocket) add(ctx context.Context, b *baton, n admin.Node, settings string) error {
	if s.listener == nil {
		return nil
	}
	if b.id == firstBaton {
		if err := os.WriteFile(filesIn(s.dir).Config, []byte(settings), 0o600); err != nil {
			return err
		}
	}
	path := filepath.Join(s.dir, fmt.Sprintf("%d-%d.sock", b.id-firstBaton+1, b.life))
	server := admin.NewServer(n, admin.Options{Socket: path})
	if err := server.Listen(); err != nil {
		return err
	}
	go func() { _ = server.Run(ctx) }() // the demo works without it
	s.mu.Lock()
	defer s.mu.Unlock()
	s.batons[b.id] = path
	return nil
}

func (s *commandSocket) remove(id int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.batons, id)
}

// choose returns the socket of the controller, or else that of the first running Baton. It is empty if none is running.
func (s *commandSocket) choose(controller int32) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ids := slices.Sorted(maps.Keys(s.batons)); len(ids) > 0 && s.batons[controller] == "" {
		return s.batons[ids[0]]
	}
	return s.batons[controller]
}

// relay connects a command to a Baton until one of them closes the connection.
func relay(command net.Conn, socket string) {
	defer command.Close() //nolint:errcheck // nothing is buffered
	baton, err := net.Dial("unix", socket)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(baton, command)
		_ = baton.Close()
	}()
	_, _ = io.Copy(command, baton)
}

// word matches a word of a command line, in which quotes can enclose spaces.
var (
	word   = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\S)+`)
	quoted = regexp.MustCompile(`'([^']*)'|"([^"]*)"`)
)

// quote makes a text one word for runController, which knows no backslashes.
func quote(text string) string { return strings.ReplaceAll(phrase.Quote(text), `'\''`, `'"'"'`) }

// runController runs a line of the prompt as a command of `baton`, with or without that name before it.
func (w *World) runController(ctx context.Context, line string) error {
	args := word.FindAllString(line, -1)
	for i := range args {
		args[i] = quoted.ReplaceAllString(args[i], "$1$2")
	}
	named := isProgram(args[0])
	if named {
		args = args[1:]
	}
	switch {
	case w.runsCommands():
		if w.o.Controller(ctx, filesIn(w.dir), args, &answers{ctx: ctx, input: w.input}, screenWriter{w.out}) {
			return nil
		}
	case named:
		return errors.New("run this command in another terminal")
	}
	return fmt.Errorf("unknown command %s; try help", strings.Join(args[:min(len(args), 1)], ""))
}

// runsCommands reports whether the commands of `baton` work in this process.
func (w *World) runsCommands() bool { return w.o.Controller != nil && w.commands.listener != nil }

// isProgram reports whether a word is the name of the program, or a path to it.
func isProgram(word string) bool { return filepath.Base(word) == phrase.Program }

// answers gives the next line of the prompt to a command that asks for confirmation.
type answers struct {
	ctx   context.Context
	input input
	rest  strings.Reader
}

func (a *answers) Read(p []byte) (int, error) {
	if a.input == nil {
		return 0, io.EOF
	}
	if a.rest.Len() == 0 {
		line, err := a.input(a.ctx, "")
		if err != nil {
			return 0, err
		}
		a.rest.Reset(line + "\n")
	}
	return a.rest.Read(p)
}
