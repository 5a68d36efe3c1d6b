package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
)

// result is one figure of one controller, or several of the same scenario.
type result struct {
	Contender     string  `json:"contender"`
	Binary        string  `json:"binary,omitempty"` // of a Baton: what its contents hash to
	Size          string  `json:"size"`
	Run           int     `json:"run"`
	Load          float64 `json:"load"` // cores that others used before the controller began
	Scenario      string  `json:"scenario"`
	Affected      int     `json:"affected,omitempty"` // partitions that it is about; of latencies, how many there are
	Seconds       float64 `json:"seconds,omitempty"`
	ControllerCPU float64 `json:"controller_cpu_seconds,omitempty"`
	ZooKeeperCPU  float64 `json:"zookeeper_cpu_seconds,omitempty"`
	otherCPU
	Requests int64 `json:"zookeeper_requests,omitempty"`
	Bytes    int64 `json:"bytes_to_brokers,omitempty"`
	Metadata int   `json:"metadata_requests,omitempty"` // UpdateMetadata requests with partitions, to all brokers together
	RSS      int64 `json:"rss_bytes,omitempty"`
	PeakRSS  int64 `json:"peak_rss_bytes,omitempty"`  // during the scenario
	LiveHeap int64 `json:"live_heap_bytes,omitempty"` // after a forced collection; only in files of earlier versions
	PeakHeap int64 `json:"peak_live_heap_bytes,omitempty"`
	// Offline is nil where nobody looked.
	Offline *offline `json:"without_leader,omitempty"`
}

// offline is how many partitions were without a leader at some time, and the longest time that one was.
type offline struct {
	Partitions int     `json:"partitions"`
	Longest    float64 `json:"longest_seconds"`
}

func (r result) String() string {
	if r.Offline != nil {
		return fmt.Sprintf("%-36s %d partitions were without a leader, the longest for %.3f s; all brokers informed after %.3f s", r.Scenario,
			r.Offline.Partitions, r.Offline.Longest, r.Seconds)
	}
	return fmt.Sprintf("%-36s %8.3f s, CPU %6.2f + %5.2f + %4.2f s, %7d requests, %6.1f MB sent, %5.0f MB RSS, heap %.1f MB", r.Scenario, r.Seconds,
		r.ControllerCPU, r.ZooKeeperCPU, r.StandbyCPU, r.Requests, float64(r.Bytes)/1e6, float64(max(r.RSS, r.PeakRSS))/1e6, float64(max(r.LiveHeap, r.PeakHeap))/1e6)
}

// row is one scenario at one size.
type row struct{ size, scenario string }

func rows(all []result) []row {
	var out []row
	for _, r := range all {
		if k := (row{r.Size, r.Scenario}); !slices.Contains(out, k) {
			out = append(out, k)
		}
	}
	slices.SortStableFunc(out, func(a, b row) int { return slices.Index(sizes(all), a.size) - slices.Index(sizes(all), b.size) })
	return out
}

func sizes(all []result) []string {
	var out []string
	for _, r := range all {
		if !slices.Contains(out, r.Size) {
			out = append(out, r.Size)
		}
	}
	return out
}

// names of those who have played, Baton last: it is who the others are compared with.
func names(all []result) []string {
	var out []string
	for i := range controllers {
		if slices.ContainsFunc(all, func(r result) bool { return r.Contender == controllers[i].name }) {
			out = append(out, controllers[i].name)
		}
	}
	return out
}

// median of what a field of the results of one controller in one row is, and the worst; false without a result. What is not
// known, as the live heap where nothing was collected, is 0 and does not count.
func median(all []result, k row, who string, field func(result) float64) (middle, worst float64, ok bool) {
	return middleOf(values(all, k, who, column{field: field}))
}

// values of one controller in one row, in the order of its runs.
func values(all []result, k row, who string, c column) (v []float64) {
	for _, r := range all {
		if r.Size == k.size && r.Scenario == k.scenario && r.Contender == who && c.known(r) {
			v = append(v, c.field(r))
		}
	}
	return v
}

func middleOf(v []float64) (middle, worst float64, ok bool) {
	v = slices.Clone(v)
	if len(v) == 0 {
		return 0, 0, false
	}
	slices.Sort(v)
	n := len(v)
	if n%2 == 0 {
		return (v[n/2-1] + v[n/2]) / 2, v[n-1], true
	}
	return v[n/2], v[n-1], true
}

func seconds(r result) float64 { return r.Seconds }

func cpuSeconds(r result) float64 { return r.ControllerCPU + r.ZooKeeperCPU }

// each divides by the partitions that a result is about.
func each(of func(result) float64) func(result) float64 {
	return func(r result) float64 {
		if r.Affected == 0 {
			return 0
		}
		return of(r) / float64(r.Affected)
	}
}

func requests(r result) float64 { return float64(r.Requests) }

func liveHeap(r result) float64 { return float64(max(r.LiveHeap, r.PeakHeap)) }

func heapEach(r result) float64 { return liveHeap(r) / float64(max(1, partitionsOf(r.Size))) }

func residentMB(r result) float64 { return float64(max(r.RSS, r.PeakRSS)) / 1e6 }

// column is a figure of a scenario.
type column struct {
	title  string
	short  string // where two Batons are compared; empty: it says nothing new there
	format string
	field  func(result) float64
	worst  bool // the table names the worst run, too
	zero   bool // 0 is a figure, and not an unknown one
}

func (c column) known(r result) bool {
	return c.field(r) != 0 || c.zero && r.Offline != nil
}

func withoutLeader(r result) float64 {
	if r.Offline == nil {
		return 0
	}
	return float64(r.Offline.Partitions)
}

func longestWithout(r result) float64 {
	if r.Offline == nil {
		return 0
	}
	return r.Offline.Longest
}

var columns = []column{
	{title: "Seconds: median (worst)", short: "seconds", format: "%.3f", field: seconds, worst: true},
	{title: "Partitions that were without a leader", short: "partitions without a leader", format: "%.0f", field: withoutLeader, zero: true},
	{title: "Longest time that a partition was without a leader, seconds: median (worst)", short: "longest without a leader, seconds", format: "%.3f",
		field: longestWithout, worst: true, zero: true},
	{title: "CPU seconds of the controller and ZooKeeper", short: "CPU seconds with ZooKeeper", format: "%.2f", field: cpuSeconds},
	{title: "CPU seconds of the controller", short: "CPU seconds", format: "%.2f", field: func(r result) float64 { return r.ControllerCPU }},
	{title: "CPU seconds of ZooKeeper", short: "CPU seconds of ZooKeeper", format: "%.2f", field: func(r result) float64 { return r.ZooKeeperCPU }},
	{title: "CPU seconds of the standby", short: "CPU seconds of the standby", format: "%.2f", field: func(r result) float64 { return r.StandbyCPU }},
	{title: "CPU seconds of the idle broker beside Baton", format: "%.2f", field: func(r result) float64 { return r.BrokerCPU }},
	{title: "CPU seconds of the stubs, with the rig", format: "%.2f", field: func(r result) float64 { return r.StubsCPU }},
	{title: "Requests to ZooKeeper", short: "requests to ZooKeeper", format: "%.0f", field: requests},
	{title: "Requests to ZooKeeper for each partition that is affected", format: "%.4f", field: each(requests)},
	{title: "MB sent to brokers", short: "MB sent to brokers", format: "%.1f", field: func(r result) float64 { return float64(r.Bytes) / 1e6 }},
	{title: "UpdateMetadata requests with partitions, to all brokers together", short: "UpdateMetadata requests", format: "%.0f",
		field: func(r result) float64 { return float64(r.Metadata) }},
	{title: "Live heap, MB: the most after any collection (Go only)", short: "live heap, MB", format: "%.1f",
		field: func(r result) float64 { return liveHeap(r) / 1e6 }},
	{title: "Live heap for each partition that the cluster began with, bytes", format: "%.0f", field: heapEach},
	{title: "Resident memory, MB: at its peak during the scenario", short: "resident memory, MB", format: "%.0f", field: residentMB},
}

// section is a table.
type section struct {
	title string
	note  string // how to read it
	head  []string
	rows  [][]string
}

// report makes the tables: what was to be reached, then all medians, and how many times Baton's the others' are.
func report(all []result) []section {
	if len(all) == 0 {
		return nil
	}
	who := names(all)
	out := []section{goals(all), loads(all)}
	if len(out[0].rows) == 0 {
		out = out[1:]
	}
	if two, ok := compare(all); ok {
		out = slices.Insert(out, 0, two)
	}
	for _, c := range columns {
		s := section{title: c.title, head: append([]string{"cluster", "scenario"}, who...)}
		for _, n := range who[:len(who)-1] {
			s.head = append(s.head, n+"/"+who[len(who)-1])
		}
		for _, k := range rows(all) {
			last, _, reached := middleOf(values(all, k, who[len(who)-1], c))
			some := false
			line := []string{k.size, k.scenario}
			var ratios []string
			for i, n := range who {
				v, worst, has := middleOf(values(all, k, n, c))
				some = some || has
				cell, ratio := "-", "-"
				if has {
					cell = fmt.Sprintf(c.format, v)
				}
				if has && c.worst {
					cell += fmt.Sprintf(" ("+c.format+")", worst)
				}
				if has && reached && last != 0 {
					ratio = fmt.Sprintf("%.1f", v/last)
				}
				line = append(line, cell)
				if i < len(who)-1 {
					ratios = append(ratios, ratio)
				}
			}
			if some {
				s.rows = append(s.rows, append(line, ratios...))
			}
		}
		if len(s.rows) > 0 {
			out = append(out, s)
		}
	}
	return out
}

// loads says how busy the machine was before each run: with much else to do, seconds say little.
func loads(all []result) section {
	who := names(all)
	s := section{title: "Cores at work before each run", head: append([]string{"cluster"}, who...)}
	for _, size := range sizes(all) {
		line := []string{size}
		for _, n := range who {
			var cells []string
			last := 0
			for _, r := range all {
				if r.Size == size && r.Contender == n && r.Run != last {
					last = r.Run
					cells = append(cells, fmt.Sprintf("%.2f", r.Load))
				}
			}
			line = append(line, strings.Join(cells, " "))
		}
		s.rows = append(s.rows, line)
	}
	return s
}

// text writes tables for a terminal.
func text(w io.Writer, of []section) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, s := range of {
		_, _ = fmt.Fprintf(t, "\n%s\n", s.title)
		if s.note != "" {
			_, _ = fmt.Fprintln(t, s.note)
		}
		_, _ = fmt.Fprintln(t, strings.Join(s.head, "\t"))
		for _, r := range s.rows {
			_, _ = fmt.Fprintln(t, strings.Join(r, "\t"))
		}
	}
	return t.Flush()
}

const (
	pageBegin = "<!-- figures -->"
	pageEnd   = "<!-- end of figures -->"
)

// markdown writes the same for a page.
func markdown(of []section) []byte {
	var b bytes.Buffer
	for _, s := range of {
		fmt.Fprintf(&b, "\n**%s**\n\n", s.title)
		if s.note != "" {
			fmt.Fprintf(&b, "%s\n\n", s.note)
		}
		fmt.Fprintf(&b, "| %s |\n|%s\n", strings.Join(s.head, " | "), strings.Repeat("---|", len(s.head)))
		for _, r := range s.rows {
			fmt.Fprintf(&b, "| %s |\n", strings.Join(r, " | "))
		}
	}
	return b.Bytes()
}

// page puts the tables into a Markdown file, if it has a name.
func page(name string, all []result) error {
	if name == "" {
		return nil
	}
	old, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	before, rest, begins := bytes.Cut(old, []byte(pageBegin+"\n"))
	_, after, ends := bytes.Cut(rest, []byte(pageEnd))
	if !begins || !ends {
		return fmt.Errorf("%s: %w", name, errors.New("expected the lines "+pageBegin+" and "+pageEnd))
	}
	return os.WriteFile(name, slices.Concat(before, []byte(pageBegin+"\n"), markdown(report(all)), []byte("\n"+pageEnd), after), 0o644)
}
