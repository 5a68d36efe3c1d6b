package stories

import (
	"context"
	"errors"
	"path"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"

	"github.com/go-zookeeper/zk"
)

// TestATopicIsRemovedByHand: under a producer with acks=all somebody removes the topic's znode and everything below it. A client asks for the topic,
// first Baton and then a broker that has restarted and does not know it. Either creates it automatically; it continues with its id and every
// acknowledged message.
func TestATopicIsRemovedByHand(t *testing.T) {
	s := begin(t, kafka.Options{AutoCreateTopics: true}, "busy")
	b := s.baton(batonproc.Options{Mode: batonproc.Active})
	s.leads(b)
	s.more(50)
	id := s.assignment("busy").TopicID

	s.removeTopic("busy")
	s.backFrom(b.Addr(), "busy", id)
	s.more(50)

	s.must(s.cluster.Broker(1).Kill())
	s.must(s.cluster.Broker(1).WaitGone(s.ctx))
	s.removeTopic("busy")
	s.must(s.cluster.Broker(1).Restart(s.ctx))
	s.backFrom(s.cluster.Broker(1).Addr(), "busy", id)
	s.more(50)
	s.verified()
}

// removeTopic removes what ZooKeeper has of a topic, like deleteall in its shell.
func (s *story) removeTopic(name string) {
	s.Helper()
	var remove func(at string)
	remove = func(at string) {
		names, _, err := s.cluster.Conn.Children(at)
		if err != nil && !errors.Is(err, zk.ErrNoNode) {
			s.Fatal(err)
		}
		for _, n := range names {
			remove(path.Join(at, n))
		}
		if err := s.cluster.Conn.Delete(at, -1); err != nil && !errors.Is(err, zk.ErrNoNode) {
			s.Fatal(err)
		}
	}
	remove("/brokers/topics/" + name)
	remove("/config/topics/" + name)
}

// backFrom asks a node for a topic until it is there again, with its id, and all its replicas are in sync.
func (s *story) backFrom(addr, topic, id string) {
	s.Helper()
	s.must(kafka.Eventually(s.ctx, topic+" to be back", func(ctx context.Context) (bool, error) {
		if _, err := metadata(ctx, addr, topic); err != nil {
			return false, err
		}
		there, _, err := s.cluster.Conn.Exists("/brokers/topics/" + topic)
		return there && s.assignment(topic).TopicID == id, err
	}))
	s.must(s.cluster.WaitISRFull(s.ctx, topic))
}
