package server_test

import (
	"context"
	"fmt"
	"net"
	"testing"

	"baton/cluster"
	"baton/controller/planner"
	"baton/internal/auth/acl"
	"baton/kafka/server"
	"baton/kafka/server/servertest"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// BenchmarkMetadataOfEverything measures a Metadata request for all topics. Most of the time is spent while the event
// loop waits.
func BenchmarkMetadataOfEverything(b *testing.B) {
	im := cluster.NewImage(nil)
	for id := range int32(30) {
		im.PutBroker(servertest.Broker(id, "broker.example", 9092, ""))
	}
	for i := range 5000 {
		replicas := []int32{int32(i % 30), int32((i + 1) % 30), int32((i + 2) % 30)}
		im.PutTopic(servertest.Topic(fmt.Sprintf("topic-%d", i), servertest.TopicID(i), 20, replicas))
	}
	v := planner.View{Image: im, Self: servertest.Broker(servertest.BatonID, "baton.example", 9092, "")}
	s := server.New(server.Config{ID: servertest.BatonID}, servertest.NewController(v), servertest.Brokers(nil))
	frame, err := wire.AppendRequest(nil, nil, 1, metadataAll(12))
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if _, err := s.Handle(context.Background(), listener, frame[4:]); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkMetadata measures a request for 1,000 topics with three partitions. With ACLs, the decision can be the same for all topics, or
// depend on the name.
func BenchmarkMetadata(b *testing.B) {
	im := cluster.NewImage(nil)
	for id := range int32(3) {
		im.PutBroker(servertest.Broker(id, "broker.example", 9092, ""))
	}
	var names []string
	for i := range 1000 {
		names = append(names, fmt.Sprintf("topic-%d", i))
		im.PutTopic(servertest.Topic(names[i], servertest.TopicID(i), 3, []int32{int32(i % 3), int32((i + 1) % 3), int32((i + 2) % 3)}))
	}
	ctl := servertest.NewController(planner.View{Image: im, Self: servertest.Broker(servertest.BatonID, "baton.example", 9092, "")})
	entry := []acl.Entry{{Principal: "User:ANONYMOUS", Host: acl.EveryHost, Operation: acl.Read, Permission: acl.Allow}}
	everyTopic := acl.Pattern{Type: acl.Topic, PatternType: acl.Literal, Name: acl.Wildcard}
	all := acl.New(acl.Settings{}).Apply(acl.Change{Pattern: everyTopic, Entries: entry})
	some := acl.New(acl.Settings{})
	for _, name := range names {
		some = some.Apply(acl.Change{Pattern: acl.Pattern{Type: acl.Topic, PatternType: acl.Prefixed, Name: name}, Entries: entry})
	}
	from := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 1000}
	for _, acls := range []struct {
		name string
		*acl.ACLs
	}{{"no authorizer", nil}, {"same for all", all}, {"by name", some}} {
		s := server.New(server.Config{ID: servertest.BatonID, ACLs: func() (*acl.ACLs, error) { return acls.ACLs, nil }}, ctl, servertest.Brokers(nil))
		for name, req := range map[string]kmsg.Request{"all topics": metadataAll(12), "named": metadataFor(12, names...)} {
			frame, err := wire.AppendRequest(nil, nil, 1, req)
			if err != nil {
				b.Fatal(err)
			}
			b.Run(acls.name+"/"+name, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if err := s.HandleFrom(context.Background(), listener, from, frame[4:]); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
