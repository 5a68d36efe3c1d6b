package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// inNamespace is set in the environment when the command has its own network namespace.
const inNamespace = "BATON_FAILOVER_NAMESPACE"

// enterNamespace starts the command again in a network namespace without a connection to this machine's network, unless it is there already. The
// kernel removes the namespace with its last process.
func enterNamespace(ctx context.Context, kraft bool) error {
	if os.Getenv(inNamespace) != "" {
		return nil
	}
	unshare, err := exec.LookPath("unshare")
	if _, missing := exec.LookPath("nft"); err != nil || missing != nil || os.Geteuid() != 0 {
		return errors.New("hosts that vanish need root on Linux, and: apt-get install iproute2 nftables util-linux")
	}
	if _, err := kafka.Fetch(ctx, kafka.DefaultVersion); err != nil { // downloads need the machine's network
		return err
	}
	if kraft {
		if _, err := kafka.Fetch(ctx, kafka.KRaftVersion); err != nil {
			return err
		}
	}
	if _, err := batonproc.Build(ctx); err != nil {
		return err
	}
	err = syscall.Exec(unshare, append([]string{"unshare", "--net"}, os.Args...), append(os.Environ(), inNamespace+"=1"))
	return fmt.Errorf("run %s: %w", unshare, err)
}

// hosts are those of the brokers and Batons. All clusters use the same ones, because a namespace has room for one network.
type hosts struct {
	*kafka.Network
	brokers []kafka.Host
	batons  [brokers]kafka.Host
}

// addHosts gives each of the three brokers and Batons a host of its own.
func addHosts(env kafka.Env) (h hosts, err error) {
	if h.Network, err = kafka.NewNetwork(env); err != nil {
		return h, err
	}
	for i := range brokers {
		broker, err1 := h.AddHost()
		baton, err2 := h.AddHost()
		if err := errors.Join(err1, err2); err != nil {
			return h, err
		}
		h.brokers, h.batons[i] = append(h.brokers, broker), baton
	}
	return h, nil
}
