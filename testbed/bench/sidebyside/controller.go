package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// controller is one that is measured.
type controller struct {
	name string
	// broker is how the real broker is set, which is idle beside Baton.
	broker func(*kafka.Options)
	tls    bool     // all connections to brokers and controllers use TLS with client certificates
	baton  bool     // Baton controls beside the broker; otherwise the broker itself does
	single bool     // it has no standby
	job    bool     // a job runs during all scenarios
	only   []string // scenarios that it plays; nil: all
	binary string   // of Baton; built from this checkout if empty
	sum    string   // of the binary's contents: two controllers may have the same one
}

func (c *controller) plays(scenario string) bool {
	return c.only == nil || slices.Contains(c.only, scenario)
}

// prepare builds the binary if none is given, and tells it from others.
func (c *controller) prepare(ctx context.Context) (err error) {
	if !c.baton {
		return nil
	}
	if c.binary == "" {
		if c.binary, err = batonproc.Build(ctx); err != nil {
			return err
		}
	}
	data, err := os.ReadFile(c.binary)
	if err != nil {
		return fmt.Errorf("the binary of %s: %w", c.name, err)
	}
	c.sum = fmt.Sprintf("%x", sha256.Sum256(data))[:12]
	return nil
}

const brokerHeapMB = 1024 // Kafka's own default

func shipped(o *kafka.Options) {
	o.ControllerLog, o.StateChangeLog = "TRACE", "INFO" // config/log4j.properties of 3.9
}

func tuned(o *kafka.Options) {
	o.ControllerLog, o.StateChangeLog = "WARN", "WARN"
	o.Overrides["zookeeper.max.in.flight.requests"] = "1000"
}

// against is the Baton that the flag -against names.
const against = "against"

// single is this Baton without a standby.
const single = "single"

// withJob is this Baton while it carries out a job.
const withJob = "job"

// The same as kafka and baton, with TLS.
const kafkaTLS, batonTLS = "kafka-tls", "baton-tls"

var controllers = []controller{
	{name: "kafka", broker: shipped},
	{name: "tuned", broker: tuned, only: []string{"failover", "lost", "shutdown"}},
	{name: kafkaTLS, broker: shipped, tls: true},
	{name: against, broker: shipped, baton: true},
	{name: single, broker: shipped, baton: true, single: true},
	{name: batonTLS, broker: shipped, baton: true, tls: true},
	{name: withJob, broker: shipped, baton: true, job: true, only: []string{"failover", "warm", "lost"}},
	{name: "baton", broker: shipped, baton: true},
}

// process is the one that controls.
type process struct {
	id    int
	pid   int
	addr  string
	baton *batonproc.Baton // nil of a broker
}

func brokerProcess(b *kafka.Broker) process {
	return process{id: b.ID(), pid: b.PID(), addr: b.Addr()}
}

// startBaton starts one that says after each garbage collection how much was live.
func (r *rig) startBaton(ctx context.Context, id int) (process, error) {
	binary := r.who.binary
	if id != batonproc.FirstID && r.who.name == "baton" && r.second != "" {
		binary = r.second
	}
	b, err := batonproc.New(ctx, r.env, batonproc.Options{Cluster: r.cluster, ID: id, Config: r.config, Binary: binary,
		Environ: []string{"GODEBUG=gctrace=1"}})
	if err != nil {
		return process{}, err
	}
	if r.alone && r.authority != nil { // otherwise the cluster knows how to connect
		if err := r.authority.Reach(r.env, b.Addr(), "controller"); err != nil {
			return process{}, err
		}
	}
	return batonProcess(b), nil
}

func batonProcess(b *batonproc.Baton) process {
	return process{id: b.ID(), pid: b.PID(), addr: b.Addr(), baton: b}
}

// metric finds the value of one by its name and, as they are printed, its labels.
func metric(text, name string) (float64, bool) {
	for line := range strings.Lines(text) {
		if v, ok := strings.CutPrefix(line, name+" "); ok {
			f, err := strconv.ParseFloat(strings.TrimSpace(v), 64)
			return f, err == nil
		}
	}
	return 0, false
}

var gcLine = regexp.MustCompile(`^gc \d+ @.* \d+->\d+->(\d+) MB`)

// liveAtMost is the most that was live after any of the collections in a Go process's output, in bytes.
func liveAtMost(output io.Reader) (most int64, err error) {
	in := bufio.NewReader(output)
	for {
		line, err := in.ReadBytes('\n')
		if m := gcLine.FindSubmatch(bytes.TrimSpace(line)); m != nil {
			mb, _ := strconv.ParseInt(string(m[1]), 10, 64)
			most = max(most, mb<<20)
		}
		if err != nil {
			if err == io.EOF {
				err = nil
			}
			return most, err
		}
	}
}
