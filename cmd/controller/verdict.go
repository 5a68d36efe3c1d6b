package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"baton/analysis/explain"
	"baton/analysis/verdict"
	"baton/internal/phrase"
)

var severityColors = map[verdict.Severity]string{verdict.Critical: red, verdict.Warning: yellow, verdict.OK: green}

// severityCode returns the exit code of `status --exit-code`. The codes follow those of all commands, so that a script can tell a verdict
// from a Baton that is unreachable. Without a verdict, nothing says that all is well.
func severityCode(r *verdict.Report) error {
	switch {
	case r == nil:
		return errors.New("there is no verdict, so its severity is unknown")
	case r.Severity == verdict.OK:
		return nil
	case r.Severity == verdict.Warning:
		return exitError(6)
	}
	return exitError(7)
}

// verdict prints the verdict and its first step, as the web page begins.
func (t *terminal) verdict(w io.Writer, r *verdict.Report) {
	_, _ = fmt.Fprintf(w, "%s %s\n", t.paint(severityColors[r.Severity], printable(r.Headline)+"."), printable(r.Summary))
	if r.Step != nil {
		_, _ = fmt.Fprintf(w, "First step: %s\n", firstStep(r))
	}
}

func firstStep(r *verdict.Report) string {
	return printable(r.Advice + prefixed(" -> ", phrase.ShownCommand(r.Step.Command)))
}

// causes prints what the verdict leaves out.
func causes(w io.Writer, r *verdict.Report) {
	for i, c := range r.Causes {
		if i > 0 {
			_, _ = fmt.Fprintf(w, "Also: %s\n", printable(c.Title+". "+briefStep(c.Steps[0])))
		}
		for _, text := range c.Details {
			_, _ = fmt.Fprintf(w, "  %s\n", printable(text))
		}
		for _, s := range c.Steps[1:] {
			_, _ = fmt.Fprintf(w, "  %s\n", printable(briefStep(s)))
		}
	}
	if r.OmittedCauses > 0 {
		_, _ = fmt.Fprintf(w, "Also: %s.\n", phrase.Count(r.OmittedCauses, "more problem"))
	}
	for _, text := range r.Notes {
		_, _ = fmt.Fprintf(w, "Note: %s\n", printable(text))
	}
}

// briefStep leaves out the result of a step, but not that it can lose records.
func briefStep(s explain.Action) string {
	if s.Loses {
		s.Do += " (can lose records)"
	}
	return s.Do + prefixed(" -> ", phrase.ShownCommand(s.Command))
}

// noteVerdict says on standard error what the running Baton finds critical, because that comes before single partitions. file is that of --snapshot.
func (g *inspectCommands) noteVerdict(ctx context.Context, file string) {
	if !g.src.asksBaton(file) || g.term.format != "table" || g.watcher.repeats {
		return
	}
	cl, err := g.src.client()
	if err != nil {
		return // the command itself reports it
	}
	ctx, cancel := g.src.withTimeout(ctx)
	defer cancel()
	if r, err := cl.Problems(ctx, true); err == nil && r.Severity == verdict.Critical && r.Headline != "" {
		var text strings.Builder
		g.term.verdict(&text, &r)
		g.term.stderrf("%s", text.String())
	}
}
