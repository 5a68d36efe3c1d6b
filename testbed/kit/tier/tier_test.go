package tier

import (
	"flag"
	"fmt"
	"testing"
)

// recorder notes how a test would have ended.
type recorder struct {
	testing.TB
	end string
}

func (r *recorder) Helper()                          {}
func (r *recorder) Skipf(format string, args ...any) { r.end = "skip: " + fmt.Sprintf(format, args...) }
func (r *recorder) Fatalf(format string, args ...any) {
	r.end = "fail: " + fmt.Sprintf(format, args...)
}

func TestEachTierContainsTheOneBefore(t *testing.T) {
	short := flag.Lookup("test.short").Value
	defer short.Set(short.String())
	for _, c := range []struct {
		short bool
		tier  string
		want  Tier
	}{
		{false, "", CI}, {true, "", First}, {true, "release", First}, {false, "first", First}, {false, "release", Release},
	} {
		short.Set(fmt.Sprint(c.short))
		t.Setenv("BATON_TIER", c.tier)
		if got := Pick(First, CI, Release); got != c.want {
			t.Errorf("%+v: the tier is %v", c, got)
		}
		for needed := range Release + 1 {
			var r recorder
			if Need(&r, needed); (r.end == "") != (needed <= c.want) {
				t.Errorf("%+v: a test of the tier %v ends with %q", c, needed, r.end)
			}
		}
	}
}

func TestAMissingToolFailsInCI(t *testing.T) {
	for ci, want := range map[string]string{"true": "fail: no java", "": "skip: no java"} {
		t.Setenv("CI", ci)
		var r recorder
		if Missing(&r, "no %s", "java"); r.end != want {
			t.Errorf("CI=%s: got %q, want %q", ci, r.end, want)
		}
	}
}

func TestOnlyASelectedKafkaIsTooOld(t *testing.T) {
	for version, want := range map[string]string{"": "fail: no topic ids", "2.4.1": "skip: no topic ids"} {
		t.Setenv("BATON_KAFKA", version)
		var r recorder
		if KafkaTooOld(&r, "no %s", "topic ids"); r.end != want {
			t.Errorf("BATON_KAFKA=%s: got %q, want %q", version, r.end, want)
		}
	}
}

func TestALimitedRunHasNewSeedsAndNoLongForms(t *testing.T) {
	short := flag.Lookup("test.short").Value
	defer short.Set(short.String())
	short.Set("false")
	t.Setenv("BATON_TIER", "release")
	t.Setenv("BATON_SEED", "7")
	for value, limited := range map[string]bool{"": false, "1": true} {
		t.Setenv("BATON_LIMITED", value)
		if Limited() != limited || Soaking() == limited || FirstSeed() != 7 {
			t.Errorf("BATON_LIMITED=%s: limited %v, soaking %v, first seed %d", value, Limited(), Soaking(), FirstSeed())
		}
	}
}
