package conformance

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/zkstore/jute"
)

// Version is a version of ZooKeeper.
type Version [3]int

func (v Version) String() string { return fmt.Sprintf("%d.%d.%d", v[0], v[1], v[2]) }

// Target is a server to test.
type Target struct {
	Server  string
	Addr    string
	Version Version
	// MinSession and MaxSession are the server's limits of session timeouts. MinSession is two ticks.
	MinSession, MaxSession time.Duration
	// Java runs commands on the Java client and returns one line for each. It is nil if there is no Java.
	Java func(t testing.TB, commands ...string) []string
}

// Case tests one behaviour.
type Case struct {
	Name string
	Min  Version // the first version with this behaviour
	Run  func(e *Env)
	// Older runs on versions before Min. If it is nil, they must not know the opcode.
	Older func(e *Env)
	Op    jute.Op     // the opcode that Min introduced, if Older is nil
	Body  jute.Record // a request of it
	Java  bool        // needs the Java client
}

// Env is the environment of a case.
type Env struct {
	testing.TB
	*Target
	Root string
}

var roots atomic.Int64

// Run runs all cases on a target and returns their number.
func Run(t *testing.T, target *Target) int {
	ran := 0
	for _, c := range Cases() {
		if c.Java && target.Java == nil {
			continue
		}
		ran++
		t.Run(strings.ReplaceAll(c.Name, " ", "_"), func(t *testing.T) { c.run(t, target) })
	}
	return ran
}

func (c *Case) run(t testing.TB, target *Target) {
	e := &Env{TB: t, Target: target, Root: fmt.Sprintf("/case%d", roots.Add(1))}
	run := c.Run
	if !e.AtLeast(c.Min) {
		run = c.Older
	}
	if run == nil {
		e.wantUnknown(c.Op, c.Body)
		return
	}
	r := e.Dial()
	r.ok(r.create(e.Root, "root", 0))
	r.Close()
	run(e)
}

// dialed returns a Run that begins with a new session.
func dialed(run func(e *Env, r *Raw)) func(*Env) {
	return func(e *Env) { run(e, e.Dial()) }
}

// inSession is a case for all versions that begins with a new session.
func inSession(name string, run func(e *Env, r *Raw)) Case { return Case{Name: name, Run: dialed(run)} }

// inTwoSessions is like inSession, with a second session o.
func inTwoSessions(name string, run func(e *Env, r, o *Raw)) Case {
	return inSession(name, func(e *Env, r *Raw) { run(e, r, e.Dial()) })
}

// withClient is like inSession, with the client of go-zookeeper.
func withClient(name string, run func(e *Env, c *zk.Conn)) Case {
	return Case{Name: name, Run: func(e *Env) { run(e, e.client(nil)) }}
}

// Cases returns all cases.
func Cases() []Case {
	return slices.Concat(
		createCases, createKindCases, nodeCases, statCases, readCases, watchCases(), setWatchesCases, persistentCases(),
		multiCases(), multiReadCases(), sessionCases, aclCases(), saslCases, limitCases, orderCases, clientCases, javaCases(),
	)
}

// AtLeast reports whether the server has this version or a later one.
func (e *Env) AtLeast(v Version) bool { return slices.Compare(e.Version[:], v[:]) >= 0 }

// path returns the path of a znode below the case's root.
func (e *Env) path(name string) string { return e.Root + "/" + name }

// wantUnknown checks the response to an unknown opcode: an error, after which the server closes the connection.
func (e *Env) wantUnknown(op jute.Op, body jute.Record) {
	e.Helper()
	r := e.Dial()
	h := r.Send(op, body)
	reply, _, err := r.Reply(h)
	if err != nil || reply.Err != jute.Unimplemented {
		e.Fatalf("%v on %v: %+v, %v; want %v", op, e.Version, reply, err, jute.Unimplemented)
	}
	r.wantClosed()
}

func equal[T comparable](e testing.TB, what string, got, want T) {
	e.Helper()
	if got != want {
		e.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func equalLists(e testing.TB, what string, got []string, want ...string) {
	e.Helper()
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		e.Errorf("%s:\n got %q\nwant %q", what, got, want)
	}
}

type quiet struct{}

func (quiet) Printf(string, ...any) {}

// client connects with go-zookeeper. f receives the events.
func (e *Env) client(f func(zk.Event)) *zk.Conn {
	e.Helper()
	ready := make(chan struct{})
	first := true
	conn, events, err := zk.Connect([]string{e.Addr}, 10*time.Second, zk.WithLogger(quiet{}), zk.WithEventCallback(func(ev zk.Event) {
		if ev.State == zk.StateHasSession && first {
			first = false
			close(ready)
		}
		if f != nil && ev.Type != zk.EventSession {
			f(ev)
		}
	}))
	if err != nil {
		e.Fatal(err)
	}
	go func() {
		for range events {
		}
	}()
	e.Cleanup(conn.Close)
	select {
	case <-ready:
	case <-time.After(maxWait):
		e.Fatal("no session")
	}
	return conn
}
