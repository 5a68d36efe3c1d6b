package main

import (
	"baton/admin"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
)

// What the world's judgement is becomes the exit code; that it can be bad is tested in dev.
func TestDev(t *testing.T) {
	at := func(a *app) { a.tty, a.in, a.adjustDemo = true, strings.NewReader("show\nquit\n"), withLongTimeouts }
	command(t, at, "dev", "--topics", "1", "--partitions", "2", "--brokers", "4").want(t, 0, "baton> ", "3 partitions: 3 with a leader")
	command(t, nil, "dev", "--brokers", "2").want(t, 2, "expected --brokers of at least 3")

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	a := &app{in: strings.NewReader(""), out: t.Output(), errs: t.Output()}
	if code := a.main(ctx, []string{"dev"}); code != 1 {
		t.Errorf("an interrupted story: exit code %d", code)
	}
}

// The commands of the web page work at the prompt and beside it, also after the first Baton was killed.
func TestCommandsWithTheDemo(t *testing.T) {
	dir, err := os.MkdirTemp("", "t") // t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	t.Setenv("TMPDIR", dir)
	beside := func(a *app) { a.environ, a.connect = []string{"TMPDIR=" + dir}, realConnect }
	in, typed := io.Pipe()
	ended := make(chan result)
	go func() {
		defer in.Close()
		at := func(a *app) {
			beside(a)
			a.adjustDemo = withLongTimeouts
			a.tty, a.in, a.environ = true, in, append(a.environ, "BATON_SOCKET=/other.sock")
		}
		ended <- command(t, at, "dev", "--topics", "1", "--partitions", "1")
	}()
	// The prompt reads one line ahead, so it has run all commands when it reads the second empty line.
	for _, line := range []string{"baton explain 'ledger-0'", "baton drain 3 --reason 'new disk'", "y", "history", "run",
		"explain nothing-0", "kill baton", "", ""} {
		fmt.Fprintln(typed, line)
	}
	command(t, beside, "status").want(t, 0, "This is the demo cluster", "2000002")
	if r := command(t, beside, "check"); !strings.Contains(r.out, "OK    broker 1") {
		t.Errorf("%+v", r)
	}
	typed.Close()
	(<-ended).want(t, 0, "ledger-0", "Continue? [y/N]", "Broker 3 is drained", "unknown command run", "unknown topic nothing-0")
	command(t, beside, "explain", "ledger-0").want(t, 5, "no running Baton found")
}

func TestAStrangerLearnsNoTopicFromASecuredDemo(t *testing.T) {
	t.Setenv("TMPDIR", shortTempDir(t))
	in, typed := io.Pipe()
	shown := lockedBuffer{lines: make(chan string, 10_000)}
	ended := make(chan result)
	go func() {
		defer in.Close()
		at := func(a *app) { a.adjustDemo, a.tty, a.in, a.out = withLongTimeouts, true, in, &shown }
		ended <- command(t, at, "dev", "--secure", "--topics", "1", "--partitions", "1")
	}()
	// The prompt reads one line ahead, so the demo is ready when it reads the second empty line.
	for _, line := range []string{"", ""} {
		fmt.Fprintln(typed, line)
	}
	defer func() { typed.Close(); <-ended }()
	pages := regexp.MustCompile(`(http://\S+)/ \(user (\w+), password (\w+)\)`).FindAllStringSubmatch(shown.String(), -1)
	if len(pages) != 2 {
		t.Fatalf("the demo shows %d pages with a login:\n%s", len(pages), shown.String())
	}
	ask := func(method, url string, login ...string) (int, string) {
		r, _ := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader("{}"))
		if r.Header.Set("Content-Type", "application/json"); login != nil {
			r.SetBasicAuth(login[0], login[1])
		}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return resp.StatusCode, string(body)
	}
	var api struct{ Paths map[string]map[string]any }
	_, text := ask(http.MethodGet, pages[0][1]+admin.PathOpenAPI, pages[0][2:]...)
	if err := json.Unmarshal([]byte(text), &api); err != nil || len(api.Paths) < 40 {
		t.Fatalf("openapi.json has %d paths: %v", len(api.Paths), err)
	}
	example := strings.NewReplacer("{topic}", "orders", "{partition}", "0", "{broker}", "1", "{command}", "repair", "{origin}", "2000001-1")
	names := regexp.MustCompile(`orders|ledger|alice`)
	for _, page := range pages { // the standby asks the active Baton, which has to recognise it
		if code, body := ask(http.MethodGet, page[1]+admin.PathSnapshot, page[2:]...); code != http.StatusOK || !names.MatchString(body) {
			t.Errorf("%s with a login: %d %s", page[1], code, body)
		}
		for path, methods := range api.Paths {
			for method := range methods {
				if code, body := ask(strings.ToUpper(method), page[1]+example.Replace(path)); names.MatchString(body) {
					t.Errorf("%s %s%s without a login: %d %s", method, page[1], path, code, body)
				}
			}
		}
	}
}
