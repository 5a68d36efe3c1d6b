package sim

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/tier"
	"baton/zkstore/backup"
)

// In these tests, a second event follows a restore or a change.

func (c *cluster) leaderEpoch(topic string) int {
	var state struct {
		Epoch int `json:"leader_epoch"`
	}
	c.must(json.Unmarshal([]byte(c.get("/brokers/topics/"+topic+"/partitions/0/state")), &state))
	return state.Epoch
}

// Broker 2 has listed its logs before it became a replica, and then fails with the last in-sync log.
func TestOldListOfLogsDoesNotMakeALeftoverTheFirstStep(t *testing.T) {
	tier.Need(t, tier.CI)
	withTopics(t, func(s *topics) {
		c := advised{cluster: s.cluster}
		s.create("t", []int32{3})
		s.produce("t", 0, "a")
		s.restore(func() {
			s.assign("[1]", "")
			s.must(s.zk.Delete("/baton/restored", -1))
		}, 1, 2, 3)
		s.awaitLeader(0)
		s.client.PurgeTopicsFromClient("t")
		s.produce("t", 0, "b")
		s.restore(func() {}, 1, 2, 3)
		s.awaitLeader(0, 3)
		time.Sleep(15 * time.Minute)
		s.put("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2]}]}`)
		s.awaitState(`"isr":[1,2]`, "t")
		c.crash(1)
		c.crash(2)
		s.awaitState(`"leader":-1`, "t")
		if steps := s.stepsOf("unknown-logs"); !strings.HasPrefix(steps[0].Do, "Start broker 2") || !steps[1].Loses {
			s.t.Errorf("the in-sync replica comes first, and an adoption is risky: %v", steps)
		}
		c.run(1, 2)
		s.awaitLeader(0, 3)
		s.expect("t", 0, "b")
	})
}

func TestLeaderEpochJumpsWhenAForgottenBrokerReturns(t *testing.T) {
	tier.Need(t, tier.CI)
	withTopics(t, func(s *topics) {
		c := advised{cluster: s.cluster}
		s.create("t", []int32{3})
		s.produce("t", 0, "a")
		backup := s.state("t", 0)
		for range 3 {
			c.crash(3)
			c.run(3)
			s.awaitLeader(0)
		}
		seen := s.leaderEpoch("t")
		s.restore(func() { s.put(topicPath+"/partitions/0/state", backup) }, 1, 2)
		time.Sleep(11 * time.Minute)
		s.forgetThird()
		time.Sleep(time.Minute)
		s.must(s.baton.stop())
		s.baton = s.start(fmt.Sprint("node.id=", firstBaton+int32(s.nodes)), "inter.broker.protocol.version=3.9")
		time.Sleep(time.Minute)
		c.run(3)
		if s.awaitLeader(0); s.leaderEpoch("t") <= seen {
			s.t.Errorf("the leader epoch has gone from %d to %d", seen, s.leaderEpoch("t"))
		}
		if !s.within(11*time.Minute, func() bool { return s.get("/baton/restored") == "" }) {
			s.t.Error("the restore does not end")
		}
	})
}

// The older backup makes the larger jump.
func TestLeaderEpochsDoNotGoBackIfANewerBackupIsRestoredNext(t *testing.T) {
	tier.Need(t, tier.CI)
	inCluster(t, noSetup, false, func(c *cluster) {
		v := advised{cluster: c}.onVolume()
		v.baton("backup.count=1000", "backup.interval.ms=60000")
		time.Sleep(10 * time.Minute)
		all := v.backups()
		for _, file := range []string{slices.Min(all), slices.Max(all)} {
			seen := c.leaderEpoch("t")
			v.crash(1, 2, 3)
			v.restartWith(nil)
			time.Sleep(time.Minute)
			v.restore("baton restore " + file)
			time.Sleep(10 * time.Second)
			v.startBrokers()
			if !c.within(time.Minute, c.hasLeader("t")) || c.leaderEpoch("t") <= seen {
				t.Fatalf("the leader epoch has gone from %d to %d", seen, c.leaderEpoch("t"))
			}
		}
	})
}

func TestBatonStoresItsControllerEpochAtOnce(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		v := advised{cluster: c}.onVolume()
		for range 3 {
			p := v.baton()
			time.Sleep(10 * time.Second)
			stored, err := os.ReadFile(filepath.Join(v.dir, "cluster"))
			if c.must(err); !strings.Contains(string(stored), `"controller_epoch":`+c.get("/controller_epoch")+",") {
				t.Fatalf("the controller epoch is %s, and the file has %s", c.get("/controller_epoch"), stored)
			}
			c.must(p.stop())
		}
	})
}

func TestBackupsFollowTheFirstStateOfAPartition(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		v := advised{cluster: c}.onVolume()
		v.baton("backup.interval.ms=900000")
		time.Sleep(10 * time.Second)
		v.crash(3)
		c.put(topicPath, strings.Replace(c.get(topicPath), `"0":[1,2]`, `"0":[1,2],"1":[3]`, 1))
		time.Sleep(time.Minute)
		znodes := func() int {
			head, err := backup.ReadHead(v.newestBackup())
			c.must(err)
			return head.Znodes
		}
		before := znodes()
		v.run(3)
		if time.Sleep(time.Minute); c.get(topicPath+"/partitions/1/state") == "" || znodes() < before+2 {
			t.Errorf("the backup lacks the state %s", c.get(topicPath+"/partitions/1/state"))
		}
	})
}
