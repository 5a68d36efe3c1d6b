package sim

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
	"baton/zkstore"
	"baton/zkstore/backup"
)

// volume is a ZooKeeper on another host than the usual one, whose files a test can replace.
type volume struct {
	advised
	file, dir string
	server    *simzk.Server
	used      bool // the brokers have run on it
}

const volumeHost = "10.0.0.110"

// onVolume begins the cluster again on such a ZooKeeper.
func (c advised) onVolume() *volume {
	v := &volume{advised: c, file: filepath.Join(c.t.TempDir(), "snapshot"), dir: c.t.TempDir()}
	c.crash(1, 2, 3)
	c.t.Cleanup(func() { v.server.Close() })
	v.restartWith(nil)
	c.topic("t", 1, 1, 2)
	v.startBrokers()
	return v
}

func (v *volume) startBrokers() {
	for id := int32(1); id <= 3; id++ {
		o := v.brokerOptions(id, 4*time.Second)
		if o.ZooKeeper.Servers = []string{volumeHost + ":2181"}; v.used {
			o.Disk = v.brokers[id].Disk()
		}
		v.brokers[id] = testcluster.StartBroker(v.t, o)
	}
	v.used = true
}

func (v *volume) files() []byte {
	v.must(v.server.Snapshot())
	files, err := os.ReadFile(v.file)
	v.must(err)
	return files
}

func (v *volume) restartWith(files []byte) {
	if v.server != nil {
		v.server.Close()
	}
	if os.Remove(v.file); files != nil {
		v.must(os.WriteFile(v.file, files, 0o600))
	}
	l, err := v.net.Host(volumeHost).Listen(":2181")
	v.must(err)
	v.server, err = simzk.New(simzk.Options{TickTime: time.Second, SnapshotFile: v.file})
	v.must(err)
	go v.server.Serve(l)
	v.zk = testcluster.ConnectInFakeTime(v.t, v.net, volumeHost, client)
}

// baton starts a Baton with the directories of the previous one.
func (v *volume) baton(settings ...string) *process {
	return v.start(append([]string{"zookeeper.connect=" + volumeHost + ":2181", "journal.dir=" + v.dir, "backup.dir=" + v.dir,
		"backup.interval.ms=10000", "backup.count=2"}, settings...)...)
}

func (v *volume) backups() []string {
	files, _ := filepath.Glob(filepath.Join(v.dir, "*.backup"))
	return files
}

func (v *volume) staysEmpty() {
	v.t.Helper()
	time.Sleep(30 * time.Second)
	if names, _, err := v.zk.Children("/"); err != nil || len(names) > 1 {
		v.t.Fatalf("ZooKeeper has %v, %v", names, err)
	}
}

// restore does what the command of a step does.
func (v *volume) restore(command string) (file string) {
	file = strings.Trim(strings.Fields(command)[2], "'")
	b, err := backup.Read(file)
	v.must(err)
	s, err := zkstore.Connect(v.t.Context(), zkstore.Config{Servers: []string{volumeHost + ":2181"},
		Dialer: zkstore.Dialer(simbroker.ZooKeeperDialer(v.net.Host(client)))})
	v.must(err)
	defer s.Close()
	v.must(s.Restores.Restore(v.t.Context(), b, nil))
	return file
}

var lostSteps = []firstStep{
	{kind: "zookeeper-lost", run: func(c advised) {
		v := c.onVolume()
		p := v.baton()
		time.Sleep(45 * time.Second)
		c.crash(1, 2, 3)
		v.restartWith(nil)
		c.says(p, "baton restore")
		v.staysEmpty()
		c.must(p.stop())
		p = v.baton("controller.mode=observe")
		command := c.says(p, "baton restore").Steps[0].Command
		v.staysEmpty()
		file := v.restore(command)
		c.ends(p)
		advised{c.cluster, "no-controller"}.says(p, "baton takeover")
		c.takeover(p)
		v.startBrokers()
		time.Sleep(45 * time.Second)
		if all := v.backups(); len(all) != 3 || !slices.Contains(all, file) || !c.hasLeader("t")() {
			c.t.Errorf("after the restore of %s, the backups are %v, and the verdict is %s", file, all, p.verdict())
		}
	}},
	{kind: "zookeeper-lost", run: func(c advised) {
		v := c.onVolume()
		p := v.baton()
		time.Sleep(10 * time.Second)
		c.crash(1, 2, 3)
		own := v.files()
		v.restartWith(nil)
		c.put("/cluster/id", `{"version":"1","id":"other"}`)
		c.topic("u", 1, 1)
		c.says(p, "Check zookeeper.connect")
		v.restartWith(own)
		if c.ends(p); !c.within(2*time.Minute, func() bool { return p.Problems(c.t.Context(), 0, "").Counted }) ||
			c.get("/baton/last-restore") != "" {
			c.t.Errorf("with its own files, ZooKeeper counts as restored, or is not used: %s", p.verdict())
		}
	}},
}

func TestBatonNoticesOlderFiles(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		inCluster(t, func(*cluster) {}, false, func(c *cluster) {
			v := advised{cluster: c}.onVolume()
			p := v.baton()
			time.Sleep(10 * time.Second)
			older, epoch := v.files(), c.get("/controller_epoch")
			v.crash(1)
			if time.Sleep(15 * time.Second); c.get("/controller_epoch") != epoch {
				t.Error("the controller epoch has changed")
			}
			if restarts {
				c.must(p.stop())
			}
			last := slices.Max(v.backups())
			if v.restartWith(older); restarts {
				v.baton()
			}
			time.Sleep(90 * time.Second)
			if c.get("/baton/last-restore") == "" || c.get("/latest_producer_id_block") == "" || !c.batonOwnsController() {
				t.Errorf("with a restart: %t; Baton has not recorded the restore and continued", restarts)
			}
			if all := v.backups(); len(all) != 3 || all[0] != last {
				t.Errorf("%s should stay beside two new backups: %v", last, all)
			}
		})
	}
}

func TestTakeoverOutlastsTheRestoreOfAnOlderBackup(t *testing.T) {
	inCluster(t, func(*cluster) {}, false, func(c *cluster) {
		v := advised{c, "zookeeper-lost"}.onVolume()
		p := v.baton("controller.mode=observe", "backup.count=20")
		time.Sleep(45 * time.Second)
		older := slices.Max(v.backups())
		v.takeover(p)
		v.crash(1, 2, 3)
		v.restartWith(nil)
		v.says(p, "baton restore")
		v.restore("baton restore " + older)
		if !c.within(2*time.Minute, c.batonOwnsController) {
			t.Error("Baton has not claimed the restored tree")
		}
		c.must(p.stop())
		if v.baton("controller.mode=observe"); !c.within(2*time.Minute, c.batonOwnsController) {
			t.Error("after its restart, Baton only watches")
		}
	})
}
