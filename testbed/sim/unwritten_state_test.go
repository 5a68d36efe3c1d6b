package sim

import (
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
)

// The state of t-0 is removed, and an ACL keeps Baton from writing it again.
func TestUnwrittenStateDelaysNoStartingBroker(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{2}, []int32{2})
		s.awaitLeader(1)
		s.must(s.zk.Delete(topicPath+"/partitions/0/state", -1))
		_, err := s.zk.SetACL(topicPath+"/partitions/0", zk.WorldACL(zk.PermAll&^zk.PermCreate), -1)
		s.must(err)
		s.crash(2)
		time.Sleep(time.Minute)
		s.must(s.brokers[2].Start(s.t.Context()))
		if s.awaitLeader(1); s.state("t", 0) != "" {
			s.t.Fatal("the state was written in spite of the ACL")
		}
	})
}
