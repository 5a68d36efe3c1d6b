package election

import (
	"slices"
	"testing"
)

// Broker 2 has led in epoch 5, and has appended one record that no follower has fetched. Broker 1 has led before and after it.
func TestAbandonedTail(t *testing.T) {
	for name, c := range map[string]struct {
		committed *HighWatermark
		epoch     int32 // of the state
		end       int64 // of broker 2
		want      int32
	}{
		"broker 1 has committed its own record at that offset": {&HighWatermark{End: 19, Epoch: 6}, 7, 19, 1},
		"the last sample is older than that":                   {&HighWatermark{End: 18, Epoch: 5}, 7, 19, 1},
		"the high watermark is that of broker 1":               {&HighWatermark{End: 19, Epoch: 4}, 7, 18, 1},
		"broker 1 has lost its last record":                    {&HighWatermark{End: 20, Epoch: 4}, 7, 18, 1},
		"broker 1 has lost its only record of epoch 6":         {&HighWatermark{End: 20, Epoch: 6}, 7, 18, 1},
		"there is no sample":                                   {nil, 7, 19, 1},
		"that of broker 2, and the ISR is from a backup":       {&HighWatermark{End: 19, Epoch: 5}, 5, 19, 2},
		"broker 1 may have lost the records of epoch 5":        {&HighWatermark{End: 19, Epoch: 6}, 7, 25, 2},
		"the ISR is from a backup of ZooKeeper":                {nil, 5, 19, 2},
	} {
		p := restarted(outOfISR(2).has(&Log{End: c.end, Last: KnownEpoch(5)}), inISR(1).has(&Log{End: 19, Last: KnownEpoch(4)})).
			committed(c.committed).minISR(1)
		p.Restored = slices.ContainsFunc(p.logsIn(nil).All, func(l ReplicaLog) bool { return l.ShowsRestore(c.epoch) })
		if d := Decide(&p); d.Elected != c.want {
			t.Errorf("%s: %+v, want leader %d", name, d, c.want)
		}
	}
}
