package server_test

import (
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/server"
	"baton/kafka/server/servertest"
	"baton/kafka/wire"
)

func TestSlowReadersShareABudget(t *testing.T) {
	const partitions, budget = 400_000, 80 << 20 // the response has 13 MB, which is more than a socket takes
	view := servertest.ViewFor(servertest.Full)
	view.Image.PutTopic(servertest.Topic("large", servertest.TopicID(2000), partitions, []int32{1, 2}))
	r := &testEndpoint{ctl: servertest.NewController(view)}
	r.Server = server.New(server.Config{ID: servertest.BatonID, ClusterID: func() string { return "cluster" },
		Listeners: []server.Listener{{Name: listener, Bind: "127.0.0.1:0"}}}, r.ctl, servertest.Brokers{})
	hasRoom := r.LimitResponses(budget)
	r.start(t)
	all := &kmsg.MetadataRequest{Version: 1}

	var slow []*peer
	for hasRoom(budget / 4) { // that much is needed while a response is made
		p := r.dial(t)
		p.send(all)
		if _, err := p.br.Peek(1); err != nil {
			t.Fatal(err)
		}
		if slow = append(slow, p); len(slow) > budget/(13<<20) {
			t.Fatalf("%d slow readers have room", len(slow))
		}
	}
	small := &kmsg.MetadataRequest{Version: 1, Topics: []kmsg.MetadataRequestTopic{{Topic: new("odd")}}}
	if resp := ask[*kmsg.MetadataResponse](r.dial(t), small); len(resp.Topics) != 1 {
		t.Errorf("a small response beside a slow reader: %+v", resp)
	}
	beyond := r.dial(t) // it would go to a broker, and there is none
	beyond.send(all)
	if n, _ := io.Copy(io.Discard, beyond.br); n > 0 {
		t.Errorf("%d bytes were sent beyond the budget", n)
	}
	for _, p := range slow {
		if _, err := wire.ReadFrame(p.br, nil, wire.MaxFrame); err != nil {
			t.Fatal(err)
		}
		p.ask(small)
	}
	if !hasRoom(budget) {
		t.Error("a response that was read still has a part of the budget")
	}
}
