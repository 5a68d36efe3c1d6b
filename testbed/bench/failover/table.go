package main

import (
	"fmt"
	"slices"
	"time"
)

const header = "| killed | controller | kills | median (s) | minimum | maximum | records acknowledged | lost " +
	"| until leaders: median (s) | minimum | maximum |\n|---|---|---|---|---|---|---|---|---|---|---|"

// row is a line of the table.
type row struct {
	what, controller           string
	writes, leaders            []time.Duration // until all partitions accept writes, and until all have a live leader
	acknowledged, lost, others int64
	silence                    bool // it has only one kind of time, which is in writes
}

const silenceHeader = "| silent | controller | rounds | median (s) | minimum | maximum |\n|---|---|---|---|---|---|"

// printTables prints a table for each kind of row.
func printTables(rows []row) {
	for i, head := range []string{header, silenceHeader} {
		for _, r := range rows {
			if r.silence == (i == 1) {
				fmt.Printf("%s\n%v", head, r)
				head = ""
			}
		}
		if head == "" {
			fmt.Print("\n\n")
		}
	}
}

func (r row) String() string {
	if r.silence {
		return fmt.Sprintf("| %s | %s | %d | %s |", r.what, r.controller, len(r.writes), spread(r.writes))
	}
	return fmt.Sprintf("| %s | %s | %d | %s | %d | %d | %s |", r.what, r.controller, len(r.writes), spread(r.writes), r.acknowledged, r.lost,
		spread(r.leaders))
}

// spread returns three cells: the median, the minimum and the maximum.
func spread(times []time.Duration) string {
	n := len(times)
	if n == 0 {
		return "| |"
	}
	times = slices.Sorted(slices.Values(times))
	median := (times[(n-1)/2] + times[n/2]) / 2
	return fmt.Sprintf("%.2f | %.2f | %.2f", median.Seconds(), times[0].Seconds(), times[n-1].Seconds())
}
