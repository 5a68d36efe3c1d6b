// Java reads certificates with a negative serial number, and some CAs have one. go.mod has the same setting for the tests, but a build in a
// workspace or from another module ignores that.
//go:debug x509negativeserial=1

// Command controller runs a Baton, or inspects and controls a running one.
//
// Each command has its own file, and commandlist.go lists them. Related commands are methods of one type, which gets only the parts that it
// needs. app.go makes these parts, such as the terminal, the source of the cluster, and the operator's consent. sockets.go finds the Baton
// that a command asks, and meant.go verifies its cluster.
// Below internal, address reads a cluster without a Baton, clusters reads the file of named clusters, and rolling restarts brokers in turn.
package main

import (
	"context"
	"os"
	"os/signal"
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
	if a.environ.stateRoot() == "" { // a service or a container without a home directory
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
