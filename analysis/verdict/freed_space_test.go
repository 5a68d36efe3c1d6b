package verdict

import (
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/cluster/job"
)

func TestFullDiskRightAfterAJobNeedsNoLowerRetention(t *testing.T) {
	for age, want := range map[time.Duration]string{time.Minute: "Wait until", 3 * time.Minute: "Make room"} {
		ended := &job.Progress{Head: job.Head{State: job.Ended, Result: &job.Result{Done: 1}}}
		f := Facts{Cluster: &snapshot.Document{Taken: time.UnixMilli(0).Add(age), Job: ended}}
		c := f.fullCause([]brokerDisk{{usage.Disk{Paths: []string{"/a"}, TotalBytes: 100, NearlyFull: true}, 1}}, nil)
		if !strings.HasPrefix(c.Steps[0].Do, want) {
			t.Errorf("%v after the job: %+v", age, c.Steps)
		}
	}
}
