package logstart

import (
	"testing"
	"time"
)

func TestWhatRetentionExplains(t *testing.T) {
	for _, c := range []struct {
		policy, ms, bytes, tiered string
		anyStart, size            bool
		since                     int64
	}{
		{"delete", "-1", "-1", "", false, false, 0},
		{"delete", "-1", "-1", "true", true, false, 0},
		{"delete", "500000", "1000", "false", false, true, 560_000},
		{"delete", "9223372036854775807", "2000", "", false, false, 0},
		{"compact", "500000", "1000", "", false, false, 0},
		{"compact,delete", "500000", "-1", "", true, false, 560_000},
	} {
		r := retentionOf(map[string]string{policyKey: c.policy, ageKey: c.ms, bytesKey: c.bytes, tieredKey: c.tiered})
		anyStart, size, since := r.explainsAnyStart(), r.explainsSize(1000), r.keepsSince(time.UnixMilli(1_000_000))
		if anyStart != c.anyStart || size != c.size || since != c.since {
			t.Errorf("%+v: got %v, %v, %d", c, anyStart, size, since)
		}
	}
}
