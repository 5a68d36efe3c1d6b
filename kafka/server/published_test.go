package server_test

import (
	"maps"
	"testing"

	"baton/cluster"
	"baton/internal/auth/acl"
	"baton/kafka/sasl"
	"baton/kafka/server"
	"baton/kafka/server/servertest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A client without any permission learns the address for its own listener, and nothing about the others. It has to log in first.
func TestPublishedAddress(t *testing.T) {
	other := cluster.Endpoint{Listener: "OTHER", Host: "other.example", Port: 9291}
	for address, endpoints := range map[string][]cluster.Endpoint{
		"baton.example:9290": {other, {Listener: listener, Host: "baton.example", Port: 9290}},
		"":                   {other},
	} {
		r := newSASLEndpoint(t, saslSettings(), func(c *server.Config) {
			c.ACLs = func() (*acl.ACLs, error) { return acl.New(acl.Settings{}), nil }
			c.Self = func() cluster.Broker { return cluster.Broker{ID: servertest.BatonID, Endpoints: endpoints} }
		})
		for _, active := range []bool{true, false} {
			r.ctl.SetActive(active)
			anonymous := r.dial(t)
			anonymous.send(servertest.PublishedRequest(1))
			anonymous.expectClosed()

			alice, err := r.logIn(t, sasl.ScramSHA512, "alice", "alice")
			if err != nil {
				t.Fatal(err)
			}
			got := map[string]string{}
			for _, c := range ask[*kmsg.DescribeConfigsResponse](alice, servertest.PublishedRequest(1)).Resources[0].Configs {
				got[c.Name] = *c.Value
			}
			// The keys are part of the protocol.
			if want := map[string]string{"node.id": "2000000", "listener": listener, "address": address}; !maps.Equal(got, want) {
				t.Errorf("active %v: got %v, want %v", active, got, want)
			}
		}
	}
}
