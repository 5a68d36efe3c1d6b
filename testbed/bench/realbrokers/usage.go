package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// usage is processor time in seconds. The difference of two is in cores.
type usage struct {
	at                     time.Time
	machine, brokers, self float64
}

func (s *site) usageNow() usage {
	const user, nice, system, irq, softIRQ = 1, 2, 3, 6, 7 // fields of /proc/stat
	u := usage{at: time.Now(), machine: ticks("/proc/stat", user, nice, system, irq, softIRQ), self: processTime(os.Getpid())}
	for _, b := range s.Brokers {
		if b.Running() {
			u.brokers += processTime(b.PID())
		}
	}
	return u
}

// since is right about the brokers only if none has ended in between.
func (u usage) since(before usage) usage {
	d := u.at.Sub(before.at).Seconds()
	return usage{machine: (u.machine - before.machine) / d, brokers: (u.brokers - before.brokers) / d, self: (u.self - before.self) / d}
}

func processTime(pid int) float64 {
	const user, system = 13, 14
	return ticks(fmt.Sprintf("/proc/%d/stat", pid), user, system)
}

// ticks adds up fields of a file that count hundredths of a second.
func ticks(path string, indexes ...int) (seconds float64) {
	text, _ := os.ReadFile(path)
	fields := strings.Fields(string(text))
	for _, i := range indexes {
		if i < len(fields) {
			n, _ := strconv.ParseFloat(fields[i], 64)
			seconds += n / 100
		}
	}
	return seconds
}
