package zkstore

import (
	"fmt"
	"testing"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

func uncleanJSON(v string) string {
	return fmt.Sprintf(`{"version":1,"config":{"unclean.leader.election.enable":%q,"x":"y"}}`, v)
}

// Changes of the settings for elections are delivered, from any client, also if the configuration did not exist before.
func TestSettingsAreFollowed(t *testing.T) {
	a, b := pair(t)
	write(t, b, znode.PathBrokerDefaults, uncleanJSON("true"))
	putTopic(t, b, "t", 1)
	putTopic(t, b, "u", 1)
	f := follow(t, a, claim(t, a, 2000001))
	if u := f.loaded.Defaults.Unclean; u == nil || !*u {
		t.Fatalf("%+v", f.loaded.Defaults)
	}
	write(t, b, znode.PathBrokerDefaults, uncleanJSON("false"))
	until(t, f, "another default", func(e api.DefaultsChanged) bool { return e.Unclean != nil && !*e.Unclean })
	write(t, b, znode.PathBrokerDefaults, "{")
	until(t, f, "it spoilt", func(e api.DefaultsChanged) bool { return e.Unclean == nil && e.Bad != "" })
	erase(t, b, znode.PathBrokerDefaults)
	until(t, f, "none", func(e api.DefaultsChanged) bool { return e.Unclean == nil && e.Bad == "" })
	write(t, b, znode.PathBrokerDefaults, uncleanJSON("true"))
	until(t, f, "one again", func(e api.DefaultsChanged) bool { return e.Unclean != nil && *e.Unclean })

	of := func(unclean, bad bool) func(api.TopicConfigRead) bool {
		return func(e api.TopicConfigRead) bool {
			if e.Topic != "t" {
				t.Errorf("%+v was not asked for", e)
			}
			return (e.Unclean != nil) == unclean && (e.Bad != "") == bad
		}
	}
	f.WatchTopicConfig("t")
	until(t, f, "no configuration", of(false, false))
	write(t, b, znode.TopicConfigPath("u"), uncleanJSON("true")) // nobody asked
	write(t, b, znode.TopicConfigPath("t"), uncleanJSON("true"))
	until(t, f, "one", of(true, false))
	write(t, b, znode.TopicConfigPath("t"), "{")
	until(t, f, "it spoilt", of(false, true))
	f.WatchTopicConfig("t")
	until(t, f, "the same, as asked for", of(false, true))
	write(t, b, znode.TopicConfigPath("t"), uncleanJSON("true"))
	until(t, f, "its correction", of(true, false))
	if _, err := b.conn.SetACL(b.tree.Abs(znode.TopicConfigPath("t")), []zk.ACL{{Perms: zk.PermAdmin, Scheme: "world", ID: "anyone"}},
		-1); err != nil {
		t.Fatal(err)
	}
	f.WatchTopicConfig("t")
	until(t, f, "not allowed to read it", of(false, true))
}

// Changes during a disconnect are found after it.
func TestSettingsAfterAReconnect(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := servertest.Shared(t)
		p := newProxy(t, addr)
		a := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		b := open(t, Config{Servers: []string{addr}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		putTopic(t, b, "t", 1)
		write(t, b, znode.TopicConfigPath("t"), uncleanJSON("false"))
		f := follow(t, a, claim(t, a, 2000001))
		f.WatchTopicConfig("t")
		until(t, f, "the configuration", func(e api.TopicConfigRead) bool { return e.Unclean != nil && !*e.Unclean })
		p.cut(true)
		write(t, b, znode.TopicConfigPath("t"), uncleanJSON("true"))
		write(t, b, znode.PathBrokerDefaults, uncleanJSON("true"))
		write(t, b, znode.PathPreferred, `{"version":1,"partitions":[]}`)
		p.allow()
		var config, defaults, preferred bool
		for !config || !defaults || !preferred {
			switch e := within(t, "all three", f.events).(type) {
			case api.TopicConfigRead:
				config = config || *e.Unclean
			case api.DefaultsChanged:
				defaults = true
			case api.PreferredRequested:
				preferred = true
			}
		}
	})
}

// A request for elections is delivered once, and an unreadable one after its correction.
func TestPreferredRequests(t *testing.T) {
	a, b := pair(t)
	write(t, b, znode.PathPreferred, `{"version":1,"partitions":[{"topic":"t","partition":1},{"topic":"t","partition":0}]}`)
	f := follow(t, a, claim(t, a, 2000001))
	want := func(n int, bad bool) func(api.PreferredRequested) bool {
		return func(e api.PreferredRequested) bool {
			return e.Exists && len(e.Partitions) == n && (e.Bad != "") == bad
		}
	}
	e := until(t, f, "what was there before", want(2, false))
	if e.Partitions[0] != (partition.ID{Topic: "t", Number: 1}) {
		t.Errorf("%+v", e)
	}
	if got, err := commitAll(t, f.Store, api.DeleteNotifications{Paths: []string{znode.PathPreferred}}); err != nil ||
		got[0].Outcome != api.Applied {
		t.Errorf("%+v, %v", got, err)
	}
	until(t, f, "its deletion", func(e api.PreferredRequested) bool { return !e.Exists && e.Bad == "" })
	for _, bad := range []string{"", "{", `{"version":2,"partitions":[]}`, `{"version":1}`, `{"version":1,"partitions":[{"topic":"t"}]}`, `{"version":1,"partitions":[7]}`} {
		write(t, b, znode.PathPreferred, bad)
		until(t, f, "a bad one", want(0, true))
	}
	write(t, b, znode.PathPreferred, `{"version":1,"partitions":[{"topic":"t","partition":0}]}`)
	until(t, f, "a good one", want(1, false))
}
