package main

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"baton/testbed/e2e/kafka"
)

// Figures are seconds, unless their names say otherwise.
const (
	longestOfAll    = "longest wait"
	allWritable     = "until all partitions accept writes"
	newWritable     = "until the new partitions accept writes"
	processEnded    = "until the process has ended"
	allInSync       = "from the registration until all replicas are in sync"
	leadersBack     = "from the request until all leaders have moved"
	leadersBackAuto = "from the first LeaderAndIsr until all leaders have moved"
	answered        = "until CreateTopics has succeeded"
	leadersUnnamed  = "partitions for which a broker then names no leader"
	machineCores    = "busy cores of the machine"
	floorStates     = "the necessary states"
	floorWrites     = "one write to each partition of the two idle brokers"
	healthyWrites   = "the same writes to three healthy brokers"
	floorSum        = "the floor: their sum"
	floorPlayed     = "states, metadata and writes in a row"
)

func group(moved bool) string {
	if moved {
		return "leader moves"
	}
	return "leader stays"
}

func longestWait(moved bool) string { return group(moved) + ": longest wait" }
func medianWait(moved bool) string  { return group(moved) + ": wait of the median partition" }

// series is a list of measurements. Its methods need at least one.
type series []float64

func (s series) least() float64 { return slices.Min(s) }
func (s series) most() float64  { return slices.Max(s) }

func (s series) median() float64 {
	sorted := slices.Sorted(slices.Values(s))
	return (sorted[(len(s)-1)/2] + sorted[len(s)/2]) / 2
}

func (s series) String() string {
	switch len(s) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("%.2f", s[0])
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", s.median(), s.least(), s.most())
}

func (s series) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string]any{"median": s.median(), "least": s.least(), "most": s.most(), "rounds": []float64(s)})
}

// waitsOf returns the longest write of each partition whose leader has moved, or of each of the others.
func waitsOf(histories []history, moved bool) (waits series) {
	for _, h := range histories {
		if h.moved != moved {
			continue
		}
		longest := 0.0
		for _, w := range h.writes {
			longest = max(longest, w.took.Seconds())
		}
		waits = append(waits, longest)
	}
	return waits
}

type row struct {
	Scenario string            `json:"scenario"`
	Figure   string            `json:"figure"`
	Columns  map[string]series `json:"columns"`
}

type results struct {
	Kafka       string    `json:"kafka"`
	Cores       int       `json:"cores"`
	Replicas    int       `json:"replicas_per_broker"`
	Created     int       `json:"created_partitions"`
	Session     float64   `json:"session_seconds"`
	Interval    float64   `json:"probe_interval_seconds"`
	Controllers []string  `json:"controllers"`
	Rows        []row     `json:"rows"`
	Goals       []verdict `json:"goals"`
}

func newResults(o options) *results {
	return &results{
		Kafka: kafka.DefaultVersion, Cores: runtime.NumCPU(), Replicas: o.replicas, Created: o.created, Session: o.session.Seconds(),
		Interval: o.interval.Seconds(), Controllers: o.controllers,
	}
}

// add keeps the rows of a scenario together.
func (r *results) add(scenario, figure, column string, value float64) {
	at := len(r.Rows)
	for i, row := range r.Rows {
		if row.Scenario != scenario {
			continue
		}
		if row.Figure == figure {
			row.Columns[column] = append(row.Columns[column], value)
			return
		}
		at = i + 1
	}
	r.Rows = slices.Insert(r.Rows, at, row{scenario, figure, map[string]series{column: {value}}})
}

// get returns nil for a figure that was not measured.
func (r *results) get(scenario, figure, column string) series {
	for _, row := range r.Rows {
		if row.Scenario == scenario && row.Figure == figure {
			return row.Columns[column]
		}
	}
	return nil
}

func (r *results) markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Three brokers %s with %d replicas each share %d cores.\n", r.Kafka, r.Replicas, r.Cores)
	fmt.Fprintf(&b, "Their ZooKeeper session lasts %g s. A new topic has %d partitions.\n", r.Session, r.Created)
	fmt.Fprintf(&b, "The probe writes to each busy partition every %g s. Times are seconds: median (least to most).\n", r.Interval)
	r.table(&b, r.Controllers)
	r.table(&b, []string{floorColumn})
	if len(r.Goals) > 0 {
		b.WriteString("\n| controller | goal | measured | limit | |\n|---|---|--:|--:|---|\n")
	}
	for _, v := range r.Goals {
		fmt.Fprintf(&b, "| %s | %s | %.2f | %.2f | %s |\n", v.Controller, v.Goal, v.Measured, v.Limit, v.word())
	}
	return b.String()
}

// table writes the rows that have a figure in one of the columns.
func (r *results) table(b *strings.Builder, columns []string) {
	header := fmt.Sprintf("\n| scenario | figure | rounds | %s |\n|---|---|--:|%s\n", strings.Join(columns, " | "),
		strings.Repeat("--:|", len(columns)))
	for _, row := range r.Rows {
		var cells []string
		rounds := 0
		for _, column := range columns {
			cells = append(cells, row.Columns[column].String())
			rounds = max(rounds, len(row.Columns[column]))
		}
		if rounds > 0 {
			fmt.Fprintf(b, "%s| %s | %s | %d | %s |\n", header, row.Scenario, row.Figure, rounds, strings.Join(cells, " | "))
			header = ""
		}
	}
}

func (r *results) writeJSON(path string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}
