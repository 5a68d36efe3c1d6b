package zkstore

import (
	"testing"
	"time"

	"baton/partition"
	"baton/zkstore/znode"
)

// ReadFacts returns what ZooKeeper has, with missing and unreadable znodes.
func TestReadFacts(t *testing.T) {
	a, b := pair(t)
	before := time.Now().Add(-time.Minute)
	write(t, b, znode.PathBrokerDefaults, `{"version":1,"config":{"min.insync.replicas":"2"}}`)
	write(t, b, znode.PathBrokerIDs+"/7", "{}")
	write(t, b, znode.PathBrokerIDs+"/x", "{}")
	write(t, b, znode.TopicConfigPath("t"), `{"version":1,"config":{"min.insync.replicas":" 3","unclean.leader.election.enable":"TRUE"}}`)
	write(t, b, znode.TopicConfigPath("bad"), `{"version":1,"config":{"min.insync.replicas":"none","unclean.leader.election.enable":"true"}}`)
	write(t, b, znode.TopicConfigPath("worse"), "{")
	id := partition.ID{Topic: "t"}
	write(t, b, znode.StatePath(id), "{}")
	f, err := a.Reader.ReadFacts(t.Context(), FactsWanted{Topics: []string{"t", "none", "bad", "worse"},
		States: []partition.ID{{Topic: "none"}, id}})
	if err != nil {
		t.Fatal(err)
	}
	if d := f.Defaults; d.Unclean != nil || d.MinISR == nil || *d.MinISR != 2 || d.Bad != "" {
		t.Errorf("defaults %+v", d)
	}
	if x := f.Topics[0]; x.Unclean == nil || !*x.Unclean || x.MinISR == nil || *x.MinISR != 3 || x.Bad != "" {
		t.Errorf("t: %+v", x)
	}
	if x := f.Topics[1]; x != (DecidingConfig{}) {
		t.Errorf("none: %+v", x)
	}
	if x := f.Topics[2]; x.MinISR != nil || x.Bad == "" {
		t.Errorf("bad: %+v", x)
	}
	if x := f.Topics[3]; x.Bad == "" {
		t.Errorf("worse: %+v", x)
	}
	if len(f.Registered) != 1 || f.Registered[7].Before(before) || f.Registered[7].After(time.Now().Add(time.Minute)) {
		t.Errorf("registered %v", f.Registered)
	}
	if !f.States[0].IsZero() || f.States[1].Before(before) {
		t.Errorf("states %v", f.States)
	}
}
