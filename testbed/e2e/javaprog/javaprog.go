// Package javaprog runs small Java programs on Kafka's jars, which answer questions line by line.
//
// A program is compiled once into the cache. It reads a question from each line of its input and prints one line for
// it: ok and an answer, or FAIL and why. Questions.java has this loop for all programs.
package javaprog

import (
	"bufio"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/testbed/e2e/kafka"
)

//go:embed Questions.java
var questionsSource []byte

// Program is a running JVM. Ask may be called concurrently; questions take turns.
type Program struct {
	name   string
	mu     sync.Mutex
	in     io.WriteCloser
	out    *bufio.Reader
	stderr *tail
}

// Start compiles sources, by file name, against the classes of a Kafka version and runs the class main, for the length
// of the test.
func Start(t testing.TB, version, main string, sources map[string][]byte) *Program {
	t.Helper()
	kafka.RequireSmallJava(t)
	if _, err := exec.LookPath("javac"); err != nil {
		kafka.Unavailable(t, "javac is not installed: %s needs a JDK", main)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	p, err := New(ctx, t, version, main, sources)
	if err != nil {
		t.Fatalf("start the Java program %s: %v", main, err)
	}
	return p
}

// New is Start for a program that is not a test. The JVM ends with env.
func New(ctx context.Context, env kafka.Env, version, main string, sources map[string][]byte) (*Program, error) {
	p, stop, err := start(ctx, version, main, sources)
	if err == nil {
		env.Cleanup(stop)
	}
	return p, err
}

func start(ctx context.Context, version, main string, sources map[string][]byte) (*Program, func(), error) {
	classpath, err := kafka.Fetch(ctx, version)
	if err != nil {
		return nil, nil, err
	}
	sources = maps.Clone(sources)
	sources["Questions.java"] = questionsSource
	classes, err := kafka.Compile(ctx, version, classpath, sources)
	if err != nil {
		return nil, nil, err
	}
	// The end of its input ends the program, also when this process dies.
	cmd := exec.Command("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp",
		classes+string(filepath.ListSeparator)+classpath, main)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, nil, err
	}
	p := &Program{name: main, in: stdin, out: bufio.NewReaderSize(stdout, 1<<20), stderr: &tail{}}
	cmd.Stderr = p.stderr
	if err := cmd.Start(); err != nil {
		return nil, nil, err
	}
	return p, func() {
		_ = stdin.Close()
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}, nil
}

// Ask puts a question of one line. The error is what follows FAIL, or that the program does not answer.
func (p *Program) Ask(format string, args ...any) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, err := io.WriteString(p.in, fmt.Sprintf(format, args...)+"\n"); err != nil {
		return "", fmt.Errorf("ask the Java program %s: %w\n%s", p.name, err, p.stderr)
	}
	line, err := p.out.ReadString('\n')
	if err != nil {
		return "", fmt.Errorf("the Java program %s ended: %w\n%s", p.name, err, p.stderr)
	}
	line = strings.TrimSpace(line)
	if answer, ok := strings.CutPrefix(line, "ok"); ok {
		return strings.TrimSpace(answer), nil
	}
	return "", errors.New(strings.TrimPrefix(line, "FAIL "))
}

// Complaints are the last lines that the program wrote to its standard error.
func (p *Program) Complaints() string { return p.stderr.String() }

// tail keeps the last of what the JVM complained about.
type tail struct {
	mu sync.Mutex
	b  []byte
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b = append(t.b, p...)
	if over := len(t.b) - 8192; over > 0 {
		t.b = t.b[over:]
	}
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.b)
}
