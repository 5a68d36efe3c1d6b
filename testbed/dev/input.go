package dev

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/term"

	"baton/internal/plaintext"
)

// input shows a prompt, and returns the next line. After the last one, the error is io.EOF.
type input func(ctx context.Context, prompt string) (string, error)

// openInput returns a line editor if in and the standard output are a terminal. Call end before anything else writes there.
func openInput(in io.Reader, out *Screen, complete completer) (_ input, end func()) {
	f, ok := in.(*os.File)
	if !ok || !term.IsTerminal(int(os.Stdout.Fd())) || os.Getenv("TERM") == "dumb" {
		return plainInput(in, out), func() {}
	}
	before, err := term.MakeRaw(int(f.Fd()))
	if err != nil { // it is no terminal
		return plainInput(in, out), func() {}
	}
	e := newEditor(f, out.out, complete, func() { _ = syscall.Kill(os.Getpid(), syscall.SIGINT) })
	direct := out.redirect(e)
	read := func(ctx context.Context, prompt string) (string, error) {
		if width, height, err := term.GetSize(int(f.Fd())); err == nil && width > 0 {
			_ = e.terminal.SetSize(width, height) // an error of the output shows in the next write
		}
		line, err := e.readLine(ctx, out.paint(bold, prompt))
		if err != nil { // the cursor is still behind the prompt
			_, _ = io.WriteString(direct, "\r\n")
		}
		return line, err
	}
	return read, func() {
		out.redirect(direct)
		_ = term.Restore(int(f.Fd()), before) // nothing else could be done about it
	}
}

// decoded decodes a script in a file. With other input, the decoder would hold back a short first line until the next one arrives.
func decoded(in io.Reader) io.Reader {
	if f, ok := in.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return plaintext.NewReader(f)
		}
	}
	return in
}

// plainInput reads one line ahead.
func plainInput(in io.Reader, out *Screen) input {
	lines := make(chan string)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(decoded(in)); s.Scan(); {
			lines <- string(plaintext.Bytes(s.Bytes()))
		}
	}()
	return func(ctx context.Context, prompt string) (string, error) {
		if prompt != "" {
			out.Prompt(prompt)
		}
		select {
		case line, ok := <-lines:
			if !ok {
				return "", io.EOF
			}
			return line, nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// completer returns the words that can follow others and begin with a prefix. It may return more.
type completer func(before []string, prefix string) []string

// editor is a prompt with a history and completion. What is written to it appears above the line that is being typed.
type editor struct {
	terminal *term.Terminal
	complete completer

	mu      sync.Mutex
	partial []byte // written after the last line break; the question of a command becomes the prompt for its answer
}

func newEditor(keys io.Reader, out io.Writer, complete completer, interrupt func()) *editor {
	e := &editor{complete: complete}
	e.terminal = term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{readKeys(keys, interrupt), out}, "")
	e.terminal.AutoCompleteCallback = e.onKey
	return e
}

func (e *editor) Write(p []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.partial = append(e.partial, p...)
	end := bytes.LastIndexByte(e.partial, '\n') + 1
	if end == 0 {
		return len(p), nil
	}
	_, err := e.terminal.Write(e.partial[:end])
	e.partial = e.partial[end:]
	return len(p), err
}

// readLine must not be called again after ctx has ended, because the terminal still waits for the line.
func (e *editor) readLine(ctx context.Context, prompt string) (string, error) {
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	e.mu.Lock()
	e.terminal.SetPrompt(string(e.partial) + prompt)
	e.partial = nil
	e.mu.Unlock()
	var line string
	done := make(chan error, 1)
	go func() {
		var err error
		line, err = e.terminal.ReadLine()
		done <- err
	}()
	select {
	case err := <-done:
		return line, err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// onKey completes the word before the cursor as far as all choices agree. If that adds nothing, it lists them.
func (e *editor) onKey(line string, pos int, key rune) (_ string, _ int, changed bool) {
	if key != '\t' {
		return "", 0, false
	}
	start := strings.LastIndexByte(line[:pos], ' ') + 1
	prefix := line[start:pos]
	choices := startingWith(prefix, e.complete(strings.Fields(line[:start]), prefix))
	if len(choices) == 0 {
		return "", 0, false
	}
	word := choices[0]
	for !strings.HasPrefix(choices[len(choices)-1], word) { // they are sorted
		word = word[:len(word)-1]
	}
	if len(choices) == 1 {
		word += " "
	} else if word == prefix {
		_, _ = e.terminal.Write([]byte("  " + someChoices(choices) + "\n")) // an error of the output shows in the next write
	}
	return line[:start] + word + line[pos:], start + len(word), true
}

// keyBuffer has what was typed while a command ran.
type keyBuffer chan byte

// readKeys reads all the time, because a terminal in raw mode sends Ctrl-C as a key, and it has to interrupt a running command, too.
func readKeys(in io.Reader, interrupt func()) keyBuffer {
	const ctrlC, most = 3, 64 << 10
	keys := make(keyBuffer, most)
	go func() {
		defer close(keys)
		r := bufio.NewReader(in)
		for key, err := r.ReadByte(); err == nil; key, err = r.ReadByte() {
			if key == ctrlC {
				interrupt()
			} else {
				keys <- key
			}
		}
	}()
	return keys
}

func (k keyBuffer) Read(p []byte) (int, error) {
	key, ok := <-k
	if !ok {
		return 0, io.EOF
	}
	return copy(p, []byte{key}), nil
}
