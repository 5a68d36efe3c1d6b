package dev

import (
	"io"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/benchsize"
)

// BenchmarkStart10000 runs the demo cluster with 10,000 partitions of three replicas. It reports the time until ZooKeeper, the brokers
// and both Batons have started, the time from the first CreateTopics request until all partitions have a leader, and the memory of the
// whole process, including brokers and ZooKeeper: the live heap and the peak RSS.
func BenchmarkStart10000(b *testing.B) {
	each := benchsize.Of(1000)
	for b.Loop() {
		start := time.Now()
		w, err := Start(b.Context(), Options{Topics: 10, Partitions: each, Patience: 3 * time.Minute}, NewScreen(io.Discard, false))
		if err != nil {
			b.Fatal(err)
		}
		up := time.Now()
		err = w.CreateTopics(b.Context())
		led := time.Now()
		if err != nil {
			w.Close()
			b.Fatal(err)
		}
		runtime.GC()
		runtime.GC() // the second one frees what sync.Pools still hold
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		b.ReportMetric(float64(up.Sub(start).Milliseconds()), "ms-until-up")
		b.ReportMetric(float64(led.Sub(up).Milliseconds()), "ms-until-10000-leaders")
		b.ReportMetric(float64(m.HeapAlloc)/(1<<20), "MB-heap-live")
		if mb := peakMB(); mb > 0 {
			b.ReportMetric(mb, "MB-peak-rss")
		}
		w.Close()
	}
}

// peakMB returns the peak RSS of the process, 0 if the system does not report it.
func peakMB() float64 {
	status, _ := os.ReadFile("/proc/self/status")
	for line := range strings.Lines(string(status)) {
		if fields := strings.Fields(line); len(fields) == 3 && fields[0] == "VmHWM:" {
			kb, _ := strconv.ParseFloat(fields[1], 64)
			return kb / 1024
		}
	}
	return 0
}
