package brokerview

import (
	"context"
	"net"

	"baton/controller/api"
)

// Reread returns what Cluster would return for some topics now. It asks only the broker that has sent them, and leaves the view as it is.
func (v *View) Reread(ctx context.Context, only []string) (*api.Claimed, error) {
	again := *v
	again.Unknown = nil
	if err := again.readTopics(ctx); err != nil {
		return nil, err
	}
	return again.Cluster(only), nil
}

// Dial connects to a broker as the view has done.
func (v *View) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return v.reader.Dial(ctx, addr)
}
