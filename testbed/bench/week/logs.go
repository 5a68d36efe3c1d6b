package main

import (
	"bufio"
	"os"
	"regexp"
	"strings"
	"time"
)

// line is how the brokers write one: 2026-12-24 12:00:00,123 WARN  text [Class] [thread].
var line = regexp.MustCompile(`^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}) (WARN|ERROR|FATAL) +(.*?)(?: \[([\w.$]+)\] \[[^\]]*\])?$`)

// varying are parts of a line that differ between two lines of one kind.
var varying = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`^\[[^\]]*\]:? ?`), ""}, // [ReplicaFetcher replicaId=1, leaderId=2, fetcherId=0]
	{regexp.MustCompile(`\b(` + strings.Join(topics(), "|") + `|__consumer_offsets|__transaction_state|s\d+-[a-z])\b`), "TOPIC"},
	{regexp.MustCompile(`(?s)\b(Set|HashSet|ArrayBuffer|List|Vector|Map|HashMap)\(.*`), "$1(…"},
	{regexp.MustCompile(`/[\w./-]*/`), "DIR/"},
	{regexp.MustCompile(`\b[\w-]{22}\b`), "ID"},
	{regexp.MustCompile(`-?\b(0x)?\d[\da-f]*(ms)?\b`), "N"},
	{regexp.MustCompile(`(TOPIC-?N(, )?)+`), "PARTITION"},
}

// kind is what lines about the same thing have in common.
func kind(level, class, text string) string {
	for _, v := range varying {
		text = v.pattern.ReplaceAllString(text, v.with)
	}
	if r := []rune(text); len(r) > 90 {
		text = string(r[:90]) + "…"
	}
	return level + " " + class + ": " + text
}

// readLog calls f for each WARN and ERROR line of a broker.
func readLog(path string, f func(at time.Time, kind string)) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	in := bufio.NewScanner(file)
	in.Buffer(nil, 16<<20)
	for in.Scan() {
		m := line.FindStringSubmatch(in.Text())
		if m == nil {
			continue
		}
		at, err := time.ParseInLocation("2006-01-02 15:04:05,000", m[1], time.Local)
		if err != nil {
			return err
		}
		f(at, kind(m[2], m[4], m[3]))
	}
	return in.Err()
}
