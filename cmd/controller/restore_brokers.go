package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"baton/admin"
	"baton/internal/phrase"
	"baton/kafka/wire"
	"baton/zkstore/backup"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"
)

// A broker cannot register in a ZooKeeper that has lost its data, but still leads its partitions. So `restore` tries the addresses that the
// brokers had at the backup.

const (
	acceptRunningFlag = "accept-running-brokers"

	brokerAnswerTime = 3 * time.Second // for a connection, and again for each answer
	proxyHangUpTime  = time.Second
	maxBrokerProbes  = 256 // at once
)

// addressState is what is behind the address of a broker. A higher one is the stronger sign that the broker runs.
type addressState int

const (
	addressClosed  addressState = iota
	addressUnclear              // a frozen broker, one that wants a client certificate, or a proxy that waits for the client
	addressAnswers              // in Kafka's protocol
)

// runningBroker is an address that is not closed.
type runningBroker struct {
	id      int32
	address string
	state   addressState
}

func (b *runningBroker) String() string {
	if b.state == addressAnswers {
		return fmt.Sprintf("broker %d still answers at %s", b.id, phrase.Printable(b.address))
	}
	return fmt.Sprintf("Baton cannot tell whether broker %d has stopped: %s accepts connections, but gives no Kafka answer, "+
		"like a proxy or a frozen broker", b.id, phrase.Printable(b.address))
}

func (b *runningBroker) refusal() error {
	if b.state == addressAnswers {
		return admin.Refused("%v; stop all brokers first. For a rehearsal into a spare ZooKeeper, set --%s", b, acceptRunningFlag)
	}
	return admin.Refused("%v. If the processes of all brokers have ended, or for a rehearsal into a spare ZooKeeper, set --%s",
		b, acceptRunningFlag)
}

// findRunningBroker returns the address with the strongest sign of a running broker, nil if all are closed.
func findRunningBroker(ctx context.Context, brokers []backup.BackupBroker) (*runningBroker, error) {
	var all []runningBroker
	for _, b := range brokers {
		for _, address := range b.Addresses {
			all = append(all, runningBroker{id: b.ID, address: address})
		}
	}
	probing, enough := context.WithCancel(ctx)
	defer enough()
	var probes errgroup.Group
	probes.SetLimit(maxBrokerProbes)
	for i := range all {
		probes.Go(func() error {
			if all[i].state = probeAddress(probing, all[i].address); all[i].state == addressAnswers {
				enough()
			}
			return nil
		})
	}
	_ = probes.Wait() // no probe returns an error
	for _, state := range []addressState{addressAnswers, addressUnclear} {
		if i := slices.IndexFunc(all, func(b runningBroker) bool { return b.state == state }); i >= 0 {
			return &all[i], nil
		}
	}
	return nil, ctx.Err() // an address that was not tried in time is not closed
}

// probeAddress sends nothing at first, because a listener with TLS hangs up after a plain request, too. It never sends credentials.
func probeAddress(ctx context.Context, address string) addressState {
	dialer := &net.Dialer{Timeout: brokerAnswerTime}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return addressClosed
	}
	defer conn.Close()
	if hangsUp(conn) {
		return addressClosed
	}
	if answersAsKafka(ctx, conn) {
		return addressAnswers
	}
	anyServer := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true} //nolint:gosec // the answer only words a refusal
	conn, err = (&tls.Dialer{NetDialer: dialer, Config: anyServer}).DialContext(ctx, "tcp", address)
	if err == nil && answersAsKafka(ctx, conn) {
		return addressAnswers
	}
	return addressUnclear
}

// hangsUp reports whether the other side closes an idle connection at once, as a proxy does whose broker has stopped.
func hangsUp(conn net.Conn) bool {
	_ = conn.SetReadDeadline(time.Now().Add(proxyHangUpTime))
	defer conn.SetReadDeadline(time.Time{}) //nolint:errcheck // the next read fails then
	_, err := conn.Read(make([]byte, 1))
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// answersAsKafka sends ApiVersions, which needs no login, and closes the connection.
func answersAsKafka(ctx context.Context, conn net.Conn) bool {
	ctx, cancel := context.WithTimeout(ctx, brokerAnswerTime)
	defer cancel()
	_, err := wire.AskOnce(ctx, conn, kmsg.NewPtrApiVersionsRequest())
	return err == nil
}
