package admin

import "context"

// Paths of the commands for many partitions.
const (
	PathMeasureMany    = "/api/v1/measure-many"
	PathElectMany      = "/api/v1/elect-many"
	PathElectPreferred = "/api/v1/elect-preferred"
)

// MaxElections is how many partitions one of these commands may name.
const MaxElections = 1000

// BulkElector is the part of a Node that elects leaders for many partitions at once. Results are in the order of the arguments.
type BulkElector interface {
	// MeasureMany is Measure without the logs' leader epochs. Why a partition cannot get a leader is among its doubts.
	MeasureMany(ctx context.Context, questions []Question) ([]Measurement, error)
	ElectMany(ctx context.Context, choices []Choice, req Request) ([]Outcome, error)
	// ElectPreferred works with any active controller. It ignores Question.Candidate.
	ElectPreferred(ctx context.Context, partitions []Question, req Request) ([]Outcome, error)
}

// Outcome is the result of one of many elections.
type Outcome struct {
	Error   string `json:"error,omitempty"` // the name of Kafka's error code; absent: the partition has a new leader
	Message string `json:"message,omitempty"`
}

// bulk returns the handler of a command for a list of partitions.
func bulk(name string, do func(context.Context, BulkElector, body) (any, error)) passable {
	return command(name, func(s *Server, ctx context.Context, b body, _ func(string)) (any, error) {
		if count := len(b.Questions) + len(b.Choices); count == 0 || count > MaxElections {
			return nil, Usage("the body names %d partitions: expected 1 to %d", count, MaxElections)
		}
		return do(ctx, s.node, b)
	})
}

func measureMany(ctx context.Context, n BulkElector, b body) (any, error) {
	return n.MeasureMany(ctx, b.Questions)
}

func electMany(ctx context.Context, n BulkElector, b body) (any, error) {
	return n.ElectMany(ctx, b.Choices, b.Request)
}

func electPreferred(ctx context.Context, n BulkElector, b body) (any, error) {
	return n.ElectPreferred(ctx, b.Questions, b.Request)
}

// MeasureMany runs the command.
func (c *Client) MeasureMany(ctx context.Context, questions []Question, req Request) ([]Measurement, error) {
	return resultOf[[]Measurement](ctx, c, PathMeasureMany, body{Request: req, Questions: questions}, nil)
}

// ElectMany runs the command.
func (c *Client) ElectMany(ctx context.Context, choices []Choice, req Request) ([]Outcome, error) {
	return resultOf[[]Outcome](ctx, c, PathElectMany, body{Request: req, Choices: choices}, nil)
}

// ElectPreferred runs the command.
func (c *Client) ElectPreferred(ctx context.Context, partitions []Question, req Request) ([]Outcome, error) {
	return resultOf[[]Outcome](ctx, c, PathElectPreferred, body{Request: req, Questions: partitions}, nil)
}
