package usage

import (
	"fmt"
	"testing"
	"time"

	"baton/partition"
)

func TestEmptied(t *testing.T) {
	dir := func(path, topic string, sizes ...int64) Dir {
		d := Dir{Path: path}
		for i, size := range sizes {
			d.Logs = append(d.Logs, Log{ID: partition.ID{Topic: topic, Number: int32(i)}, Size: size})
		}
		return d
	}
	a, b := dir("/a", "x", 1000, 2000, 0), dir("/b", "y", 500)
	h := (*History)(nil).Next(time.Unix(1, 0), []Answer{{Broker: 1, At: time.Unix(1, 0), Dirs: []Dir{a, b}}}).Next(time.Unix(9, 0), nil)
	for name, x := range map[string]struct {
		dirs []Dir
		want string
	}{
		"unchanged":          {[]Dir{a, b}, "[]"},
		"a power failure":    {[]Dir{dir("/a", "x", 900, 0), dir("/b", "y", 100)}, "[]"},
		"other paths":        {[]Dir{{Path: "/c", Logs: append(a.Logs, b.Logs...)}}, "[]"},
		"a failed directory": {[]Dir{a, {Path: "/b", Err: "KAFKA_STORAGE_ERROR"}}, "[]"},
		"no permission":      {nil, "[]"},
		"one empty disk":     {[]Dir{a, {Path: "/b"}}, "[{/b 1 500}]"},
		"copies have begun":  {[]Dir{dir("/a", "x", 50, 0, 0), {Path: "/b"}}, "[{/a 2 3000} {/b 1 500}]"},
	} {
		if got := fmt.Sprint(h.Emptied(Answer{Broker: 1, Dirs: x.dirs})); got != x.want {
			t.Errorf("%s: %s, want %s", name, got, x.want)
		}
	}
}
