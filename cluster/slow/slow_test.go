package slow

import (
	"slices"
	"testing"
	"time"
)

const ms = time.Millisecond

// behaviour returns how long a broker takes for a request that is sent at a time since the start.
type behaviour func(at time.Duration) time.Duration

func always(took time.Duration) behaviour { return func(time.Duration) time.Duration { return took } }

// stopped lets a broker run only in the first part of each cycle.
func stopped(runs, cycle time.Duration) behaviour {
	return func(at time.Duration) time.Duration {
		if at%cycle < runs {
			return ms
		}
		return cycle - at%cycle + ms
	}
}

// between lets a healthy broker behave differently for some time after its first two minutes.
func between(lasts time.Duration, b behaviour) behaviour {
	return func(at time.Duration) time.Duration {
		if at < 2*time.Minute || at >= 2*time.Minute+lasts {
			return ms
		}
		return b(at)
	}
}

// firstNamed returns the brokers that are ever called slow in ten minutes, and when the first one is.
func firstNamed(brokers ...behaviour) (ids []int32, first time.Duration) {
	start, all, next := time.Unix(0, 0), map[int32]*Times{}, make([]time.Duration, len(brokers))
	for now := time.Duration(0); now < 10*time.Minute; now += time.Second {
		for i, b := range brokers {
			if all[int32(i)] == nil {
				all[int32(i)] = &Times{}
			}
			for took := b(next[i]); next[i]+took <= now; took = b(next[i]) {
				all[int32(i)].Add(start.Add(next[i]+took), took)
				next[i] += took + 200*ms + next[i]*7919/ms%400*ms
			}
		}
		for _, b := range Find(all) {
			if len(ids) == 0 {
				first = now
			}
			if !slices.Contains(ids, b.ID) {
				ids = append(ids, b.ID)
			}
		}
	}
	return ids, first
}

func TestWhichBrokersAreSlow(t *testing.T) {
	fast, fifth := always(ms), between(time.Hour, stopped(80*ms, 400*ms))
	for name, c := range map[string]struct {
		brokers []behaviour
		want    []int32
	}{
		"one runs a fifth of the time":       {[]behaviour{fast, fast, fifth}, []int32{2}},
		"the same in short slices":           {[]behaviour{fast, fast, between(time.Hour, stopped(20*ms, 100*ms))}, []int32{2}},
		"two of three do":                    {[]behaviour{fifth, fast, fifth}, []int32{0, 2}},
		"one has a long queue":               {[]behaviour{fast, fast, between(time.Hour, always(500*ms))}, []int32{2}},
		"all are slow, or this Baton is":     {[]behaviour{fifth, fifth, fifth}, nil},
		"there is no peer":                   {[]behaviour{fifth}, nil},
		"one is far away":                    {[]behaviour{fast, fast, always(300 * ms)}, nil},
		"the way to one becomes longer":      {[]behaviour{fast, fast, between(time.Hour, always(80*ms))}, nil},
		"one is slow for half a minute":      {[]behaviour{fast, fast, between(30*time.Second, stopped(80*ms, 400*ms))}, nil},
		"one has a single pause of a minute": {[]behaviour{fast, fast, between(time.Second, always(time.Minute))}, nil},
	} {
		got, when := firstNamed(c.brokers...)
		if slices.Sort(got); !slices.Equal(got, c.want) || got != nil && (when < 170*time.Second || when > 210*time.Second) {
			t.Errorf("%s: %v are slow after %v, want %v", name, got, when-2*time.Minute, c.want)
		}
	}
}
