package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/internal/sleep"
)

// clientFlags adds the flags of all commands that connect to a running Baton.
func (s *clusterSource) clientFlags(c *cobra.Command, timeout time.Duration) {
	c.Flags().StringVar(&s.socket, "socket", "", "`path` of the running Baton's admin.socket; default: from --config, or the only one on this host")
	s.remote.remoteFlags(c)
	s.clusterFlag(c)
	s.conf.configFlags(c)
	s.term.outputFlag(c)
	s.timeoutFlag(c, timeout)
}

// client returns a client for the Baton at --address, or for the one on this host. It refuses a Baton of another cluster.
func (s *clusterSource) client() (*admin.Client, error) {
	if s.simulated != nil {
		return s.simulated, nil
	}
	cl, err := s.unverifiedClient()
	if err != nil {
		return nil, err
	}
	m, err := s.meantCluster()
	if err != nil || len(m.zooKeepers)+len(m.bootstrap) == 0 {
		return cl, err
	}
	return cl.Verified(func(ctx context.Context, id admin.Identity) error { return s.refuseOtherCluster(ctx, m, cl, id) }), nil
}

func (s *clusterSource) unverifiedClient() (*admin.Client, error) {
	if remote, err := s.isRemote(); err != nil {
		return nil, err
	} else if remote {
		return s.remote.client()
	}
	path, err := s.findSocket()
	if err != nil {
		return nil, err
	}
	return s.clientOf(path), nil
}

func (s *clusterSource) clientOf(socket string) *admin.Client {
	if s.socketClient != nil {
		return s.socketClient(socket)
	}
	return admin.NewClient(socket)
}

// callWithTimeout limits one call to --timeout. The time that an operator needs to answer a confirmation prompt does not count.
func callWithTimeout[T any](ctx context.Context, s *clusterSource, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	return call(ctx)
}

// ask is callWithTimeout for one request to the running Baton.
func ask[T any](ctx context.Context, s *clusterSource, request func(context.Context, *admin.Client) (T, error)) (zero T, _ error) {
	cl, err := s.client()
	if err != nil {
		return zero, err
	}
	return callWithTimeout(ctx, s, func(ctx context.Context) (T, error) { return request(ctx, cl) })
}

// restAfter pauses between two questions, for least or longer. An answer costs more in a large cluster, where the wait is longer, too.
func restAfter(ctx context.Context, asked time.Time, least time.Duration) bool {
	rest := min(10*time.Since(asked), longestRest)
	if end, ok := ctx.Deadline(); ok {
		rest = min(rest, time.Until(end)/2) // so that a last question precedes the time-out
	}
	return sleep.For(ctx, max(least, rest))
}

func (s *clusterSource) timeoutFlag(c *cobra.Command, d time.Duration) {
	c.Flags().DurationVar(&s.timeout, "timeout", d, "maximum time to wait for the result")
}

func (s *clusterSource) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, s.timeout)
}

func (s *clusterSource) withTimeoutHint(ctx context.Context, err error) error {
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w\nThe command has ended after --timeout %v", err, s.timeout)
	}
	return err
}
