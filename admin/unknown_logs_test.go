package admin

import (
	"context"

	"baton/cluster/unknownlogs"
)

func (f *fakeNode) ResolveLogs(_ context.Context, r unknown.Request, _ Request) (unknown.Plan, error) {
	return unknown.Plan{Digest: "5c1f0e7a9b3d2468",
		Logs: []unknown.Log{{Topic: r.Topic, Broker: 3, Dir: "/var/lib/kafka", Bytes: 52_000, Reason: unknown.NoTopic}}}, nil
}
