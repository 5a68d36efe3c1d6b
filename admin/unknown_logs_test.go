package admin

import (
	"context"

	"baton/cluster/unknownlogs"
)

func (f *fakeNode) ResolveLogs(_ context.Context, r unknownlogs.Request, _ Request) (unknownlogs.Plan, error) {
	return unknownlogs.Plan{Digest: "5c1f0e7a9b3d2468",
		Logs: []unknownlogs.Log{{Topic: r.Topic, Broker: 3, Dir: "/var/lib/kafka", Bytes: 52_000, Reason: unknownlogs.NoTopic}}}, nil
}
