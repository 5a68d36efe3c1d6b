package zkstore

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/znode"
)

func nextJob(t *testing.T, f *following) api.JobChanged {
	t.Helper()
	return until(t, f, "the job", func(api.JobChanged) bool { return true })
}

func jobWithSteps(t *testing.T, f *following, id string) api.JobChanged {
	t.Helper()
	return until(t, f, "the steps", func(e api.JobChanged) bool { return e.Job != nil && e.Job.ID == id && e.Job.Steps != nil })
}

func commitOne(t *testing.T, f *following, w api.WriteBody) api.Result {
	t.Helper()
	got, err := commitAll(t, f.Store, w)
	if err != nil {
		t.Fatal(err)
	}
	return got[0]
}

func TestTermFollowsAndEndsAJob(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		f := follow(t, a, claim(t, a, 2000001))
		if e := nextJob(t, f); e != (api.JobChanged{}) {
			t.Errorf("without a job: %+v", e)
		}
		startJob(t, b, jobOf("a", 3))
		first := jobWithSteps(t, f, "a")
		if _, err := b.Jobs.ChangeJob(t.Context(), pauseJob); err != nil {
			t.Fatal(err)
		}
		paused := nextJob(t, f)
		if paused.Job.State != job.Paused || &paused.Job.Steps[0] != &first.Job.Steps[0] {
			t.Errorf("after a pause: %+v", paused.Job)
		}

		// Its own notifications show that it sees those of brokers and tools.
		if r := commitOne(t, f, api.SetThrottle{Throttle: job.Throttle{Broker: 3, Rate: 5}}); !r.Written {
			t.Errorf("%+v", r)
		}
		until(t, f, "the notification", func(e api.ConfigsChanged) bool { return slices.Equal(e.Entities, []string{"brokers/3"}) })

		ended := first.Job.Head
		ended.State, ended.Result = job.Ended, &job.Result{Done: 3}
		if r := commitOne(t, f, api.SaveJob{Head: ended, Version: first.Version}); r.Outcome != api.Conflict {
			t.Errorf("a write over the operator's: %+v", r)
		}
		if r := commitOne(t, f, api.SaveJob{Head: ended, Version: paused.Version}); r.Outcome != api.Applied {
			t.Errorf("%+v", r)
		}
		if e := nextJob(t, f); e.Job.State != job.Ended || e.Job.Result.Ended == 0 || ended.Result.Ended != 0 {
			t.Errorf("%+v", e.Job)
		}
		startJob(t, b, jobOf("b", 2))
		if e := jobWithSteps(t, f, "b"); len(e.Job.Steps) != 2 {
			t.Errorf("the next job: %+v", e.Job)
		}
	})
}

func TestStepsOfALargeJobAreReadAfterTheFirstElections(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		startJob(t, b, jobOf("a", manySteps+1))
		begun := time.Now()
		f := follow(t, a, claim(t, a, 2000001))
		if e := nextJob(t, f); e.Job == nil || e.Job.Steps != nil {
			t.Errorf("the head is not delivered first")
		}
		if e := jobWithSteps(t, f, "a"); len(e.Job.Steps) != manySteps+1 || time.Since(begun) < stepsAfter {
			t.Errorf("%d steps after %v", len(e.Job.Steps), time.Since(begun))
		}
	})
}

func TestUnreadableJobStopsNoClaimAndIsNotOverwritten(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		j := jobOf("a", 2)
		startJob(t, b, j)
		const part, later = znode.PathJobs + "/a/0000", `{"version":2}`
		steps, _ := b.get(t.Context(), part)
		write(t, b, part, later)
		f := follow(t, a, claim(t, a, 2000001))
		e := until(t, f, "the report", func(e api.JobChanged) bool { return e.BadSteps })
		if e.Bad.Path != part || e.Job.Steps != nil {
			t.Errorf("%+v", e)
		}
		write(t, b, part, string(steps.data))
		if e = jobWithSteps(t, f, "a"); e.Bad != (api.Bad{}) {
			t.Errorf("after the repair: %+v", e)
		}

		write(t, b, znode.PathJob, later)
		if e = nextJob(t, f); e.Job != nil || e.Bad.Path != znode.PathJob || !strings.Contains(e.Bad.Reason, "version") {
			t.Errorf("%+v", e)
		}
		r := commitOne(t, f, api.SaveJob{Head: j.Head, Version: e.Version})
		if n, _ := b.get(t.Context(), znode.PathJob); r.Outcome != api.Failed || string(n.data) != later {
			t.Errorf("%+v, found %s", r, n.data)
		}
	})
}
