package dev

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

// Screen prints the demo line by line, with the time since its start. It is safe for concurrent use.
type Screen struct {
	mu    sync.Mutex
	out   io.Writer
	color bool
	start time.Time
}

// NewScreen writes to out, in colours if color.
func NewScreen(out io.Writer, color bool) *Screen {
	return &Screen{out: out, color: color, start: time.Now()}
}

type paint string

const (
	plain  paint = ""
	bold   paint = "1"
	red    paint = "31"
	green  paint = "32"
	yellow paint = "33"
	cyan   paint = "36"
)

func (s *Screen) paint(p paint, text string) string {
	if !s.color || p == plain {
		return text
	}
	return "\x1b[" + string(p) + "m" + text + "\x1b[0m"
}

func (s *Screen) line(p paint, indent, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := time.Since(s.start)
	_, _ = fmt.Fprintf(s.out, "%02d:%04.1f  %s%s\n", int(d.Minutes()), (d % time.Minute).Seconds(), indent, s.paint(p, text))
}

// Say prints a step of the demo.
func (s *Screen) Say(format string, args ...any) { s.line(plain, "", fmt.Sprintf(format, args...)) }

// Title prints the title of a chapter.
func (s *Screen) Title(format string, args ...any) {
	s.mu.Lock()
	_, _ = fmt.Fprintln(s.out)
	s.mu.Unlock()
	s.line(bold, "", fmt.Sprintf(format, args...))
}

// Detail prints an event within a step.
func (s *Screen) Detail(p paint, format string, args ...any) {
	s.line(p, "  ", fmt.Sprintf(format, args...))
}

// Text prints text without a time.
func (s *Screen) Text(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _ = fmt.Fprintln(s.out, strings.TrimRight(text, "\n"))
}

// Prompt prints without a new line.
func (s *Screen) Prompt(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _ = fmt.Fprint(s.out, s.paint(bold, text))
}

// redirect makes the screen write to another writer, and returns the one before.
func (s *Screen) redirect(to io.Writer) (before io.Writer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before, s.out = s.out, to
	return before
}

// screenWriter prints text unchanged.
type screenWriter struct{ s *Screen }

func (w screenWriter) Write(p []byte) (int, error) {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	return w.s.out.Write(p)
}

func join(parts []string) string { return strings.Join(parts, ", ") }
