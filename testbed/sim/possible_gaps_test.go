package sim

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/partition"
)

// A setting is written between the records and the comparison, so an earlier retention may have deleted them.
func TestGapAfterAChangeOfSettingsIsOnlyPossible(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, false, func(base *cluster) {
		c := advised{cluster: base, kind: "replica-incomplete"}
		active, _ := c.settled()
		for range 3 {
			c.write()
		}
		c.crash(2)
		c.brokers[2].Disk().LoseOldest(partition.ID{Topic: "t"}, 2)
		time.Sleep(time.Second)
		c.put("/config/topics/t", `{"version":1,"config":{"retention.ms":"-1"}}`)
		c.run(2)
		c.says(active, "move the directory of t-0")
		if st, err := active.Status(context.Background()); !slices.Equal(st.WithGaps, []string{"t-0"}) {
			c.t.Errorf("the status, and so the plan of handback, names the gaps %v: %v", st.WithGaps, err)
		}
		c.crash(1)
		if text := active.verdict(); !strings.Contains(text, "t-0 may have lost records") || strings.Contains(text, "Records were lost") {
			c.t.Error(text)
		}
	})
}
