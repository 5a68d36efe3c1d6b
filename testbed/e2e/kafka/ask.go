package kafka

import (
	"bufio"
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire/wiretest"
)

// Ask asks one node over a connection of its own, in exactly the request's version.
func Ask(ctx context.Context, addr string, req kmsg.Request) (kmsg.Response, error) {
	conn, err := Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	return askOn(ctx, conn, req)
}

func askOn(ctx context.Context, conn net.Conn, req kmsg.Request) (kmsg.Response, error) {
	if end, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(end)
	}
	return wiretest.Ask(conn, bufio.NewReader(conn), "story", 7, req)
}
