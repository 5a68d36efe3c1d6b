package zkstore

import (
	"testing"
	"time"

	"baton/cluster/job"
	"baton/controller/api"
)

func TestOwnThrottlesAreNoChangeOfSettings(t *testing.T) {
	inFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		write(t, b, topicPath("t"), `{"version":1,"partitions":{"0":[3]}}`)
		write(t, b, pathBrokerDefaults, `{"version":1,"config":{}}`)
		last, err := b.conn.Read(t.Context(), pathBrokerDefaults)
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
			all, err := a.SettingsChanged(t.Context(), []LogStart{{Topic: "t", Created: last.Stat.Mzxid, Broker: 3}})
			if err != nil {
				t.Fatal(err)
			}
			return all[0]
		}
		if throttle(); !changed().IsZero() {
			t.Error("a throttle counts as a change")
		}
		write(t, b, topicConfigPath("t"), `{"version":1,"config":{}}`) // the content is the same, but another may have been in between
		if changed().IsZero() {
			t.Error("a change after a throttle does not count")
		}
		if throttle(); changed().IsZero() {
			t.Error("a throttle hides the change before it")
		}
	})
}
