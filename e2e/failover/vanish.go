package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"baton/e2e/batonproc"
	"baton/e2e/kafka"
)

// inNamespace is set in the environment when the command has its own network namespace.
const inNamespace = "BATON_FAILOVER_NAMESPACE"

// enterNamespace starts the command again in a network namespace without a connection to this machine's network, unless it is there already. The
// kernel removes the namespace with its last process.
func enterNamespace(ctx context.Context) error {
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
	if _, err := batonproc.Build(ctx); err != nil {
		return err
	}
	err = syscall.Exec(unshare, append([]string{"unshare", "--net"}, os.Args...), append(os.Environ(), inNamespace+"=1"))
	return fmt.Errorf("run %s: %w", unshare, err)
}

// addHosts gives each of the three brokers and Batons a host of its own.
func (s *site) addHosts() (err error) {
	if s.network, err = kafka.NewNetwork(s.env); err != nil {
		return err
	}
	for range 3 {
		broker, err1 := s.network.AddHost()
		baton, err2 := s.network.AddHost()
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		s.batonHosts[len(s.brokerHosts)] = baton
		s.brokerHosts = append(s.brokerHosts, broker)
	}
	return nil
}
