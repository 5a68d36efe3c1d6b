package simbroker

import (
	"time"

	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// controlQueue delays control requests while the broker processes a LeaderAndIsr. Kafka holds one lock for all of them, and serves other
// requests meanwhile. A request takes effect when its time has passed.
type controlQueue struct {
	waiting []controlRequest // the broker works on the first one
	begun   bool             // the broker has received a LeaderAndIsr
	loading bool             // it works on its first one, for the time of Options.FirstLeaderAndISR
}

type controlRequest struct {
	req    kmsg.Request
	handle func()
}

// inTurn runs the handler of a request, at once unless it is a control request that takes time or has to wait for one.
func (p *process) inTurn(req kmsg.Request, handle func()) {
	if key := req.Key(); key != wire.LeaderAndIsr && key != wire.StopReplica && key != wire.UpdateMetadata {
		handle()
		return
	}
	q := &p.control
	if q.waiting = append(q.waiting, controlRequest{req, handle}); len(q.waiting) == 1 {
		p.workOnControl()
	}
}

// workOnControl handles the waiting requests up to one that takes time, and continues after that time.
func (p *process) workOnControl() {
	q := &p.control
	for len(q.waiting) > 0 {
		takes := p.beginControl(q.waiting[0].req)
		if takes <= 0 {
			q.finish()
			continue
		}
		p.spawn(func() {
			if p.sleep(takes) {
				p.post(func() {
					q.finish()
					p.note(func(c *Condition) { c.OpensLogs = false })
					p.workOnControl()
				})
			}
		})
		return
	}
}

// beginControl returns the time that a request takes.
func (p *process) beginControl(req kmsg.Request) time.Duration {
	states, ok := req.(*kmsg.LeaderAndISRRequest)
	if !ok {
		return 0
	}
	q, first := &p.control, time.Duration(0)
	if !q.begun && p.opts.FirstLeaderAndISR != nil {
		first = max(0, p.opts.FirstLeaderAndISR())
	}
	q.begun, q.loading = true, first > 0
	p.note(func(c *Condition) { c.OpensLogs = first > 0 })
	takes := p.costOf(states)
	if p.opts.LeaderAndISRDelay != nil {
		takes += p.opts.LeaderAndISRDelay()
	}
	if takes > 0 && p.opts.Delayed != nil {
		p.opts.Delayed(takes)
	}
	return first + takes
}

func (q *controlQueue) finish() {
	q.waiting[0].handle()
	q.waiting[0] = controlRequest{}
	q.waiting, q.loading = q.waiting[1:], false
}

// Loading reports whether the broker is busy with its first LeaderAndIsr.
func (b *Broker) Loading() bool {
	busy, _ := inspect(b, func(p *process) bool { return p.control.loading })
	return busy
}
