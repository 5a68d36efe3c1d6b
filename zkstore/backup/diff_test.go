package backup

import (
	"testing"
)

func TestWhichEarlierSettingKeepsLess(t *testing.T) {
	for _, c := range []struct {
		earlier, now string
		less         bool
	}{
		{`"retention.ms":"1000"`, `"retention.ms":"-1"`, true},
		{`"retention.bytes":"1000"`, `"retention.bytes":"1001"`, true},
		{`"log.retention.ms":"1000"`, ``, true},
		{``, `"retention.ms":"1000"`, true},
		{`"cleanup.policy":"delete"`, `"cleanup.policy":"compact"`, true},
		{`"retention.ms":"-1"`, ``, false},
		{`"retention.ms":"1001"`, `"retention.ms":"1000"`, false},
		{`"cleanup.policy":"delete","segment.ms":"1"`, `"cleanup.policy":"delete"`, false},
	} {
		znode := func(settings string) []byte { return []byte(`{"version":1,"config":{` + settings + `}}`) }
		if got := keepsLess(znode(c.earlier), znode(c.now)); got != c.less {
			t.Errorf("%+v: %t", c, got)
		}
	}
}
