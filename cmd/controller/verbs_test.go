package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"baton/testbed/dev"
	"baton/testbed/kit/verbs"
)

// TestEveryVerb plays the script of all verbs on the cluster of `baton dev`; testbed/e2e/stories has it on real brokers.
func TestEveryVerb(t *testing.T) { onDemo(t, dev.Options{NoSamples: true}, testEveryVerb) }

func testEveryVerb(t *testing.T, w *demo) {
	verbs.PlayWith(t, devSite{t, w, []string{w.serve(w.Nodes()[0]), w.serve(w.Nodes()[1])}}, kgo.Dialer(w.network.dial))
}

// devSite is a cluster in this process; the verbs are told the sockets by their variable.
type devSite struct {
	*testing.T
	w       *demo
	sockets []string
}

func (s devSite) Run(ctx context.Context, baton int, args []string, answer func() string) (verbs.Result, error) {
	var out, errs bytes.Buffer
	a := &app{in: strings.NewReader(""), out: &out, errs: &errs, environ: []string{"TMPDIR=" + s.TempDir(), "SUDO_USER=ann", "BATON_SOCKET=" + s.sockets[baton-1]},
		newNode: newRealNode, connect: realConnect}
	calledController(a) // as the binary of the end-to-end tests, which run the same verbs
	s.w.attach(a)
	if answer != nil {
		a.tty, a.in = true, typist(answer)
	}
	code := a.main(ctx, args)
	return verbs.Result{Out: out.String(), Errs: errs.String(), Code: code}, nil
}

// typist is a terminal at which somebody answers.
type typist func() string

// Read implements io.Reader: a command reads when it has asked.
func (t typist) Read(p []byte) (int, error) { return copy(p, t()+"\n"), nil }

func (s devSite) Kill(_ context.Context, broker int) error { return s.w.Kill(int32(broker)) }

func (s devSite) Stop(ctx context.Context, broker int) error {
	_, err := s.w.Stop(ctx, int32(broker))
	return err
}

func (s devSite) Start(ctx context.Context, brokers ...int) error {
	for _, b := range brokers {
		if err := s.w.Restart(ctx, int32(b)); err != nil {
			return err
		}
	}
	return nil
}

func (s devSite) EndZooKeeper() error { s.w.EndZooKeeper(); return nil }

func (s devSite) Seeds() []string { return s.w.Seeds() }

func (s devSite) Real() bool { return false }

func (s devSite) Names() map[string]string {
	host, err := os.Hostname()
	if err != nil {
		s.Fatal(err)
	}
	out := map[string]string{host: "HOST"}
	for i, socket := range s.sockets {
		out[socket] = fmt.Sprintf("SOCKET-%d", i+1)
	}
	return out
}

// TestEveryVerbIsScripted: a verb that has no golden output fails.
func TestEveryVerbIsScripted(t *testing.T) {
	scripted := verbs.Commands()
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			walk(sub)
		}
		path := strings.TrimPrefix(c.CommandPath(), "baton ")
		if c.Runnable() && c.Name() != "help" && !slices.ContainsFunc(scripted, func(line string) bool { return line == path || strings.HasPrefix(line, path+" ") }) {
			t.Errorf("%s is not in testbed/kit/verbs/verbs.txt", filepath.Join("baton", path))
		}
	}
	walk((&app{}).root())
}
