package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/testbed/kit/testcluster"
	"baton/zkstore/jute"
)

// withoutAddWatch returns the address of a proxy that makes a server reject addWatch, like ZooKeeper before 3.6.
func withoutAddWatch(t *testing.T, server string) string {
	l, err := net.Listen("tcp", testcluster.AnyPort)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	pass := func(client net.Conn) {
		defer client.Close() //nolint:errcheck // the test has what it needs
		to, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		go func() {
			spoilAddWatch(to, client)
			_ = to.Close()
		}()
		_, _ = io.Copy(client, to)
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go pass(client)
		}
	}()
	return l.Addr().String()
}

// spoilAddWatch copies requests until a connection ends, and gives each addWatch an unknown operation.
func spoilAddWatch(to io.Writer, from io.Reader) {
	for {
		frame := make([]byte, 4)
		if _, err := io.ReadFull(from, frame); err != nil {
			return
		}
		if frame[0] == 0 { // otherwise it is a four-letter command
			frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
		}
		if _, err := io.ReadFull(from, frame[4:]); err != nil {
			return
		}
		if len(frame) >= 12 && jute.Op(binary.BigEndian.Uint32(frame[8:])) == jute.OpAddWatch {
			binary.BigEndian.PutUint32(frame[8:], 4711)
		}
		if _, err := to.Write(frame); err != nil {
			return
		}
	}
}

func TestAWatchingBatonWithoutACacheAsksTheLeaders(t *testing.T) {
	t.Parallel()
	c := startScript(t, forOrders(func() *kerr.Error { return kerr.NotLeaderForPartition }))
	c.zooKeeper = withoutAddWatch(t, c.zooKeeper)
	ask := c.heldBaton(t)
	for command, want := range map[string]string{"status": "Clients get errors. Broker 1 refuses to lead orders-0",
		"partitions --offline": "offline: 1", "topics": "offline (1)"} {
		(&pageSite{T: t}).eventually(want, func() error {
			if r := ask(command); !strings.Contains(r.out, want) {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
	}
}
