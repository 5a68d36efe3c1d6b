package zkstore

import (
	"slices"
	"strings"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/znode"
)

func TestThrottleChangesOnlyTheJobsPart(t *testing.T) {
	const (
		topic, broker = znode.PathConfig + "/topics/t", znode.PathConfig + "/brokers/3"
		list, rate    = `"` + job.ReplicasKey + `":`, `"` + job.RateKey + `":`
		secret        = `"ssl.key.password":"encryptedPassword:x"`
	)
	config := func(keys ...string) string { return `{"version":1,"config":{` + strings.Join(keys, ",") + `}}` }
	own := []job.Replica{{Partition: 0, Broker: 3}, {Partition: 1, Broker: 3}}
	lists, unlists := job.Throttle{Topic: "t", Own: own, Listed: own[1:]}, job.Throttle{Topic: "t", Own: own}
	for name, c := range map[string]struct {
		path, before, after string // "": no znode
		throttle            job.Throttle
		outcome             api.Outcome
		deleted             bool // the topic
	}{
		"a first rate":        {broker, "", config(rate + `"5"`), job.Throttle{Broker: 3, Rate: 5}, api.Applied, false},
		"passwords stay":      {broker, config(rate+`"5"`, secret), config(secret), job.Throttle{Broker: 3}, api.Applied, false},
		"no rate to remove":   {broker, "", "", job.Throttle{Broker: 3}, api.Applied, false},
		"other entries stay":  {topic, config(list + `"0:3,7:1"`), config(list + `"7:1,1:3"`), lists, api.Applied, false},
		"the last entry":      {topic, config(list+`"1:3"`, `"x":"y"`), config(`"x":"y"`), unlists, api.Applied, false},
		"it is right":         {topic, config(list + `"1:3"`), config(list + `"1:3"`), lists, api.Applied, false},
		"no configuration":    {topic, "", config(list + `"1:3"`), lists, api.Applied, false},
		"a deleted topic":     {topic, "", "", lists, api.Failed, true},
		"invalid":             {topic, "{", "{", lists, api.Failed, false},
		"invalid, and clean":  {topic, "{", "{", unlists, api.Applied, false},
		"invalid, and listed": {topic, config(list + "3"), config(list + "3"), unlists, api.Failed, false},
	} {
		for _, fate := range []string{"", "before", "after"} {
			tr, st := newTree(t, Config{}, znode.PathConfigChanges, znode.PathConfig+"/brokers", znode.PathTopicConfigs, znode.PathTopics)
			if !c.deleted {
				tr.put(znode.TopicPath("t"), "")
			}
			if c.before != "" {
				tr.put(c.path, c.before)
			}
			tr.lose = func(n int) string { return map[int]string{1: fate}[n] }
			got, err := commitAll(t, st, api.SetThrottle{Throttle: c.throttle})
			after, changed := "", c.before != c.after
			if n := tr.nodes[c.path]; n != nil {
				after = string(n.data)
			}
			if err != nil || got[0].Outcome != c.outcome || got[0].Written != changed || after != c.after {
				t.Errorf("%s, reply lost %q: %+v, %v, found %s", name, fate, got[0], err, after)
			}
			var want []string
			if changed {
				want = []string{`{"version":2,"entity_path":"` + c.throttle.Entity() + `"}`}
			}
			if !slices.Equal(tr.notified(), want) {
				t.Errorf("%s, reply lost %q: notifications %q", name, fate, tr.notified())
			}
		}
	}
}

func TestBrokersAreNotifiedOfADeletedTopicsThrottle(t *testing.T) {
	tr, st := newTree(t, Config{}, znode.PathConfigChanges, znode.PathTopicConfigs)
	got, err := commitAll(t, st, api.SetThrottle{Throttle: job.Throttle{Topic: "t"}, Notify: true})
	if err != nil || got[0].Outcome != api.Applied || len(tr.notified()) != 1 || tr.nodes[znode.TopicConfigPath("t")] != nil {
		t.Errorf("%+v, %v, notifications %q", got[0], err, tr.notified())
	}
}

func TestThrottlesAreRemovedWithoutAClaim(t *testing.T) {
	a, b := pair(t)
	j := jobOf("a", 2)
	j.Steps = append(j.Steps, job.Step{Topic: "invalid", Before: []int32{1}, After: []int32{3}},
		job.Step{Topic: "deleted", Before: []int32{1}, After: []int32{4}})
	const rate = `{"version":1,"config":{"` + job.RateKey + `":"5"}}`
	list := func(entries string) string {
		return `{"version":1,"config":{"` + job.ReplicasKey + `":"` + entries + `"}}`
	}
	configs := map[string][2]string{
		"brokers/2":      {rate, rate},
		"brokers/3":      {rate, `{"version":1,"config":{}}`},
		"topics/orders":  {list("0:3,0:2,1:3"), list("0:2")},
		"topics/invalid": {"{" + job.ReplicasKey, "{" + job.ReplicasKey},
	}
	for entity, c := range configs {
		write(t, b, znode.ChildPath(znode.PathConfig, entity), c[0])
	}
	write(t, b, znode.PathConfigChanges, "")
	changed, err := a.Configs.RemoveThrottles(t.Context(), &j)
	if changed != 2 || err == nil || !strings.Contains(err.Error(), "/config/topics/invalid") {
		t.Errorf("%d, %v", changed, err)
	}
	for entity, c := range configs {
		if n, err := a.get(t.Context(), znode.ChildPath(znode.PathConfig, entity)); err != nil || string(n.data) != c[1] {
			t.Errorf("%s: %s, %v", entity, n.data, err)
		}
	}
	if names, err := a.tree.Children(t.Context(), znode.PathConfigChanges); len(names) != 2 {
		t.Errorf("notifications %v, %v", names, err)
	}
}

func TestThrottlesAreFollowedDuringAJob(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		list := func(entries string) {
			write(t, b, znode.TopicConfigPath("other"), `{"version":1,"config":{"`+job.ReplicasKey+`":"`+entries+`"}}`)
		}
		list("*")
		f := follow(t, a, claim(t, a, 2000001))
		read := func(entries string) {
			t.Helper()
			until(t, f, entries, func(e api.ThrottlesRead) bool {
				return !e.More && e.Settings["topics/other"][job.ReplicasKey] == entries
			})
		}
		startJob(t, b, jobOf("a", 3))
		until(t, f, "the beginning", func(e api.ThrottlesRead) bool { return e.Reset && e.More })
		read("*")
		write(t, b, znode.PathConfigChanges+"/config_change_1", `{"version":2,"entity_path":"topics/../no/path/"}`)
		until(t, f, "the count", func(e api.NotificationsCounted) bool { return e.Count == 1 })
		list("0:3")
		write(t, b, znode.PathConfigChanges+"/config_change_2", `{"version":2,"entity_path":"topics/other"}`)
		read("0:3")
	})
}

func TestRateOfAnotherToolStaysWithoutAClaim(t *testing.T) {
	a, b := pair(t)
	j := jobOf("a", 2)
	write(t, b, znode.PathConfigChanges, "")
	write(t, b, znode.PathConfig+"/brokers/3", `{"version":1,"config":{"`+job.RateKey+`":"5"}}`)
	for _, j.OwnRates = range []job.Rates{{}, {3: nil}, {3: {6}}, {3: {6, 5}}} {
		if changed, err := a.Configs.RemoveThrottles(t.Context(), &j); err != nil || (changed == 1) != j.OwnRates.Cover(3, 5) {
			t.Errorf("with %v: %d configurations have changed, %v", j.OwnRates, changed, err)
		}
	}
}
