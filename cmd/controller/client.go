package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
)

// clientFlags adds the flags of all commands that connect to a running Baton.
func (a *app) clientFlags(c *cobra.Command, timeout time.Duration) {
	c.Flags().StringVar(&a.flags.socket, "socket", "", "`path` of the running Baton's admin.socket; default: from --config, or the only one on this host")
	a.remoteFlags(c)
	a.clusterFlag(c)
	a.configFlags(c)
	a.outputFlag(c)
	a.timeoutFlag(c, timeout)
}

// socket finds the running Baton's admin socket: by --socket, by the configuration, or because there is only one on this host.
func (a *app) socket() (string, error) {
	if a.flags.socket != "" {
		return a.flags.socket, nil
	}
	if a.entry != nil && a.flags.config == "" { // a Baton on this host may belong to another cluster
		return "", admin.Usage("%s: this command needs a running Baton: add its address or socket to cluster %s", a.entry.Where, a.entry.Name)
	}
	found := a.sockets()
	if a.flags.config != "" && (len(found) != 1 || a.flags.config != a.packaged.config) {
		cfg, _, err := a.load()
		if err != nil {
			return "", err
		}
		if cfg.AdminSocket == "" {
			return "", admin.Usage("%s: admin.socket is empty, so this Baton accepts no commands", a.flags.config)
		}
		return cfg.AdminSocket, nil
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		if demo, err := a.runningDemo(); err != nil {
			return "", err
		} else if demo != nil {
			return demo.Socket, nil
		}
		return "", admin.Unreachable("no running Baton found (no %s); set --socket or --config", strings.Join(a.socketPatterns(), " or "))
	}
	return "", admin.Usage("several Batons run on this host; set --socket to one of %s", strings.Join(found, " "))
}

// socketPatterns are the paths of admin sockets: the default one, and that of the packages.
func (a *app) socketPatterns() []string {
	patterns := []string{filepath.Join(a.tempDir(), "baton-*.sock")}
	if a.packaged.sockets != "" {
		patterns = append(patterns, a.packaged.sockets)
	}
	return patterns
}

func (a *app) tempDir() string {
	dir, _ := a.lookup("TMPDIR")
	return cmp.Or(dir, os.TempDir())
}

// sockets returns the admin sockets on this host. A command for the demo sees none of them.
func (a *app) sockets() (found []string) {
	if a.demo != nil {
		return nil
	}
	for _, pattern := range a.socketPatterns() {
		paths, _ := filepath.Glob(pattern) // the patterns are valid
		found = append(found, paths...)
	}
	return found
}

// client returns a client for the Baton at --address, or for the one on this host.
func (a *app) client() (*admin.Client, error) {
	if a.simulated != nil {
		return a.simulated, nil
	}
	if remote, err := a.isRemote(); err != nil {
		return nil, err
	} else if remote {
		return a.remoteClient()
	}
	path, err := a.socket()
	if err != nil {
		return nil, err
	}
	return a.clientOf(path), nil
}

func (a *app) clientOf(socket string) *admin.Client {
	if a.socketClient != nil {
		return a.socketClient(socket)
	}
	return admin.NewClient(socket)
}

// withClient calls do with a client of the running Baton.
func (a *app) withClient(do func(*admin.Client, admin.Request) error) error {
	cl, err := a.client()
	if err != nil {
		return err
	}
	return do(cl, a.request())
}

// callWithTimeout limits one call to --timeout. The time that an operator needs to answer a confirmation prompt does not count.
func callWithTimeout[T any](ctx context.Context, a *app, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := a.withTimeout(ctx)
	defer cancel()
	return call(ctx)
}

// ask is callWithTimeout for one request to the running Baton.
func ask[T any](ctx context.Context, a *app, request func(context.Context, *admin.Client) (T, error)) (zero T, _ error) {
	cl, err := a.client()
	if err != nil {
		return zero, err
	}
	return callWithTimeout(ctx, a, func(ctx context.Context) (T, error) { return request(ctx, cl) })
}

// request names the operator and the reason of a command.
func (a *app) request() admin.Request { return admin.Request{Who: a.who(), Why: a.flags.reason} }

// who is the operator as user@host; with sudo, the user who called it.
func (a *app) who() string {
	name := "unknown"
	if n, ok := a.lookup("SUDO_USER"); ok && n != "" {
		name = n
	} else if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, err := os.Hostname()
	if err != nil {
		return name
	}
	return name + "@" + host
}

var errNoTerminal = admin.Refused("nothing was changed: no terminal to ask for confirmation; set --yes")

// confirm shows the cluster and the plan, and asks for confirmation. Without a terminal, --yes is required.
func (a *app) confirm(plan string) error {
	a.nameCluster()
	a.showWhole(plan)
	if a.flags.yes {
		return nil
	}
	if !a.tty {
		return errNoTerminal
	}
	return a.askYes("Continue?")
}

// askYes asks a question on the terminal, and returns an error unless the answer is yes.
func (a *app) askYes(question string) error {
	_, _ = fmt.Fprint(a.errs, a.text(question)+" [y/N] ")
	answer, err := bufio.NewReader(a.in).ReadString('\n')
	if err != nil && err != io.EOF {
		return fmt.Errorf("cannot read the answer: %w", err)
	}
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	return admin.Refused("nothing was changed: not confirmed")
}

func (a *app) progress(text string) { a.stderrf("  %s", text) }
