package server

import (
	"context"
	"fmt"

	"baton/cluster"
	"baton/controller/planner"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// node is a node in a response. DescribeCluster has the same fields.
type node = kmsg.MetadataResponseBroker

// nodesOf returns the nodes with an endpoint on a listener: the brokers, then Baton.
func nodesOf(v planner.View, listener string) []node {
	var out []node
	for _, b := range v.Image.Brokers() {
		if n, ok := nodeOf(b, listener); ok && b.ID != v.Self.ID {
			out = append(out, n)
		}
	}
	if n, ok := nodeOf(&v.Self, listener); ok {
		out = append(out, n)
	}
	return out
}

func nodeOf(b *cluster.Broker, listener string) (node, bool) {
	e, ok := b.Endpoint(listener)
	if !ok {
		return node{}, false
	}
	n := node{NodeID: b.ID, Host: e.Host, Port: e.Port}
	if b.HasRack {
		n.Rack = new(b.Rack)
	}
	return n, true
}

// view reads the image. If that is not possible now, a broker has to answer: a client must not wait for a takeover,
// or for a role that another process has.
func (r *request) view(ctx context.Context, f func(planner.View)) error {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.CallTimeout/6)
	defer cancel()
	if err := r.ctl.View(ctx, f); err != nil {
		return fmt.Errorf("%w: %w", errForward, err)
	}
	return nil
}
