package sim

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/zkstore/backupdir"

	"github.com/go-zookeeper/zk"
)

// saved returns the backups in backup.dir, oldest first.
func (v *volume) saved() []backupdir.Candidate {
	all, err := backupdir.Candidates(v.dir)
	v.must(err)
	return all
}

func (v *volume) newestBackup() string { return slices.Max(append(v.backups(), "")) }

// removeByHand deletes a znode with all below it.
func (v *volume) removeByHand(path string) {
	names, _, err := v.zk.Children(path)
	v.must(err)
	for _, name := range names {
		v.removeByHand(path + "/" + name)
	}
	v.must(v.zk.Delete(path, -1))
}

func TestBackupsFollowChanges(t *testing.T) {
	for _, mode := range []string{"active", "observe"} {
		inCluster(t, func(*cluster) {}, false, func(c *cluster) {
			v := advised{cluster: c}.onVolume()
			settings := []string{"controller.mode=" + mode, "backup.interval.ms=900000", "backup.count=24"}
			p := v.baton(settings...)
			time.Sleep(time.Minute)
			follows := func(what string, want bool, change func()) {
				before := v.newestBackup()
				change()
				if time.Sleep(time.Minute); (v.newestBackup() != before) != want {
					t.Errorf("%s, a minute after %s: the newest backup was %s, and they are %v", mode, what, before, v.backups())
				}
			}
			put := func(path, data string) func() { return func() { c.put(path, data) } }
			follows("a new topic", true, func() { c.topic("u", 1, 1) })
			follows("an assignment", true, put("/brokers/topics/u", `{"version":2,"partitions":{"0":[1],"1":[2]}}`))
			follows("a new user", true, put("/config/users/ana", `{"version":1,"config":{"SCRAM-SHA-256":"a"}}`))
			follows("a password", true, put("/config/users/ana", `{"version":1,"config":{"SCRAM-SHA-256":"b"}}`))
			follows("a new ACL", true, put("/kafka-acl-extended/prefixed/Topic/u", `{"version":1,"acls":[]}`))
			follows("a deleted ACL", true, func() { v.removeByHand("/kafka-acl-extended/prefixed/Topic/u") })
			setACL := func(path string) func() {
				return func() {
					_, err := v.zk.SetACL(path, append(zk.WorldACL(zk.PermAll), zk.ACL{Perms: zk.PermRead, Scheme: "ip", ID: "10.0.0.1"}), -1)
					c.must(err)
				}
			}
			follows("an ACL of ZooKeeper", true, setACL("/config/users/ana"))
			follows("an election", false, func() { v.crash(1) })
			follows("a restart", false, func() {
				c.must(p.stop())
				p = v.baton(settings...)
			})
			follows("a setting without a Baton", true, func() {
				c.must(p.stop())
				c.put("/config/topics/u", `{"version":1,"config":{"retention.ms":"-1"}}`)
				v.baton(settings...)
			})
			if all := v.backups(); len(all) > 2 {
				t.Errorf("one interval has the backups %v", all)
			}
		})
	}
}

func TestBackupFromBeforeALossStays(t *testing.T) {
	inCluster(t, func(*cluster) {}, false, func(c *cluster) {
		v := advised{c, "zookeeper-lost"}.onVolume()
		const removed = "abcdefghi"
		for _, name := range removed {
			c.topic(string(name), 1, 1)
		}
		p := v.baton("controller.mode=observe")
		time.Sleep(30 * time.Second)
		for i, name := range removed {
			v.removeByHand("/brokers/topics/" + string(name))
			if time.Sleep(30 * time.Second); i%3 == 0 {
				c.must(p.stop())
				p = v.baton("controller.mode=observe")
			}
		}
		all := v.saved()
		if all[0].Head.Mark.Topics != 10 || len(all) > 2+4 {
			t.Fatalf("the oldest backup has %d topics: %v", all[0].Head.Mark.Topics, v.backups())
		}
		v.crash(1, 2, 3)
		v.restartWith(nil)
		details := strings.Join(v.says(p, "take an earlier one").Details, "\n")
		for _, want := range []string{"has 1 topic with 1 partition", all[0].Path, "has 10 topics with 10 partitions"} {
			if !strings.Contains(details, want) {
				t.Errorf("the details lack %q:\n%s", want, details)
			}
		}
	})
}

var backupSteps = []firstStep{
	{kind: "zookeeper-lost", run: func(c advised) {
		v := c.onVolume()
		p := v.baton("backup.dir=")
		time.Sleep(15 * time.Second)
		own := v.files()
		v.restartWith(nil)
		if steps := fmt.Sprint(c.says(p, "Keep the brokers running").Steps); strings.Contains(steps, "stop") {
			c.t.Errorf("without a backup, a step stops the brokers: %s", steps)
		}
		v.restartWith(own)
		c.ends(p)
	}},
	{kind: "backups-fail", run: func(c advised) {
		blocker := filepath.Join(c.t.TempDir(), "file")
		c.must(os.WriteFile(blocker, nil, 0o600))
		c.put("/cluster/id", `{"version":"1","id":"one"}`)
		p := c.start("backup.dir=" + filepath.Join(blocker, "backup"))
		if details := strings.Join(c.says(p, "backup.dir").Details, " "); !strings.Contains(details, "not a directory") {
			c.t.Errorf("the details lack the reason: %s", details)
		}
		c.must(os.Remove(blocker))
		c.ends(p)
	}},
	{kind: "backups-fail", run: func(c advised) {
		blocker := filepath.Join(c.t.TempDir(), "file")
		c.must(os.WriteFile(blocker, nil, 0o600))
		c.put("/cluster/id", `{"version":"1","id":"one"}`)
		active, _ := c.settled()
		c.start("node.id=2000009", "backup.dir="+filepath.Join(blocker, "backup"))
		c.says(active, "Read the log of Baton on")
		c.must(os.Remove(blocker))
		c.ends(active)
	}},
	{kind: "journal-fails", run: func(c advised) {
		active, _ := c.settled()
		c.journalDir = filepath.Join(c.t.TempDir(), "file", "journal")
		c.must(os.WriteFile(filepath.Dir(c.journalDir), nil, 0o600))
		c.start("node.id=2000009")
		c.says(active, "journal.dir")
		c.must(os.Remove(filepath.Dir(c.journalDir)))
		c.ends(active)
	}},
}

func TestThePageStaysAsTheBrokersHaveLeftIt(t *testing.T) {
	inCluster(t, func(*cluster) {}, false, func(c *cluster) {
		v := advised{cluster: c}.onVolume()
		p := v.baton()
		time.Sleep(10 * time.Second)
		v.crash(1, 2, 3)
		time.Sleep(time.Minute)
		c.must(p.stop())
		remembering, fresh := v.baton(), v.baton("node.id=2000002", "journal.dir=", "backup.dir=")
		if time.Sleep(10 * time.Second); !remembering.IsOpen() || fresh.IsOpen() {
			t.Errorf("without brokers, the page is open: %t with a memory, and %t without", remembering.IsOpen(), fresh.IsOpen())
		}
		v.startBrokers()
		if !c.within(time.Minute, fresh.IsOpen) {
			t.Error("the page of an open cluster stays closed")
		}
	})
}
