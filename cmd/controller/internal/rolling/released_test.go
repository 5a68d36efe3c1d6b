package rolling

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/restart"
)

// Release 0.6.0 has written this znode, after the command for the second of three brokers had failed.
func TestARunOfTheLastReleaseIsResumed(t *testing.T) {
	const znode = `{"version":1,"data":{"owner":"OQGYUGHYPJQOFHVJJBPLCLSTI2","sequence":8,"replaces":0,"stopped":true,"who":"ann@ops1",` +
		`"since":"2027-01-04T01:38:36.144131129Z","brokers":[{"id":1,"step":1,"phase":"done","epoch":25},` +
		`{"id":2,"step":2,"phase":"failed","epoch":42},{"id":3,"step":3,"phase":"waiting"}]}}`
	var stored struct{ Data restart.Record }
	if err := json.Unmarshal([]byte(znode), &stored); err != nil || stored.Data.Check() != nil {
		t.Fatal(err, stored.Data.Check())
	}
	inCluster(t, func(c *fakeCluster) {
		c.record, c.stops[1] = stored.Data, []time.Time{time.Now().Add(-time.Hour)}
		c.change = func(d *snapshot.Document) {
			for i := range d.Brokers {
				d.Brokers[i].Epoch += 8 + 16*int64(d.Brokers[i].ID) // 25, 42 and 59 before a restart
			}
		}
		if err := c.run("blocks"); err != nil || !slices.Equal(c.commands, []int32{2, 3}) || len(c.record.In(restart.Done)) != 3 {
			t.Errorf("%v after the commands for %v: %+v", err, c.commands, c.record)
		}
	})
}
