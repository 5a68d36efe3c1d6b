package znode

import (
	"reflect"
	"testing"

	"baton/isr"
	"baton/partition"
	"baton/partition/election"
)

// Kafka's controller reads only "isr", which has neither the damaged replicas nor, after a loss on all of them, any other.
func TestStatesWithLostRecords(t *testing.T) {
	offline := isr.LeaderAndISR{Leader: isr.NoLeader, LeaderEpoch: 6, ISR: isr.Set{2, 3}}
	recovering := offline
	recovering.Recovery = isr.Recovering
	const head = `{"controller_epoch":0,"leader":-1,"version":1,"leader_epoch":6,`
	for want, state := range map[string]partition.State{
		head + `"isr":[],"baton":{"isr":[2,3]}}`:                           {LeaderAndISR: offline, LostRecords: true},
		head + `"isr":[],"leader_recovery_state":1,"baton":{"isr":[2,3]}}`: {LeaderAndISR: recovering, LostRecords: true},
		head + `"isr":[2,3],"baton":{"damaged":[1]}}`:                      {LeaderAndISR: offline, Damaged: &isr.Set{1}},
		head + `"isr":[2,3],"baton":{"high_watermark":9,"high_watermark_epoch":4,"newest_epoch":3,"newest_offset":5}}`: {LeaderAndISR: offline,
			Committed: &election.HighWatermark{End: 9, Epoch: 4, Newest: election.EpochEntry{Epoch: 3, Offset: 5}}},
		head + `"isr":[2,3],"baton":{"high_watermark":0,"high_watermark_epoch":4}}`: {LeaderAndISR: offline,
			Committed: &election.HighWatermark{Epoch: 4}},
	} {
		if got := string(EncodeState(state)); got != want {
			t.Errorf("wrote %s, want %s", got, want)
		}
		if got, err := DecodeState([]byte(want), 0); err != nil || !reflect.DeepEqual(got, state) {
			t.Errorf("%s: read %+v, %v", want, got, err)
		}
	}
}
