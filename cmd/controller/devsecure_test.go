package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/docs"
	"baton/testbed/dev"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/tier"
)

// TestDevSecure runs the commands that `dev --secure` prints. Baton refuses those of the restricted user.
func TestDevSecure(t *testing.T) {
	inFakeTime(t, func(t *testing.T, network loopback) {
		devSecure(t, "--secure", func(a *app) {
			a.elector = network.elector
			a.adjustDemo = func(o *dev.Options) { o.Network, o.Page = network, false } // the page needs the host's sockets
		})
	})
}

func TestDevKerberos(t *testing.T) {
	kdctest.Require(t)
	t.Parallel() // it mostly waits for the KDC
	devSecure(t, "--kerberos", func(a *app) { a.elector, a.adjustDemo = newSaramaElector, withLongTimeouts })
}

func devSecure(t *testing.T, flag string, change func(*app)) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	in, keyboard := io.Pipe()
	defer keyboard.Close() // the prompt reads one line ahead
	screen := &transcript{changed: make(chan struct{}, 1)}
	done := make(chan int, 1)
	go func() {
		a := &app{in: in, out: screen, errs: screen, tty: true}
		change(a)
		done <- a.main(ctx, []string{"dev", flag, "--topics", "1", "--partitions", "2"})
		cancel() // ends a wait for the prompt
	}()
	guide := screen.await(ctx, t, "baton> ")

	elections := regexp.MustCompile(`(?m)^  baton (elect .*)$`).FindAllStringSubmatch(guide, -1)
	if len(elections) != 2 {
		t.Fatalf("expected a command for each user:\n%s", guide)
	}
	elect := func(line string) result {
		return command(t, change, strings.Fields(line)...)
	}
	elect(elections[0][1]).want(t, 0)
	elect(elections[1][1]).want(t, 1, "CLUSTER_AUTHORIZATION_FAILED")

	if _, err := io.WriteString(keyboard, "quit\n"); err != nil {
		t.Fatal(err)
	}
	if code := <-done; code != 0 {
		t.Errorf("exit code %d\n%s", code, screen.text())
	}
	file := regexp.MustCompile(`/\S+/admin\.properties`).FindString(guide)
	if _, err := os.Stat(file); file == "" || !os.IsNotExist(err) {
		t.Errorf("client properties %q remain: %v", file, err)
	}
	command(t, nil, "dev", flag, "--kafka", "3.9.1").want(t, 2, flag+" cannot be used with --kafka")
}

// TestDemoPage runs the commands of docs/demo.md.
func TestDemoPage(t *testing.T) {
	tier.Need(t, tier.CI) // it takes a minute
	t.Parallel()          // it mostly waits for sessions to expire
	for line := range strings.Lines(docs.Commands(docs.Text("demo.md"))) {
		line, _, _ = strings.Cut(line, "#")
		command(t, func(a *app) { a.connect = realConnect }, strings.Fields(line)[1:]...).want(t, 0, "user admin: created topic-of-admin",
			"user alice: refused: TOPIC_AUTHORIZATION_FAILED", "ZooKeeper is restored", "0 offline",
			"every acknowledged message is there exactly once")
	}
}

// transcript is the output of a command that still runs.
type transcript struct {
	mu      sync.Mutex
	b       bytes.Buffer
	changed chan struct{} // has one slot
}

// Write implements io.Writer.
func (s *transcript) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case s.changed <- struct{}{}:
	default:
	}
	return s.b.Write(p)
}

func (s *transcript) text() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// await waits for a text and returns the whole output.
func (s *transcript) await(ctx context.Context, t *testing.T, want string) string {
	t.Helper()
	for {
		if text := s.text(); strings.Contains(text, want) {
			return text
		}
		select {
		case <-s.changed:
		case <-ctx.Done():
			t.Fatalf("%q is missing:\n%s", want, s.text())
		}
	}
}
