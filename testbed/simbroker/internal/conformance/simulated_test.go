package conformance

import (
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/kit/bubble"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// TestSimbroker compares a simulated broker of each release with the recorded answers of the real one.
func TestSimbroker(t *testing.T) {
	for _, rel := range releases {
		t.Run(rel.name, func(t *testing.T) {
			var simulated []line
			bubble.Test(t, func(t *testing.T) { simulated = simulate(t, rel) })
			for _, text := range compare(readRecording(t, rel), simulated, differences(rel)) {
				t.Error(text)
			}
		})
	}
}

func simulate(t *testing.T, rel release) []line {
	network, zooKeeper := simbroker.NewMemory(), []string{"zookeeper:2181"}
	server, err := simzk.New(simzk.Options{})
	must(t, err)
	l, err := network.Host("zookeeper").Listen(zooKeeper[0])
	must(t, err)
	go server.Serve(l)
	t.Cleanup(func() {
		time.Sleep(time.Minute) // of fake time, in which the ZooKeeper clients end
		server.Close()
	})

	o := simbroker.Options{ID: 1, Release: rel.name, Network: network.Host("broker"), Disk: simbroker.NewDisk(2), InterBroker: batonUser,
		MinISR: minISR, LagTime: lagTime, ZooKeeper: simbroker.ZooKeeper{Servers: zooKeeper},
		Allows: allows, ConsumerByteRates: map[string]int{throttledClient: bytesPerSecond}}
	for _, name := range listeners {
		o.Listeners = append(o.Listeners, simbroker.Listener{Name: name, Addr: "broker:0"})
	}
	b := simbroker.New(o)
	must(t, b.Start(t.Context()))
	t.Cleanup(b.Close)
	r := &run{T: t, release: rel, broker: simulatedBroker{t, b}, silent: "silent:9092",
		dial: func(addr string) (net.Conn, error) { return network.Host("controller").Dial(t.Context(), addr) },
		peer: startPeer(t, rel, network.Host("peer"), "peer:0", zooKeeper)}
	return r.play()
}

func startPeer(t *testing.T, rel release, network simbroker.Network, addr string, zooKeeper []string) *simbroker.Broker {
	b := simbroker.New(simbroker.Options{ID: peerID, Release: rel.name, Network: network, LagTime: lagTime,
		Listeners: []simbroker.Listener{{Name: batonUser, Addr: addr}}, ZooKeeper: simbroker.ZooKeeper{Servers: zooKeeper, Chroot: "/peer"}})
	must(t, b.Start(t.Context()))
	t.Cleanup(b.Close)
	return b
}

// allows decides like the ACLs of the real broker. There, Read implies Describe.
func allows(a simbroker.Access) bool {
	switch {
	case a.Listener == superUser:
		return true
	case a.Operation == kmsg.ACLOperationClusterAction:
		return a.Listener != unknownUser
	case a.Type == kmsg.ACLResourceTypeCluster:
		return a.Listener == batonUser && (a.Operation == kmsg.ACLOperationDescribeConfigs || a.Operation == kmsg.ACLOperationDescribe)
	}
	return a.Listener == batonUser && a.Type == kmsg.ACLResourceTypeTopic &&
		(a.Operation == kmsg.ACLOperationRead || a.Operation == kmsg.ACLOperationDescribe)
}

type simulatedBroker struct {
	t *testing.T
	b *simbroker.Broker
}

func (s simulatedBroker) addr(listener string) string { return s.b.Addr(listener) }
func (s simulatedBroker) epoch() int64                { return s.b.Epoch() }
func (s simulatedBroker) hasLog(topic string, number int32) bool {
	return s.b.DirOf(topic, number) >= 0
}
func (s simulatedBroker) failDirOf(topic string) { must(s.t, s.b.FailDir(s.b.DirOf(topic, 0))) }

func (s simulatedBroker) restart() {
	_, err := s.b.Stop(s.t.Context())
	must(s.t, err)
	must(s.t, s.b.Start(s.t.Context()))
}
