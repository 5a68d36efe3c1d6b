package main

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/internal/sleep"
	"baton/kafka/wire"
)

var readerRows = []row{
	{"slow readers of Metadata", func(ctx context.Context, s *site, _ *cost) error {
		frame, err := wire.AppendRequest(nil, new("slow"), 1, &kmsg.MetadataRequest{Version: 12})
		if err != nil {
			return err
		}
		return s.readNothing(ctx, s.kafkaAddr, frame)
	}},
	{"slow readers of HTTP", func(ctx context.Context, s *site, _ *cost) error {
		var questions [][]byte
		for _, path := range []string{admin.PathSnapshot, admin.PathHistory, admin.PathPartitions + "?limit=0", admin.PathTopics, "/metrics"} {
			questions = append(questions, fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", path, s.page))
		}
		return s.readNothing(ctx, s.page, questions...)
	}},
}

// readNothing sends the questions in turns, each on a connection of its own. It waits until Baton has forwarded those without room.
func (s *site) readNothing(ctx context.Context, addr string, questions ...[]byte) error {
	for i := range s.readers {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		if err := conn.(*net.TCPConn).SetReadBuffer(16 << 10); err != nil { // or the kernel would take gigabytes
			return err
		}
		_, _ = conn.Write(questions[i%len(questions)]) // Baton may have closed the connection
	}
	sleep.For(ctx, time.Duration(s.readers)*4*time.Millisecond)
	return ctx.Err()
}
