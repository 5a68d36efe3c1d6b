package zkstore

import (
	"testing"
	"time"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/znode"
)

func TestOwnThrottlesAreNoChangeOfSettings(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		write(t, b, znode.TopicPath("t"), `{"version":1,"partitions":{"0":[3]}}`)
		write(t, b, znode.PathBrokerDefaults, `{"version":1,"config":{}}`)
		last, err := b.conn.Read(t.Context(), znode.PathBrokerDefaults)
		if err != nil {
			t.Fatal(err)
		}
		f := follow(t, a, claim(t, a, 2000001))
		own := []job.Replica{{Broker: 3}}
		throttle := func() {
			for _, w := range []job.Throttle{{Broker: 3, Rate: 5}, {Topic: "t", Own: own, Listed: own}, {Broker: 3}, {Topic: "t", Own: own}} {
				if r := commitOne(t, f, api.SetThrottle{Throttle: w}); !r.Written {
					t.Fatalf("%+v: %+v", w, r)
				}
			}
		}
		changed := func() time.Time {
			all, err := a.Configs.SettingsChanged(t.Context(), []znode.LogStart{{Topic: "t", Created: last.Stat.Mzxid, Broker: 3}})
			if err != nil {
				t.Fatal(err)
			}
			return all[0]
		}
		if throttle(); !changed().IsZero() {
			t.Error("a throttle counts as a change")
		}
		write(t, b, znode.TopicConfigPath("t"), `{"version":1,"config":{}}`) // the content is the same, but another may have been in between
		if changed().IsZero() {
			t.Error("a change after a throttle does not count")
		}
		if throttle(); changed().IsZero() {
			t.Error("a throttle hides the change before it")
		}
	})
}
