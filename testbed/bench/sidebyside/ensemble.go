package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"baton/testbed/e2e/kafka"
	"baton/testbed/simzk"
)

// ensemble is the ZooKeeper of a cluster. Servers are its processes.
type ensemble struct {
	*kafka.ZooKeeper
	addrs []string
	// pause stops all servers where they are, resume lets them go on.
	pause, resume func() error
}

func (e *ensemble) connectString() string { return strings.Join(e.addrs, ",") }

// startEnsemble starts ZooKeeper servers, or, for none, the one of package simzk in this process, which needs no Java.
func startEnsemble(ctx context.Context, env *kafka.Run, o options) (*ensemble, error) {
	if o.zooKeepers == 0 {
		return startInProcess(env)
	}
	options := kafka.ZooKeeperOptions{Servers: o.zooKeepers, HeapMB: 3072 + o.partitions/250, Shipped: true, Tick: tickTime}
	z, err := kafka.StartZooKeeper(ctx, env, options)
	if err != nil {
		return nil, err
	}
	all := func(do func(*kafka.ZooKeeperServer) error) func() error {
		return func() (err error) {
			for _, s := range z.Servers {
				err = errors.Join(err, do(s))
			}
			return err
		}
	}
	return &ensemble{ZooKeeper: z, addrs: z.Addrs(), pause: all(func(s *kafka.ZooKeeperServer) error { return s.Pause() }),
		resume: all(func(s *kafka.ZooKeeperServer) error { return s.Resume() })}, nil
}

const tickTime = 2 * time.Second

func startInProcess(env *kafka.Run) (*ensemble, error) {
	server, addr, err := kafka.EmbeddedZooKeeper(env, simzk.Options{TickTime: tickTime, MaxSession: time.Minute})
	if err != nil {
		return nil, err
	}
	return &ensemble{ZooKeeper: &kafka.ZooKeeper{}, addrs: []string{addr.String()},
		pause: func() error { server.Freeze(); return nil }, resume: func() error { server.Thaw(); return nil }}, nil
}
