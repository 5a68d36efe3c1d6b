package zkstore

import (
	"testing"

	"baton/controller/api"
	"baton/zkstore/znode"
)

// An unreadable znode is reported, its last valid content stays in force, and it is read again after a correction.
func TestUnreadable(t *testing.T) {
	a, b := pair(t)
	ephemeral(t, b, znode.PathBrokerIDs+"/1", brokerJSON)
	write(t, b, znode.PathBatonIDs+"/x", "")
	const event = znode.PathLogDirEvents + "/log_dir_event_0000000001"
	write(t, b, event, "{")
	f := follow(t, a, claim(t, a, 2000001))
	until(t, f, "a Baton's name", func(e api.BatonsChanged) bool { return len(e.Bad) == 1 })
	until(t, f, "a notification", func(e api.LogDirFailed) bool { return len(e.Bad) == 1 && len(e.Paths) == 0 })
	write(t, b, event, `{"version":1,"broker":3,"event":1}`)
	until(t, f, "its correction", func(e api.LogDirFailed) bool { return len(e.Bad) == 0 && len(e.Paths) == 1 })

	const change = znode.PathISRChanges + "/isr_change_0000000001"
	write(t, b, change, `{"version":1,"partitions":[{"topic":"t","partition":-1}]}`)
	until(t, f, "an ISR notification", func(e api.ISRChanged) bool { return len(e.Bad) == 1 && len(e.Paths) == 0 })
	write(t, b, change, `{"version":1,"partitions":[]}`)
	until(t, f, "its correction", func(e api.ISRChanged) bool { return len(e.Bad) == 0 && len(e.Paths) == 1 })

	const good = `{"version":1,"partitions":[{"topic":"y","partition":0,"replicas":[1]}]}`
	write(t, b, znode.PathReassign, good)
	until(t, f, "a reassignment", func(e api.WorkChanged) bool { return len(e.Reassigning.Items) == 1 })
	write(t, b, znode.PathReassign, "{")
	until(t, f, "it spoilt", func(e api.WorkChanged) bool { return len(e.Reassigning.Items) == 1 && len(e.Bad) == 1 })
	write(t, b, znode.PathReassign, good)
	until(t, f, "its correction", func(e api.WorkChanged) bool { return len(e.Reassigning.Items) == 1 && len(e.Bad) == 0 })

	write(t, b, znode.PathBrokerIDs+"/1", "{")
	until(t, f, "a registration", func(e api.BrokersChanged) bool {
		return len(e.Bad) == 1 && len(e.BadIDs) == 1 && len(e.Brokers) == 1 && e.Brokers[0].ID == 1
	})
	brokers, bad, err := a.Reader.ReadBrokers(t.Context())
	if err != nil || len(brokers) != 1 || len(bad) != 1 {
		t.Errorf("%+v, %+v, %v", brokers, bad, err)
	}
	erase(t, b, znode.PathBrokerIDs+"/1")
	ephemeral(t, b, znode.PathBrokerIDs+"/1", "{")
	until(t, f, "another incarnation", func(e api.BrokersChanged) bool { return len(e.Bad) == 1 && len(e.Brokers) == 0 })
}

// A new topic does not replace an unreadable configuration.
func TestConfigIsNotOverwritten(t *testing.T) {
	a, b := pair(t)
	f := follow(t, a, claim(t, a, 2000001))
	write(t, b, znode.TopicConfigPath("t"), "{")
	w := api.CreateTopic{Name: "t", ID: znode.FreshTopicID(), Partitions: []api.PartitionRead{{}}}
	w.Partitions[0].Assignment.Replicas = []int32{1}
	if got, err := commitAll(t, f.Store, w); err != nil || got[0].Outcome != api.Failed {
		t.Errorf("%+v, %v", got, err)
	}
	if n, err := b.get(t.Context(), znode.TopicConfigPath("t")); err != nil || string(n.data) != "{" {
		t.Errorf("%q, %v", n.data, err)
	}
	write(t, b, znode.TopicConfigPath("t"), `{"version":1,"config":{}}`)
	if got, err := commitAll(t, f.Store, w); err != nil || got[0].Outcome != api.Applied {
		t.Errorf("%+v, %v", got, err)
	}
}
