package znode

import (
	"reflect"
	"testing"

	"baton/cluster/job"
)

// Older releases read the head with DecodeRecord.
func TestOlderReleasesLeaveDiskMovesAlone(t *testing.T) {
	for state, readable := range map[job.State]bool{job.Running: false, job.Paused: false, job.Cancelling: false, job.Ended: true} {
		h := job.Head{ID: "a", Rate: 1, Steps: 1, DiskMoves: 1, State: state}
		if _, err := DecodeRecord[job.Head](EncodeJobHead(h)); (err == nil) != readable {
			t.Errorf("%s: an older release gets the error %v", state, err)
		}
		if got, err := DecodeJobHead(EncodeJobHead(h)); err != nil || !reflect.DeepEqual(*got, h) {
			t.Errorf("%s: got %+v, %v", state, got, err)
		}
	}
}
