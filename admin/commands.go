package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"baton/analysis/balance"
	"baton/cluster/restart"
	"baton/cluster/unknownlogs"
	"baton/internal/phrase"
)

// Line is one line of the response to a command. All lines but the last have only Progress. The last one has the Result, or Error and
// Kind.
type Line struct {
	Progress string          `json:"progress,omitempty"`
	Done     bool            `json:"done,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"`
	Error    string          `json:"error,omitempty"`
	Kind     Kind            `json:"kind,omitempty"`
}

// body is the request body of all commands. Each command uses some of the fields.
type body struct {
	Request
	To    *int32 `json:"to,omitempty"`    // handover
	Level string `json:"level,omitempty"` // log-level

	Question *Question `json:"question,omitempty"` // measure
	Choice   *Choice   `json:"choice,omitempty"`   // elect
	Drain    *Drain    `json:"drain,omitempty"`    // drain

	Questions []Question `json:"questions,omitempty"` // measure-many, elect-preferred
	Choices   []Choice   `json:"choices,omitempty"`   // elect-many
	Forget    *Forget    `json:"forget,omitempty"`    // forget-broker
	Confirm   *Losses    `json:"confirm,omitempty"`   // confirm-loss

	Logs    *unknownlogs.Request `json:"logs,omitempty"`    // unknown-logs
	Restart *restart.Record      `json:"restart,omitempty"` // restart

	Plan   *balance.Plan `json:"plan,omitempty"` // job
	Change *JobChange    `json:"job,omitempty"`  // job/pause, job/resume, job/cancel
}

// HandbackResult is the JSON form of Handback.
type HandbackResult struct {
	Broker int32 `json:"broker"`
	Epoch  int32 `json:"controllerEpoch"`
	TookMS int64 `json:"tookMs"`
}

// ReloadResult is the result of a reload.
type ReloadResult struct {
	Applied      []string `json:"applied"`
	NeedsRestart []string `json:"needsRestart"`
}

// LevelResult is the result of a change of the log level.
type LevelResult struct {
	Was string `json:"was"`
	Now string `json:"now"`
}

func (s *Server) takeover(ctx context.Context, b body, progress func(string)) (any, error) {
	return nil, s.node.Takeover(ctx, b.Request, progress)
}

func (s *Server) handback(ctx context.Context, b body, progress func(string)) (any, error) {
	h, err := s.node.Handback(ctx, b.Request, progress)
	return HandbackResult{h.Broker, h.Epoch, h.Took.Milliseconds()}, err
}

func (s *Server) handover(ctx context.Context, b body, progress func(string)) (any, error) {
	return nil, s.node.Handover(ctx, *cmp.Or(b.To, new(AnyMember)), b.Request, progress)
}

func (s *Server) reload(ctx context.Context, b body, _ func(string)) (any, error) {
	applied, restart, err := s.node.Reload(ctx, b.Request)
	return ReloadResult{orEmpty(applied), orEmpty(restart)}, err
}

func (s *Server) logLevel(_ context.Context, b body, _ func(string)) (any, error) {
	var level zapcore.Level
	if err := level.UnmarshalText([]byte(strings.ToLower(b.Level))); err != nil || b.Level == "" || level > zapcore.ErrorLevel {
		return nil, Usage("log level %q: expected debug, info, warn or error", b.Level)
	}
	was := s.opts.Level.Level()
	s.opts.Level.SetLevel(level)
	return LevelResult{was.String(), level.String()}, nil
}

func (s *Server) dumpState(ctx context.Context, _ body, _ func(string)) (any, error) {
	return nil, s.LogState(ctx)
}

// LogState writes the status to the log.
func (s *Server) LogState(ctx context.Context) error {
	st, err := s.node.Status(ctx)
	if err != nil {
		return fmt.Errorf("status: %w", err)
	}
	text, err := json.Marshal(st)
	if err != nil {
		return fmt.Errorf("status: %w", err)
	}
	s.log.Info("state", zap.ByteString("status", text))
	return nil
}

// commandFunc does the work of a command, and may report its progress.
type commandFunc func(*Server, context.Context, body, func(string)) (any, error)

// command returns the handler of a command for the cluster. If do returns an error that NotBegun has marked, the active Baton gets the
// command, so it works on every Baton.
func command(name string, do commandFunc) passable {
	return func(s *Server, w http.ResponseWriter, r *http.Request) {
		s.serveCommand(w, r, name, func(b body, progress func(string)) (any, error) { return s.runAnywhere(r, name, do, b, progress) })
	}
}

// ownCommand returns the handler of a command for the Baton that gets it.
func ownCommand(name string, do commandFunc) handler {
	return func(s *Server, w http.ResponseWriter, r *http.Request) {
		s.serveCommand(w, r, name, func(b body, progress func(string)) (any, error) { return s.runHere(r.Context(), name, do, b, progress) })
	}
}

// urgentCommand returns the handler of a command that the Baton that gets it runs at once, also in the middle of another one.
func urgentCommand(name string, do commandFunc) handler {
	return func(s *Server, w http.ResponseWriter, r *http.Request) {
		s.serveCommand(w, r, name, func(b body, progress func(string)) (any, error) { return s.run(r.Context(), do, b, progress) })
	}
}

// serveCommand reads a command, and streams its progress and result.
func (s *Server) serveCommand(w http.ResponseWriter, r *http.Request, name string, run func(body, func(string)) (any, error)) {
	b, err := readBody(r.Body)
	if err != nil {
		refuseBody(w, r, err)
		return
	}
	log := s.log.With(zap.String("command", name), zap.String("who", sender(r.Context(), b.Who)), zap.String("why", b.Why))
	log.Info("command")
	out := newStream(w)
	result, err := run(b, func(text string) { out.write(Line{Progress: text}) })
	last := Line{Done: true}
	if err == nil && result != nil {
		last.Result, err = json.Marshal(result)
	}
	if err != nil {
		last.Error, last.Kind = phrase.Abridge(err.Error()), KindOf(err)
		log.Warn("command failed", zap.String("error", last.Error))
	}
	switch {
	case IsNotBegun(err) && isForwarded(r) && out.abandon():
		writeError(w, http.StatusServiceUnavailable, err)
	case last.Kind == KindBusy && out.abandon():
		writeError(w, http.StatusConflict, err)
	default:
		out.write(last)
	}
}

// runHere runs one command at a time.
func (s *Server) runHere(ctx context.Context, name string, do commandFunc, b body, progress func(string)) (any, error) {
	if other := s.startCommand(name); other != "" {
		err := kindf(KindBusy, "the command %s is running; try again when it has finished", other)
		if other == "handover" {
			err = NotBegun(err)
		}
		return nil, err
	}
	// Before the last line is sent, because the client may then send the next command.
	defer s.endCommand()
	return s.run(ctx, do, b, progress)
}

func (s *Server) run(ctx context.Context, do commandFunc, b body, progress func(string)) (any, error) {
	defer s.reports.Outdate()
	b.Who = sender(ctx, b.Who)
	return do(s, ctx, b, progress)
}

// startCommand starts a command. If another one is running, it returns its name.
func (s *Server) startCommand(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running != "" {
		return s.running
	}
	s.running = name
	return ""
}

func (s *Server) endCommand() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = ""
}
