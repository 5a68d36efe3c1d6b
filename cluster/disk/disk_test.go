package disk

import (
	"fmt"
	"slices"
	"testing"
)

const gb = 1_000_000_000

func TestGroup(t *testing.T) {
	dir := func(used, logs int64) Dir { return Dir{Total: 100 * gb, Usable: (100 - used) * gb, Logs: logs * gb} }
	empty := slices.Repeat([]Dir{dir(5, 0)}, 4)
	for name, c := range map[string]struct {
		dirs     []Dir
		capacity int64
		want     string // the directories and the size of each disk; ? marks an assumption
	}{
		"none":                     {nil, 100, ""},
		"new disks":                {empty, 0, "[0]100?[1]100?[2]100?[3]100?"},
		"declared as four":         {empty, 420, "[0]100[1]100[2]100[3]100"},
		"declared as two":          {empty, 200, "[0 1]100[2 3]100"},
		"declared as one":          {empty, 100, "[0 1 2 3]100"},
		"declared, with others":    {[]Dir{dir(30, 0), dir(50, 0), dir(30, 0), {Failed: true}}, 400, "[0]100[1]100[2]100[3]0"},
		"shared with other files":  {[]Dir{dir(30, 0), dir(30, 0)}, 0, "[0 1]100"},
		"shared, after first copy": {[]Dir{dir(6, 1), dir(6, 0)}, 0, "[0 1]100"},
		"shared, evenly filled":    {[]Dir{dir(45, 20), dir(45, 20)}, 0, "[0 1]100"},
		"shared, compressed":       {[]Dir{dir(20, 30), dir(20, 30)}, 0, "[0 1]100"},
		"evenly filled disks":      {[]Dir{dir(45, 40), dir(45, 40)}, 0, "[0]100[1]100"},
		"without figures":          {[]Dir{{}, {Failed: true}, {}}, 300, "[0 2]200[1]0"},
	} {
		got := ""
		for _, d := range Group(c.dirs, c.capacity*gb) {
			got += fmt.Sprintf("%v%d%s", d.Dirs, d.Total/gb, map[bool]string{true: "?"}[d.Assumed])
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestSpace(t *testing.T) {
	for _, total := range []int64{100, 1e18} {
		s := Space{Total: total, Used: total / 100 * 90}
		if s.Percent() != 90 || s.Room() != -total/20 || !s.IsNearlyFull() || s.With(-1).IsNearlyFull() || s.With(s.Room()).OverLimit() {
			t.Errorf("%+v is %d %% full, and has room for %d", s, s.Percent(), s.Room())
		}
	}
	small, large, failed := Space{Total: 100}, Space{Total: 1000, Used: 500}, Space{Failed: true}
	if small.Rank(10) >= large.Rank(10) || small.Rank(60) <= large.Rank(60) || failed.Rank(0) <= large.Rank(0) || failed.Room() >= 0 {
		t.Error("a replica does not go to the working disk that is least full with it")
	}
}

func TestDiskIsAsFullAsItsFullestDirectory(t *testing.T) {
	disks := Group([]Dir{{Total: 100 * gb, Usable: 70 * gb}, {Total: 100 * gb, Usable: 70*gb - 1000}}, 0)
	if len(disks) != 1 || disks[0].Used != 30*gb+1000 {
		t.Errorf("%+v", disks)
	}
}
