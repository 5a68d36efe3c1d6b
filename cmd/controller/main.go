// Java reads certificates with a negative serial number, and some CAs have one. go.mod has the same setting for the tests, but a build in a
// workspace or from another module ignores that.
//go:debug x509negativeserial=1

// Command controller runs a Baton, or inspects and controls a running one.
//
// Each command has its own file, and app.go lists them. sockets.go finds the Baton that a command asks, and meant.go verifies its cluster.
// Below internal, address reads a cluster without a Baton, clusters reads the file of named clusters, and rolling restarts brokers in turn.
package main

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/term"
)

func main() {
	a := &app{
		in: os.Stdin, out: os.Stdout, errs: os.Stderr, environ: os.Environ(),
		tty: isTerminal(os.Stdin), color: isTerminal(os.Stdout),
		name: calledAs(os.Args[0]), packaged: packaged,
		newNode: newRealNode, connect: realConnect, elector: newSaramaElector,
	}
	if a.stateRoot() == "" { // a service or a container without a home directory
		a.environ = append(a.environ, "XDG_STATE_HOME=/var/lib")
	}
	signals := make(chan os.Signal, 4)
	a.signals = func() (<-chan os.Signal, func()) {
		signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGUSR1)
		return signals, func() { signal.Stop(signals) }
	}
	os.Exit(a.main(context.Background(), os.Args[1:]))
}

func isTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }

// lookup is os.LookupEnv for a.environ.
func (a *app) lookup(name string) (string, bool) {
	for _, kv := range slices.Backward(a.environ) {
		if value, ok := strings.CutPrefix(kv, name+"="); ok {
			return value, true
		}
	}
	return "", false
}
