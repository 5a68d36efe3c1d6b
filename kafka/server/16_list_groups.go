package server

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ListGroups, v0-5: tools send it to every node and combine the responses. Baton coordinates no groups. If it
// forwarded the request, some groups would be counted twice. Clients without permission get an empty list from brokers too.

func listGroups(_ context.Context, _ *request, req *kmsg.ListGroupsRequest) (kmsg.Response, error) {
	return req.ResponseKind(), nil
}
