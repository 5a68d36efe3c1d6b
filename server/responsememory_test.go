package server_test

import (
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/server"
	"baton/server/servertest"
	"baton/wire"
)

func TestSlowReadersShareABudget(t *testing.T) {
	const partitions, budget = 400_000, 20 << 20 // the response has 13 MB, which is more than a socket takes
	view := servertest.ViewFor(servertest.Full)
	view.Image.PutTopic(servertest.Topic("large", servertest.TopicID(2000), partitions, []int32{1, 2}))
	r := &testEndpoint{ctl: servertest.NewController(view)}
	r.Server = server.New(server.Config{ID: servertest.BatonID, ClusterID: func() string { return "cluster" },
		Listeners: []server.Listener{{Name: listener, Bind: "127.0.0.1:0"}}}, r.ctl, servertest.Brokers{})
	hasRoom := r.LimitResponses(budget)
	r.start(t)
	all := &kmsg.MetadataRequest{Version: 1}

	slow := r.dial(t)
	slow.send(all)
	if _, err := slow.br.Peek(1); err != nil {
		t.Fatal(err)
	}
	if hasRoom(budget-10<<20) || !hasRoom(budget-18<<20) {
		t.Error("a slow reader should hold about the bytes of its response")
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
	if _, err := wire.ReadFrame(slow.br, nil, wire.MaxFrame); err != nil {
		t.Fatal(err)
	}
	if slow.ask(small); !hasRoom(budget) {
		t.Error("a response that was read still has a part of the budget")
	}
}
