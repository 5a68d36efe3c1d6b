package main

import (
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// sample is a module of two packages. The first line of each is its path.
const sample = `m/internal/job
package job
type Head struct{ ID int }
func (h *Head) Withdraw(reason string) {}
type Progress struct{ Head; Steps map[int][]*Step }
type Step struct{ Topic string }
type Options struct{ Rate int }
type State int
func (State) Ended() bool
type Event struct{ Text string }
type List[T any] struct{ First T }
type Unreached struct{ Secret int }
---
m/admin
package admin
import "m/internal/job"
type Client struct{ Events <-chan job.List[job.Event] }
func (*Client) Job() (*job.Progress, error)
func Start(func(job.Options), ...int)
type State = job.State
var Initial job.State
const Limit = 3
type Source interface{ Read() }
`

func TestLosses(t *testing.T) {
	released := parse(ofText(t, sample).String())
	for _, c := range []struct{ name, before, after, want string }{
		{"a method of a result", "Withdraw", "withdraw", "m/admin.Client.Job.Withdraw is missing"},
		{"a method behind an alias", "Ended", "ended", ".Ended is missing"},
		{"a field of a parameter", "Rate", "rate", "Start.Rate is missing"},
		{"a field of a field", "Topic", "topic", "Job.Steps.Topic is missing"},
		{"a field of a type argument", "Text", "text", "Events.Text is missing"},
		{"a field of a generic type", "First", "first", "Events.First is missing"},
		{"a promoted field", "{ Head;", "{ Head Head;", "Job.ID is missing"},
		{"a package", "m/admin", "m/internal/admin", "m/admin.Start is missing"},
		{"another parameter", "reason string", "reason int", "Withdraw has changed"},
		{"a slice for variadic parameters", "...int", "[]int", "Start has changed"},
		{"another value", "= 3", "= 4", "Limit has changed"},
		{"another kind", "State int", "State string", "(kind) has changed"},
		{"a pointer receiver", "(State)", "(*State)", "Ended has changed"},
		{"a field that a literal cannot set", "{ Rate int }", "{ r }; type r struct{ Rate int }", "Rate has changed"},
		{"a struct that cannot be compared", "Rate int", "Rate int; more []int", "(comparison) is missing"},
		{"a further method of an interface", "Read()", "Read(); Close()", "(required) has changed"},
		{"two types for one", "State = job", "State job", "both had <m/internal/job.State>"},

		{"a moved internal package", "m/internal/job", "m/internal/model/job", ""},
		{"a renamed internal type", "Options", "Settings", ""},
		{"a renamed type with an alias", "type Source ", "type Source = Reader; type Reader ", ""},
		{"a renamed parameter", "reason", "why", ""},
		{"a value receiver", "h *Head", "h Head", ""},
		{"a further field", "Rate int", "Rate, Burst int", ""},
		{"a type that no program reaches", "Secret", "secret", ""},
	} {
		if !strings.Contains(sample, c.before) {
			t.Fatalf("%s: the sample has no %q", c.name, c.before)
		}
		got := strings.Join(losses(released, ofText(t, strings.ReplaceAll(sample, c.before, c.after))), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func ofText(t *testing.T, text string) api {
	t.Helper()
	m := module{positions: token.NewFileSet(), packages: map[string]*types.Package{}}
	for part := range strings.SplitSeq(text, "---\n") {
		path, source, _ := strings.Cut(part, "\n")
		f, err := parser.ParseFile(m.positions, path, source, parser.SkipObjectResolution)
		must(t, err)
		must(t, m.add(path, f))
	}
	return describe(m.packages)
}
