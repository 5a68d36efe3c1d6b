// Package exemption has the table of what the simulations allow or avoid although an invariant forbids it. An exemption can hide a defect,
// so each row quotes the limit in the manual that it stands for, and a run of seeds prints how often it was used.
package exemption

import (
	"fmt"
	"strings"
	"sync/atomic"
)

// Row is one exemption. Any goroutine may use it.
type Row struct {
	name  string
	page  string // a file in docs
	limit string // words of that page
	used  atomic.Int64
}

var table []*Row

func row(name, page, limit string) *Row {
	r := &Row{name: name, page: page, limit: limit}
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
	out.WriteString("| exemption | used | limit in the manual |\n|---|--:|---|\n")
	for _, r := range table {
		fmt.Fprintf(&out, "| %s | %d | %s: \"%s\" |\n", r.name, c[r.name], r.page, r.limit)
	}
	return out.String()
}
