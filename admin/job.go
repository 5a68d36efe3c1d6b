package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
)

// Paths of the job, and of the reassignments of other tools.
const (
	PathJob           = "/api/v1/job" // GET has the progress, and POST starts a job
	PathJobSteps      = "/api/v1/job/steps"
	PathReassignments = "/api/v1/reassignments"
)

// JobAction is what an operator does with a job. It is also the end of the command's path, below PathJob.
type JobAction string

// The actions.
const (
	PauseJob  JobAction = "pause"
	ResumeJob JobAction = "resume"
	CancelJob JobAction = "cancel"
)

// JobHasEnded is the result of cancelling a job after its end.
const JobHasEnded = "The job has ended, and every broker may get new partitions."

// JobNotEnded returns the error for a cancelled job that could not be ended without a Baton.
func JobNotEnded(cause error) error {
	return Partly("the job starts no more steps, but has not ended: %w; run the command again", cause)
}

// JobChange has the arguments of a JobAction.
type JobChange struct {
	ID   string `json:"id,omitempty"`   // the job that the operator means; absent: the current one
	Rate int64  `json:"rate,omitempty"` // for resume, in bytes a second; absent: it stays
	// For pause: running copies keep their rate.
	FinishCopies bool `json:"finishCopies,omitempty"`
}

// JobChanged is the result of a JobAction.
type JobChanged struct {
	Job  job.Head `json:"job"`
	Done string   `json:"done"` // what has happened and what follows, in whole sentences
}

// JobKeeper is the part of a Node that starts, shows and changes jobs. Only StartJob needs the active Baton.
type JobKeeper interface {
	// Job returns nil if there has been no job. Only the active Baton knows why a job waits.
	Job(ctx context.Context) (*job.Progress, error)
	JobSteps(ctx context.Context) ([]job.StepStatus, error)
	Reassignments(ctx context.Context) ([]snapshot.Reassignment, error)
	// StartJob returns when the job is stored in ZooKeeper.
	StartJob(ctx context.Context, plan balance.Plan, req Request) (job.Head, error)
	// ChangeJob returns when the change is stored in ZooKeeper.
	ChangeJob(ctx context.Context, action JobAction, c JobChange, req Request) (JobChanged, error)
}

// Apply changes the head of a job. The error is of KindRefused.
func (a JobAction) Apply(h *job.Head, c JobChange, by job.Change) (err error) {
	switch {
	case c.ID != "" && c.ID != h.ID:
		err = fmt.Errorf("the job is %s, and not %s", h.ID, c.ID)
	case a == PauseJob && c.FinishCopies:
		err = h.PauseAfterCopies(by)
	case a == PauseJob:
		err = h.Pause(by)
	case a == ResumeJob:
		err = h.Resume(by, c.Rate)
	default:
		h.Cancel(by)
	}
	if err != nil {
		return Refused("nothing was changed: %w", err)
	}
	return nil
}

// CancelledWithoutBaton describes a job that was ended while no Baton was active. throttles is the number of brokers and topics whose
// throttles were removed, and running that of the steps that could not be taken back.
func CancelledWithoutBaton(h job.Head, throttles, running int) JobChanged {
	done := "The job is cancelled. It had no throttles."
	if throttles > 0 {
		done = fmt.Sprintf("The job is cancelled, and its throttles are removed from %s.", phrase.Many(throttles, "configuration"))
	}
	if running > 0 {
		done += fmt.Sprintf(" No Baton is active to take steps back, so Kafka's controller finishes %s without a throttle.",
			phrase.Many(running, "running step"))
	}
	return JobChanged{h, done}
}

// job returns the progress as the active Baton sees it. If that cannot be asked, as during a failover, it is read from ZooKeeper.
func (s *Server) job(ctx context.Context, r *http.Request) (*job.Progress, error) {
	p, other, unasked := fetchOther[*job.Progress](ctx, s, r, PathJob, activeStatusWait)
	if other && (unasked == nil || isForwarded(r)) {
		return p, unasked
	}
	p, err := s.node.Job(ctx)
	if other && p != nil && p.State != job.Ended && len(p.Waits) == 0 {
		p.Waits = []job.Wait{{Kind: job.WaitNoBaton, Text: "it is unknown whether the job advances: " + unasked.Error()}}
	}
	return p, err
}

func (s *Server) jobSteps(ctx context.Context, _ *http.Request) ([]job.StepStatus, error) {
	steps, err := s.node.JobSteps(ctx)
	return orEmpty(steps), err
}

func (s *Server) reassignments(ctx context.Context, _ *http.Request) ([]snapshot.Reassignment, error) {
	list, err := s.node.Reassignments(ctx)
	return orEmpty(list), err
}

func (s *Server) startJob(ctx context.Context, b body, _ func(string)) (any, error) {
	if b.Plan == nil {
		return nil, Usage("plan: expected the steps of a job")
	}
	return s.node.StartJob(ctx, *b.Plan, b.Request)
}

// changeJob returns the handler of an action.
func changeJob(action JobAction) handler {
	return urgentCommand("job "+string(action), func(s *Server, ctx context.Context, b body, _ func(string)) (any, error) {
		c := *cmp.Or(b.Change, &JobChange{})
		if c.Rate < 0 || c.Rate > 0 && action != ResumeJob {
			return nil, Usage("job.rate %d: expected a positive rate, and only for resume", c.Rate)
		}
		if c.FinishCopies && action != PauseJob {
			return nil, Usage("job.finishCopies: expected it only for pause")
		}
		return s.node.ChangeJob(ctx, action, c, b.Request)
	})
}

// Job returns how far the last job is, or nil if there has been none.
func (c *Client) Job(ctx context.Context) (*job.Progress, error) {
	return fetch[*job.Progress](ctx, c, PathJob)
}

// JobSteps returns the steps of the last job.
func (c *Client) JobSteps(ctx context.Context) ([]job.StepStatus, error) {
	return fetch[[]job.StepStatus](ctx, c, PathJobSteps)
}

// Reassignments returns the reassignments that other tools have started.
func (c *Client) Reassignments(ctx context.Context) ([]snapshot.Reassignment, error) {
	return fetch[[]snapshot.Reassignment](ctx, c, PathReassignments)
}

// StartJob runs the command.
func (c *Client) StartJob(ctx context.Context, plan balance.Plan, req Request, progress func(string)) (job.Head, error) {
	return resultOf[job.Head](ctx, c, PathJob, body{Request: req, Plan: &plan}, progress)
}

// ChangeJob runs the command.
func (c *Client) ChangeJob(ctx context.Context, action JobAction, change JobChange, req Request) (JobChanged, error) {
	return resultOf[JobChanged](ctx, c, PathJob+"/"+string(action), body{Request: req, Change: &change}, nil)
}
