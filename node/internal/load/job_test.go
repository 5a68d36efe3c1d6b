package load

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"baton/analysis/usage"
	"baton/partition"
)

func TestDescribeForAJob(t *testing.T) {
	run(t, []string{"old", "new", "old-denying"}, func(s *site) {
		time.Sleep(time.Minute)
		for i, want := range []bool{false, true} {
			l, err := s.monitor.Describe(s.t.Context(), s.Registered()[i])
			if err != nil || l.ReportsFree != want || len(l.Disks) != 1 || l.Disks[0].Total == 0 || len(l.Logs) == 0 {
				t.Fatalf("broker %d: %+v, %v", i+1, l, err)
			}
			for id, log := range l.Logs {
				if log.Traffic == 0 || log.Largest == 0 || !l.HasDir(log.Dir) {
					t.Errorf("%v: %+v", id, log)
				}
			}
		}
		if l, err := s.monitor.Describe(s.t.Context(), s.Registered()[2]); err == nil || err.Error() != usage.Denied {
			t.Errorf("an answer without directories: %+v, %v", l, err)
		}
	})
}

func TestChooseDir(t *testing.T) {
	run(t, []string{"new", "new-denying", "old"}, func(s *site) {
		for _, c := range []struct {
			broker int
			mayAct bool
			want   string
		}{
			{0, true, "<nil>"},
			{0, false, "this Baton may no longer be the active controller"},
			{1, true, "it does not allow Baton Alter on the cluster"},
			{2, true, "it does not support AlterReplicaLogDirs"},
		} {
			err := s.monitor.ChooseDir(s.t.Context(), s.Registered()[c.broker], partition.ID{Topic: "t"}, "/a", func() bool { return c.mayAct })
			if fmt.Sprint(err) != c.want {
				t.Errorf("%+v: %v", c, err)
			}
		}
	})
}

func TestRefreshBringsARound(t *testing.T) {
	run(t, []string{"new"}, func(s *site) {
		time.Sleep(30 * time.Second)
		before := len(locked(s, &s.asked))
		for range 10 {
			s.monitor.Refresh()
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(10 * time.Second)
		if synctest.Wait(); len(locked(s, &s.asked)) != before+2 {
			t.Errorf("the rounds were at %v", locked(s, &s.asked))
		}
	})
}
