// Package exemption has the table of what the simulations allow or avoid although an invariant forbids it. An exemption can hide a defect,
// so each row says what an operator would see and why, and a run of seeds prints how often it was used. docs/development/rare-cases.md
// is made from the table.
package exemption

import (
	"fmt"
	"strings"
	"sync/atomic"
)

// Kind says why a case exists.
type Kind string

// A new case has to be physics or a price. A defect is neither: its row stays only until the defect is mended.
const (
	Physics Kind = "physics" // no controller can avoid it with what brokers and ZooKeeper offer
	Price   Kind = "price"   // Baton accepts it for the sake of something else
	Defect  Kind = "defect"  // a general rule would remove it
)

// Case is a row of the manual. Its texts are whole sentences in Markdown, with links from docs/development.
type Case struct {
	Kind      Kind
	What, Why string
}

// Group is a section of the manual's page.
type Group struct {
	Title string
	Cases []Case
}

var (
	losses     = &Group{Title: "Lost records"}
	leaderless = &Group{Title: "Partitions without a leader"}
	role       = &Group{Title: "The controller role"}
	jobs       = &Group{Title: "Jobs and reassignments"}
	leftovers  = &Group{Title: "Deleted topics and removed replicas"}
	verdict    = &Group{Title: "The verdict"}
)

// Groups returns all cases, in the order of the page.
func Groups() []*Group { return []*Group{losses, leaderless, role, jobs, leftovers, verdict} }

func (g *Group) note(kind Kind, what, why string) Case {
	c := Case{kind, what, why}
	g.Cases = append(g.Cases, c)
	return c
}

// Row is one exemption. Any goroutine may use it.
type Row struct {
	name  string
	limit Case
	used  atomic.Int64
}

var table []*Row

func (g *Group) row(name string, kind Kind, what, why string) *Row {
	return newRow(name, g.note(kind, what, why))
}

// alias returns a row for the same case, whose uses are counted separately.
func (r *Row) alias(name string) *Row { return newRow(name, r.limit) }

func newRow(name string, limit Case) *Row {
	r := &Row{name: name, limit: limit}
	table = append(table, r)
	return r
}

// Use counts one use.
func (r *Row) Use() { r.used.Add(1) }

// If returns applies, and counts a use if it is true. Ask it last, when the invariant would otherwise fail.
func (r *Row) If(applies bool) bool {
	if applies {
		r.Use()
	}
	return applies
}

func (r *Row) String() string { return r.name }

// Counts has the uses of each row by its name.
type Counts map[string]int64

// Take returns the uses in this process since the last call.
func Take() Counts {
	out := Counts{}
	for _, r := range table {
		out[r.name] = r.used.Swap(0)
	}
	return out
}

// Add adds the uses in another process.
func (c *Counts) Add(other Counts) {
	if *c == nil {
		*c = Counts{}
	}
	for name, n := range other {
		(*c)[name] += n
	}
}

// String returns the table in Markdown.
func (c Counts) String() string {
	var out strings.Builder
	out.WriteString("| exemption | used | kind |\n|---|--:|---|\n")
	for _, r := range table {
		fmt.Fprintf(&out, "| %s | %d | %s |\n", r.name, c[r.name], r.limit.Kind)
	}
	return out.String()
}
