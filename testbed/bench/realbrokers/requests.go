package main

import (
	"bytes"
	"io"
	"os"
	"regexp"
	"strconv"
	"time"
)

const (
	leaderAndISR   = "LeaderAndIsr"
	updateMetadata = "UpdateMetadata"
	stopReplica    = "StopReplica"
)

// request is a request of the controller, as a broker has logged it. Brokers log the duration only of LeaderAndIsr. They log
// UpdateMetadata when they have updated their cache, and StopReplica when they begin.
type request struct {
	broker     int
	kind       string
	start      time.Time
	took       time.Duration
	partitions int
}

// requestLog follows the log of a broker.
type requestLog struct {
	broker   int
	path     string
	offset   int64
	handling bool // a LeaderAndIsr request has begun and not ended
	requests []request
}

// These are Kafka's own texts.
var (
	beganLeaderAndISR = []byte("Handling LeaderAndIsr request correlationId")
	endedLeaderAndISR = regexp.MustCompile(`Finished LeaderAndIsr request in (\d+)ms .* for (\d+) partitions`)
	updatedMetadata   = regexp.MustCompile(`Add (\d+) partitions and deleted (\d+) partitions from metadata cache`)
	beganStopReplica  = regexp.MustCompile(`Handling StopReplica request .* for (\d+) partitions`)
)

// read takes in the lines that are new, and reports whether there were any.
func (l *requestLog) read() (grown bool, err error) {
	f, err := os.Open(l.path)
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }()
	if _, err := f.Seek(l.offset, io.SeekStart); err != nil {
		return false, err
	}
	text, err := io.ReadAll(f)
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	l.offset += int64(len(text))
	for line := range bytes.Lines(text) {
		l.parse(line)
	}
	return len(text) > 0, err
}

func (l *requestLog) parse(line []byte) {
	const layout = "2006-01-02 15:04:05,000"
	if len(line) < len(layout) || !bytes.Contains(line, []byte(" request ")) {
		return
	}
	at, err := time.Parse(layout, string(bytes.Replace(line[:len(layout)], []byte("T"), []byte(" "), 1)))
	if err != nil {
		return
	}
	number := func(digits []byte) int { n, _ := strconv.Atoi(string(digits)); return n }
	if bytes.Contains(line, beganLeaderAndISR) {
		l.handling = true
	} else if m := endedLeaderAndISR.FindSubmatch(line); m != nil {
		l.handling = false
		took := time.Duration(number(m[1])) * time.Millisecond
		l.requests = append(l.requests, request{l.broker, leaderAndISR, at.Add(-took), took, number(m[2])})
	} else if m := updatedMetadata.FindSubmatch(line); m != nil {
		l.handling = false // a broker handles one request of the controller at a time
		l.requests = append(l.requests, request{l.broker, updateMetadata, at, 0, number(m[1]) + number(m[2])})
	} else if m := beganStopReplica.FindSubmatch(line); m != nil {
		l.requests = append(l.requests, request{l.broker, stopReplica, at, 0, number(m[1])})
	}
}
