package zkstore

import (
	"fmt"
	"testing"

	"baton/cluster/job"
	"baton/zkstore/znode"
)

// Facts have the throttles that are set, and no other key of a configuration.
func TestReadFactsWithThrottles(t *testing.T) {
	a, b := pair(t)
	config := func(path, settings string) { write(t, b, path, `{"version":1,"config":{`+settings+`}}`) }
	write(t, b, znode.PathBrokerIDs+"/7", "{}")
	write(t, b, znode.PathBrokerIDs+"/8", "{}")
	config(znode.PathBrokerDefaults, `"leader.replication.throttled.rate":"5"`)
	config("/config/brokers/7", `"follower.replication.throttled.rate":"6","ssl.key.password":"secret"`)
	config(znode.TopicConfigPath("t"), `"follower.replication.throttled.replicas":"0:7","leader.replication.throttled.replicas":""`)
	config(znode.TopicConfigPath("tiered"), `"remote.storage.enable":"TRUE"`)
	write(t, b, znode.TopicConfigPath("bad"), `{"leader.replication.throttled.replicas"`)
	f, err := a.Reader.ReadFacts(t.Context(), FactsWanted{Topics: []string{"t", "tiered", "bad", "none"}, BrokerThrottles: true})
	const want = "map[leader.replication.throttled.rate:5] map[7:map[follower.replication.throttled.rate:6] 8:map[]] " +
		"[{map[follower.replication.throttled.replicas:0:7] false} {map[] true} {map[] false} {map[] false}]"
	if got := fmt.Sprint(f.DefaultThrottles, f.BrokerThrottles, f.TopicCopies); err != nil || got != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
}

func TestReadThrottled(t *testing.T) {
	a, b := pair(t)
	config := func(path, settings string) { write(t, b, path, `{"version":1,"config":{`+settings+`}}`) }
	read := func(always bool, want string) Throttled {
		t.Helper()
		got, err := a.Configs.ReadThrottled(t.Context(), always)
		if err != nil || fmt.Sprint(len(got.Brokers), len(got.Topics)) != want {
			t.Fatalf("got %v, %v; want the numbers %s", got, err, want)
		}
		return got
	}
	read(true, "0 0")
	config(znode.TopicConfigPath("t"), `"follower.replication.throttled.replicas":"0:7"`)
	config(znode.TopicConfigPath("u"), `"follower.replication.throttled.replicas":"5:7"`)
	config(znode.TopicConfigPath("plain"), `"retention.ms":"1"`)
	read(false, "0 0")
	read(true, "0 2")
	config("/config/brokers/7", `"follower.replication.throttled.rate":"6"`) // an offline broker
	j := &job.Job{Steps: []job.Step{{Topic: "t", After: []int32{7}}, {Topic: "u", After: []int32{8}}}}
	if n := read(false, "1 2").CountOf(j); n != 2 {
		t.Errorf("the job has %d throttles, want those of broker 7 and topic t", n)
	}
}
