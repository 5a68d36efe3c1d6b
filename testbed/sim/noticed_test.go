package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/analysis/whatif"
	"baton/cluster/unknownlogs"
)

// These tests are about what Baton notices of restores and of topics that are removed by hand.

const (
	topicsRemoved = "topics-removed"
	needsRestart  = "restart-after-restore"
	keptSettings  = `{"version":1,"config":{"retention.ms":"-1"}}`
)

var noticedSteps = []firstStep{
	{kind: topicsRemoved, run: func(c advised) {
		c.topic("u", 1, 2, 3)
		c.put("/config/topics/t", keptSettings)
		c.put("/config/topics/u", keptSettings)
		active, standby := c.settled()
		c.write()
		c.removeTree("/brokers/topics")
		c.says(active, "baton adopt-logs --all")
		c.awaitCause(standby, true, time.Minute)
		c.must(errors.Join(standby.stop(), active.stop()))
		active, _ = c.startWithStandby()
		c.says(active, "baton adopt-logs --all")
		c.refusesStop(active, 1, "get no new leaders: t, u")
		d, err := active.Snapshot(c.t.Context(), nil)
		c.must(err)
		if v, err := whatif.CanStopAccepting(d, 1, whatif.Accept{Offline: []string{"t", "u"}}); err != nil || !v.OK {
			c.t.Errorf("can-stop refuses although the topics are accepted: %+v, %v", v, err)
		}
		c.bringsBack(active)
	}},
	{kind: topicsRemoved, run: func(c advised) { // the parent is missing, too, and the alarm ends with the cause
		c.put("/config/topics/t", keptSettings)
		active, _ := c.settled()
		c.write()
		c.removeTree("/brokers/topics")
		c.says(active, "baton adopt-logs t")
		c.bringsBack(active)
		c.well(active)
	}},
	{kind: needsRestart, run: func(c advised) {
		v := c.onVolume()
		p := v.baton()
		time.Sleep(10 * time.Second)
		older := v.files()
		v.topic("u", 1, 3)
		time.Sleep(5 * time.Second)
		v.restartWith(older)
		c.announcesTitle(p, "brokers 1, 2 and 3 have to restart")

		before := c.brokers[1].Epoch()
		_, stat, err := c.zk.Get("/brokers/ids/1")
		c.must(err)
		v.server.Expire(stat.EphemeralOwner)
		if !c.within(time.Minute, func() bool { return c.brokers[1].Epoch() > before }) {
			c.t.Fatal("broker 1 has not registered again")
		}
		time.Sleep(time.Minute)
		c.must(p.stop())
		p = v.baton()
		c.announcesTitle(p, "brokers 1, 2 and 3 have to restart")

		time.Sleep(2 * time.Second) // the connections have worked
		_, err = c.brokers[1].Stop(c.t.Context())
		c.must(err)
		c.run(1)
		c.announcesTitle(p, "brokers 2 and 3 have to restart")
		c.crash(2, 3)
		c.run(2, 3)
		if c.ends(p); c.get("/baton/kept-running") != "" {
			c.t.Errorf("the znode stays: %s", c.get("/baton/kept-running"))
		}
	}},
}

func (c advised) announcesTitle(p *process, text string) {
	c.t.Helper()
	if !c.within(2*time.Minute, func() bool {
		time.Sleep(time.Second)
		cause, _ := c.find(p)
		return cause != nil && strings.Contains(cause.Title, text)
	}) {
		c.t.Fatalf("the verdict should say %q: %s", text, p.verdict())
	}
}

// bringsBack adopts all logs without settings, and checks the topic t.
func (c advised) bringsBack(p *process) {
	c.t.Helper()
	_, err := resolveLogs(c.t.Context(), p.Node, unknownlogs.Request{Action: unknownlogs.Adopt})
	c.must(err)
	c.ends(p)
	if !c.within(time.Minute, c.hasLeader("t")) || c.get("/config/topics/t") != keptSettings ||
		!strings.Contains(c.get(topicPath), "tAbCdEfGhIjKlMnOpQrSt") {
		c.t.Fatalf("the topic is %s, with the settings %s", c.get(topicPath), c.get("/config/topics/t"))
	}
	(&topics{cluster: c.cluster}).expect("t", 0, "record")
	if !c.within(time.Minute, func() bool { return c.get("/baton/removed/t") == "" }) {
		c.t.Error("the record of the removal stays")
	}
}

// handsBack does not wait for the metadata of the next controller, which simulated brokers never send.
func (c advised) handsBack(p *process) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 20*time.Second)
	defer cancel()
	if _, err := p.Handback(ctx, operator, func(string) {}); c.batonOwnsController() {
		c.t.Fatal(err)
	}
}

// dump returns the persistent znodes below a path, as a tool does that copies znodes.
func (c *cluster) dump(root string) tree {
	all := tree{}
	for queue := []string{root}; len(queue) > 0; queue = queue[1:] {
		data, stat, err := c.zk.Get(queue[0])
		if err != nil || stat.EphemeralOwner != 0 || queue[0] == "/zookeeper" {
			continue
		}
		all[queue[0]] = data
		children, _, _ := c.zk.Children(queue[0])
		for _, name := range children {
			queue = append(queue, path.Join(queue[0], name))
		}
	}
	delete(all, "/")
	return all
}

func (c *cluster) removeTree(root string) {
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(c.dump(root)))) {
		if err := c.zk.Delete(name, -1); !errors.Is(err, zk.ErrNoNode) {
			c.must(err)
		}
	}
}

func TestWatchingBatonTellsARemovalFromADeletion(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for _, name := range []string{"t", "u", "v"} {
			c.topic(name, 1, 1, 2)
			c.put("/config/topics/"+name, keptSettings)
		}
	}, true, func(plain *cluster) {
		c := advised{plain, topicsRemoved}
		p := c.start("controller.mode=observe")
		time.Sleep(20 * time.Second)
		for _, name := range []string{"u", "v"} { // as Kafka's controller deletes them
			if c.put("/admin/delete_topics/"+name, ""); name == "v" { // an operator removes the marker too late
				c.removeTree("/admin/delete_topics/v")
			}
			c.removeTree("/brokers/topics/" + name)
			c.removeTree("/config/topics/" + name)
			c.removeTree("/admin/delete_topics/" + name)
		}
		time.Sleep(10 * time.Second)
		c.awaitCause(p, false, 0)

		c.takeover(p) // the brokers of this test lead only under Baton
		time.Sleep(10 * time.Second)
		c.write()
		c.handsBack(p)
		c.removeTree(topicPath)
		c.says(p, "baton takeover")
		c.must(p.stop())
		p = c.start("controller.mode=observe")
		c.says(p, "baton takeover")
		c.refusesStop(p, 1, "get no new leaders: t")
		c.takeover(p)
		c.says(p, "baton adopt-logs t")
		c.bringsBack(p)
	})
}

func TestRemovedTopicWithoutSettings(t *testing.T) {
	for name, end := range map[string]func(s *topics){
		"it is adopted with settings": func(s *topics) {
			_, err := resolveLogs(s.t.Context(), s.baton.Node, unknownlogs.Request{Action: unknownlogs.Adopt, Topic: "t"})
			if err == nil || !strings.Contains(err.Error(), "--topic-config") || s.get(topicPath) != "" {
				s.t.Fatalf("the topic should not return with the default retention: %v", err)
			}
			s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt, Topic: "t", Settings: map[string]string{"retention.ms": "-1"}})
			s.expect("t", 0, "a")
		},
		"its logs are discarded": func(s *topics) { s.resolve(unknownlogs.Request{Action: unknownlogs.Discard, Topic: "t"}) },
		"its logs are deleted from the disks": func(s *topics) {
			c := advised{s.cluster, topicsRemoved}
			for _, id := range []int32{1, 2} {
				c.awaitCause(s.baton, true, 0)
				c.crash(id)
				s.brokers[id].Disk().Replace(0)
				c.run(id)
				time.Sleep(2 * time.Minute)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTopics(t, func(s *topics) {
				c := advised{s.cluster, topicsRemoved}
				s.create("t", []int32{1, 2})
				s.produce("t", 0, "a")
				s.remove()
				c.says(s.baton, "baton adopt-logs t --topic-config KEY=VALUE")
				end(s)
				c.ends(s.baton)
			})
		})
	}
}

func TestVerdictNamesTheBackupOfRemovedSettings(t *testing.T) {
	inCluster(t, noSetup, false, func(plain *cluster) {
		v := advised{plain, topicsRemoved}.onVolume()
		p := v.baton("backup.interval.ms=900000")
		time.Sleep(45 * time.Second)
		v.removeTree("/brokers/topics")
		synctest.Wait() // a verdict in the middle of the removal can still count the topic
		v.says(p, slices.Max(v.backups())+" --dry-run")
	})
}

// The tree is deleted and created again from a dump, so all its zxids are new.
func TestBatonNoticesACopyingTool(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		v := advised{c, needsRestart}.onVolume()
		p := v.baton()
		time.Sleep(10 * time.Second)
		older := c.dump("/")
		c.must(p.stop())
		p = v.baton()
		time.Sleep(10 * time.Second)
		v.crash(1, 2, 3)
		c.must(p.stop())
		c.removeTree("/")
		for _, name := range slices.Sorted(maps.Keys(older)) {
			c.put(name, string(older[name]))
		}
		v.startBrokers()
		p = v.baton()
		time.Sleep(time.Minute)
		if c.get("/baton/restored") == "" || !c.batonOwnsController() {
			t.Errorf("Baton has not recorded the restore and continued: %s", p.verdict())
		}
		v.awaitCause(p, false, 0)
		if newest := filepath.Base(slices.Max(v.backups())); !strings.HasPrefix(newest, "zookeeper-0002-") {
			t.Errorf("%s does not begin a new series", newest)
		}
	})
}

func TestRunningBatonNoticesLowerContentsOnce(t *testing.T) {
	block := func(start int) string {
		return fmt.Sprintf(`{"version":1,"broker":1,"block_start":"%d","block_end":"%d"}`, start, start+999)
	}
	for _, mode := range []string{"active", "observe"} {
		for znode, lower := range map[string]string{"/controller_epoch": "20", "/latest_producer_id_block": block(1000)} {
			t.Run(mode+znode, func(t *testing.T) {
				inCluster(t, func(c *cluster) {
					c.topic("t", 1, 1, 2)
					c.put("/controller_epoch", "20")
					c.put("/latest_producer_id_block", block(5000))
				}, mode == "observe", func(c *cluster) {
					c.start("controller.mode=" + mode)
					time.Sleep(20 * time.Second)
					c.put("/latest_producer_id_block", "invalid")
					if time.Sleep(10 * time.Second); c.get("/baton/last-restore") != "" {
						t.Fatal("an invalid znode counts as a restore")
					}
					c.put("/latest_producer_id_block", block(5000))
					c.put(znode, lower)
					if !c.within(10*time.Second, func() bool { return c.get("/baton/last-restore") != "" }) {
						t.Fatal("the restore is not noticed")
					}
					first := c.get("/baton/last-restore")
					if time.Sleep(time.Minute); c.get("/baton/last-restore") != first || c.batonOwnsController() != (mode == "active") {
						t.Errorf("the record was %s, and is %s; /controller is %s", first, c.get("/baton/last-restore"), c.get("/controller"))
					}
				})
			})
		}
	}
}

func TestBatonStoresAChangeWithinASecond(t *testing.T) {
	for _, mode := range []string{"active", "observe"} {
		inCluster(t, noSetup, false, func(c *cluster) {
			v := advised{cluster: c}.onVolume()
			v.baton("controller.mode=" + mode)
			stored := func() string {
				content, _ := os.ReadFile(filepath.Join(v.dir, "cluster"))
				return string(content)
			}
			time.Sleep(20 * time.Second)
			idle := stored()
			if time.Sleep(20 * time.Second); stored() != idle {
				t.Errorf("%s: the file of an idle cluster is rewritten", mode)
			}
			c.topic("u", 1, 3)
			if time.Sleep(time.Second); !strings.Contains(stored(), "/brokers/topics/u") {
				t.Errorf("%s: the file lacks the new topic: %s", mode, stored())
			}
		})
	}
}

func TestBrokersThatStopWhileZooKeeperIsOfflineNeedNoRestart(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		v := advised{c, needsRestart}.onVolume()
		p := v.baton()
		time.Sleep(10 * time.Second)
		older := v.files()
		v.topic("u", 1, 3)
		time.Sleep(5 * time.Second)
		v.server.Close()
		v.crash(1, 2, 3)
		v.restartWith(older)
		if !c.within(2*time.Minute, func() bool { return c.get("/baton/last-restore") != "" }) || c.get("/baton/kept-running") != "" {
			t.Errorf("the restore is not noticed, or these brokers count as running: %s", c.get("/baton/kept-running"))
		}
		v.startBrokers()
		time.Sleep(30 * time.Second)
		v.awaitCause(p, false, 0)
	})
}

func TestHandbackAfterARestore(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, true, func(plain *cluster) {
		c := advised{plain, "unknown-state"}
		s := &topics{cluster: plain}
		s.startBaton(firstBaton)
		c.write()
		s.restore(func() {}, 1, 2)
		p := s.baton
		time.Sleep(30 * time.Second)
		if !c.statusOf(p).RestoreOpen {
			t.Error("the plan of a hand-back would not warn while broker 3 has not listed its logs")
		}
		c.run(3)
		if !c.within(time.Minute, func() bool { return !c.statusOf(p).RestoreOpen }) || c.get("/baton/restored") == "" {
			t.Fatalf("the restore should be settled, and its znode stay: %s", c.get("/baton/restored"))
		}
		c.handsBack(p)
		if c.ends(p); c.get("/baton/restored") != "" {
			t.Error("the znode outlasts the hand-back")
		}
	})
}
