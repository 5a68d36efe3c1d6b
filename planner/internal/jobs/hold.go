package jobs

import (
	"baton/internal/model/job"
	"baton/planner/internal/api"
)

// Hold answers HoldJob.
func (js *Jobs) Hold(token uint64) {
	js.env.Reply(token, api.HoldJobReply{Inherited: &job.Inherited{}})
}

func (js *Jobs) HeldUpSteps() map[int]job.HeldUp { return nil }
