package server

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ListTransactions, v0-1: like ListGroups, also for clients without permission.

func listTransactions(_ context.Context, _ *request, req *kmsg.ListTransactionsRequest) (kmsg.Response, error) {
	return req.ResponseKind(), nil
}
