package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/user"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/internal/sleep"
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

// client returns a client for the Baton at --address, or for the one on this host. It refuses a Baton of another cluster.
func (a *app) client() (*admin.Client, error) {
	if a.simulated != nil {
		return a.simulated, nil
	}
	cl, err := a.unverifiedClient()
	if err != nil {
		return nil, err
	}
	m, err := a.meantCluster()
	if err != nil || len(m.zooKeepers)+len(m.bootstrap) == 0 {
		return cl, err
	}
	return cl.Verified(func(ctx context.Context, id admin.Identity) error { return a.refuseOtherCluster(ctx, m, cl, id) }), nil
}

func (a *app) unverifiedClient() (*admin.Client, error) {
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

const acceptLossFlag = "accept-data-loss"

// confirmPlan is confirm for a plan that may give up records. Only an answer on the terminal, or --accept-data-loss, consents to that.
func (a *app) confirmPlan(plan string, losesRecords bool) error {
	if !losesRecords || a.flags.acceptLoss || a.tty && !a.flags.yes {
		return a.confirm(plan)
	}
	a.nameCluster()
	a.showWhole(plan)
	return admin.Refused("nothing was changed: acknowledged records may be lost; without a question on the terminal, set --yes --%s",
		acceptLossFlag)
}

// askYes asks a question on the terminal, and returns an error unless the answer is yes.
func (a *app) askYes(question string) error {
	_, _ = fmt.Fprint(a.errs, a.text(question)+" [y/N] ")
	answer, err := bufio.NewReader(io.LimitReader(a.in, 1<<10)).ReadString('\n')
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

// restAfter pauses between two questions, for least or longer. An answer costs more in a large cluster, where the wait is longer, too.
func restAfter(ctx context.Context, asked time.Time, least time.Duration) bool {
	rest := min(10*time.Since(asked), longestRest)
	if end, ok := ctx.Deadline(); ok {
		rest = min(rest, time.Until(end)/2) // so that a last question precedes the time-out
	}
	return sleep.For(ctx, max(least, rest))
}
