package node

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
	"baton/node/internal/process/processtest"
	"baton/node/internal/role"
	"baton/testbed/simzk"
)

// A node that is given no network uses that of the host, for its listeners and for its connections.
func TestTheDefaultNetwork(t *testing.T) {
	zk, err := simzk.New(simzk.Options{})
	l, listenErr := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(err, listenErr); err != nil {
		t.Fatal(err)
	}
	go zk.Serve(l)
	defer zk.Close()
	p, served := processtest.New(t, "listeners=PLAINTEXT://127.0.0.1:0", "zookeeper.connect="+l.Addr().String()), make(chan struct{})
	n := New(p.Config(), Options{Log: p.Log, Metrics: p.Metrics, Serving: func() { close(served) }})
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	select {
	case err := <-ended:
		t.Fatal(err)
	case <-served:
	}
	nc, err := n.env.Network.Dial(ctx, n.batons.Member().Endpoint)
	if err == nil {
		_, err = wire.AskOnce(ctx, nc, kmsg.NewPtrApiVersionsRequest())
	}
	_, waitErr := n.campaign.Published.Await(ctx, func(st role.State) bool { return st.Active })
	stop()
	if err := errors.Join(err, waitErr, <-ended); err != nil {
		t.Error(err)
	}
}
