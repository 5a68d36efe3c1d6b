package channel

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"baton/cluster"
	"baton/internal/base/refusal"
	"baton/planner"
)

// When a process ends, its host closes all its connections and refuses new ones. That is known at once, while the ZooKeeper session of a broker
// expires some seconds later. A broker that does not answer is not reported here (see silent.go). Neither is one whose connections are refused by
// something else than its host, such as a firewall (package refusal).

const (
	// refusedAgain is the pause between two attempts to connect to a broker that has closed its connection or refuses new ones.
	refusedAgain = 10 * time.Millisecond
	// othersAsked is how many other brokers a Baton connects to, to find out whether it is itself cut off.
	othersAsked = 5
	// othersTimeout limits that.
	othersTimeout = 300 * time.Millisecond
)

// CrashDetection is how the end of a broker's process is detected. It is read for each attempt.
type CrashDetection struct {
	// Refusals is how many connections in a row a broker has to refuse. 0: the end of its process is not detected.
	Refusals int
	// Silent reports whether the broker has closed a connection that was in use, and has not answered for long enough since. It must not
	// block. If it is nil, no silence counts.
	Silent func(b cluster.Broker) bool
	// Judge returns the proof that a broker has ended, or the guard that prevents the suspicion, and why. It may take some time.
	Judge func(ctx context.Context, l Lost) (evidence string, guard planner.Guard, why string)

	// The following fields are the older form of Judge, and are used if that is nil. The channel then connects to other brokers itself
	// with Dial, or with Config.Dial if that is nil. If most accept, it calls Confirm, or ConfirmSilence for a silent broker.
	Dial                    func(ctx context.Context, addr string) (net.Conn, error)
	Confirm, ConfirmSilence func(ctx context.Context, b cluster.Broker) (evidence string, guard planner.Guard, why string)
}

// Lost is a broker whose host refuses connections, or that has closed one and is silent.
type Lost struct {
	Broker cluster.Broker
	Silent bool
	Others []cluster.Broker // the other registered brokers, in random order
}

// detectLoss is called after a connection to an address has ended or could not be opened. It returns the pause before the next attempt.
func (c *channel) detectLoss(addr string, healthy bool, err error, pause time.Duration) time.Duration {
	loss := c.m.cfg.Loss()
	if loss.Refusals == 0 {
		return pause
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		c.refused = 0
		if healthy && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)) {
			return min(pause, time.Millisecond)
		}
		return pause
	}
	if c.refused++; c.refused < loss.Refusals {
		return min(pause, refusedAgain)
	}
	c.inquiry.start(c, loss, addr, err)
	return pause
}

// inquiry finds out whether a broker that refuses connections has ended. The channel continues to connect meanwhile, because a broker that is
// starting needs its metadata in the moment in which it opens its port.
type inquiry struct {
	cancel context.CancelFunc // nil if there was none since the last connection
	// done is closed when the last inquiry has ended. At most one runs at a time, and none while the broker is connected.
	done  chan struct{}
	count int
	next  time.Time // the next one does not start earlier
}

// start starts an inquiry, unless one is running or has just ended.
func (q *inquiry) start(c *channel, loss CrashDetection, addr string, err error) {
	if time.Now().Before(q.next) {
		return
	}
	if q.cancel != nil {
		select {
		case <-q.done:
			q.cancel()
		default:
			return
		}
	}
	cfg := &c.m.cfg
	q.next = time.Now().Add(cfg.pauses().Pause(q.count))
	q.count++
	e := planner.BrokerRefused{Broker: c.broker.ID, Epoch: c.broker.Epoch, Served: c.served}
	ctx, cancel := context.WithCancel(c.ctx)
	done := make(chan struct{})
	q.cancel, q.done = cancel, done
	go func() {
		defer close(done)
		if !refusal.ByHost(ctx, addr, err) {
			return
		}
		c.report(ctx, e, loss)
	}()
}

// report completes an event with the evidence or a guard, and passes it to the sink unless ctx has ended.
func (c *channel) report(ctx context.Context, e planner.BrokerRefused, detection CrashDetection) {
	lost := Lost{Broker: c.broker, Silent: e.Silent, Others: c.m.others(c.broker.ID)}
	if detection.Judge == nil {
		e.Evidence, e.GuardName, e.Guard = detection.confirm(ctx, lost, &c.m.cfg)
	} else {
		e.Evidence, e.GuardName, e.Guard = detection.Judge(ctx, lost)
	}
	if ctx.Err() == nil {
		c.m.sink(e)
	}
}

// end ends the inquiry and waits for it, so that a broker is never reported after it has accepted a connection.
func (q *inquiry) end() {
	if q.cancel != nil {
		q.cancel()
		<-q.done
	}
	*q = inquiry{}
}

// others returns the brokers with another id, in random order.
func (m *Manager) others(id int32) (out []cluster.Broker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for other, c := range m.channels {
		if other != id {
			out = append(out, c.broker)
		}
	}
	return out
}

// MostAccept connects to the first few of some brokers. It reports whether at least half of them accept the connection, and names those that do.
func MostAccept(ctx context.Context, brokers []cluster.Broker, listener string, dial func(context.Context, string) (net.Conn, error)) (accepting string, most bool) {
	addrs := map[int32]string{}
	for _, b := range brokers {
		if ep, ok := b.Endpoint(listener); ok && len(addrs) < othersAsked {
			addrs[b.ID] = ep.Address()
		}
	}
	ctx, cancel := context.WithTimeout(ctx, othersTimeout)
	defer cancel()
	type answer struct {
		broker   int32
		accepted bool
	}
	answers := make(chan answer, len(addrs))
	for id, addr := range addrs {
		go func() {
			nc, err := dial(ctx, addr)
			if err == nil {
				_ = nc.Close()
			}
			answers <- answer{id, err == nil}
		}()
	}
	var yes []string
	for no := 0; len(yes)+no < len(addrs) && 2*len(yes) < len(addrs) && 2*no <= len(addrs); {
		if a := <-answers; a.accepted {
			yes = append(yes, strconv.Itoa(int(a.broker)))
		} else {
			no++
		}
	}
	slices.Sort(yes)
	return strings.Join(yes, ", "), len(yes) > 0 && 2*len(yes) >= len(addrs)
}
