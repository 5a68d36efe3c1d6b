package search

import (
	"reflect"

	"baton/cluster/stall"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/partition"
	"baton/partition/election"
)

// term is the active Baton: the planner, and a model of the code around it. A failover drops all of it.
type term struct {
	machine   *planner.Machine
	queue     []func() // the writes, requests and answers on their way, which are delivered in this order
	calls     map[uint64]func(api.ReplyBody)
	conns     [maxBrokers + 1]uint64
	claimedAt api.Millis
	readAt    api.Millis // when the logs are sampled next
}

// claim starts a term. A Baton that takes over has the samples that it took as a standby.
func (r *run) claim() {
	r.term = term{machine: planner.New(), calls: map[uint64]func(api.ReplyBody){}, claimedAt: r.now, readAt: r.now + sampleEvery}
	for i := range r.brokers {
		r.brokers[i].asking, r.brokers[i].backlog = false, nil
	}
	r.zk.controller++
	claimed := r.readCluster()
	if r.claims != nil {
		r.claims(&claimed)
	}
	r.step(claimed)
	r.send(api.JobChanged{Job: r.zk.job, Version: r.zk.jobVersion})
}

func (r *run) later(do func()) { r.queue = append(r.queue, do) }

func (r *run) send(e api.Event) { r.later(func() { r.step(e) }) }

// sendAfter sends an event later, unless the term has ended by then.
func (r *run) sendAfter(d api.Millis, e api.Event) {
	machine := r.machine
	r.after(d, func() {
		if r.machine == machine {
			r.send(e)
		}
	})
}

func (r *run) call(body api.CallBody, answer func(api.ReplyBody)) {
	r.serial++
	r.calls[r.serial] = answer
	r.send(api.Call{Token: r.serial, Body: body})
}

// step gives the planner an event, and puts its plan on the way.
func (r *run) step(e api.Event) {
	plan := r.machine.Step(r.now, e)
	if plan.Resign != "" {
		panic("Baton resigns: " + plan.Resign)
	}
	if r.plans != nil {
		r.plans(&plan)
	}
	for i := range plan.Notes {
		if n := &plan.Notes[i]; r.trace != nil && n.Text != "" {
			r.note("Baton: %s", n.Text)
		}
	}
	for _, c := range plan.Channels {
		r.connect(c)
	}
	for _, w := range plan.Writes {
		r.later(func() { r.write(w) })
	}
	for _, read := range plan.Reads {
		if read.TopicConfig != "" {
			r.send(api.TopicConfigRead{Topic: read.TopicConfig, Age: r.now})
		} else {
			r.later(func() { r.step(api.Refreshed{States: []api.StateRead{r.readState()}}) })
		}
	}
	for i := range plan.Requests {
		q := plan.Requests[i]
		r.reach(q.Broker, q.BrokerEpoch, func(b *broker) { r.serve(b, &q) })
	}
	for _, q := range plan.Measures {
		r.later(func() { r.measure(q) })
	}
	for _, q := range plan.LogDirs {
		r.later(func() { r.describeLogDirs(q) })
	}
	for _, reply := range plan.Replies {
		r.calls[reply.Token](reply.Body)
	}
	if plan.Again {
		r.send(api.Continue{})
	}
}

func (r *run) connect(c api.ChannelChange) {
	if r.conns[c.Broker.ID] = 0; c.Close {
		return
	}
	r.reach(c.Broker.ID, c.Broker.Epoch, func(b *broker) {
		r.serial++
		r.conns[b.id] = r.serial
		r.step(api.ChannelUp{Broker: b.id, Epoch: b.epoch, Conn: r.serial})
	})
}

func (r *run) describeLogDirs(q api.LogDirsRequest) {
	if b := &r.brokers[q.Broker.ID]; b.status == working {
		r.send(api.LogDirsRead{Broker: b.id, Seq: q.Seq, Load: b.logDirs()})
	} else {
		r.sendAfter(requestTimeout, api.LogDirsRead{Broker: b.id, Seq: q.Seq, Err: "timed out"})
	}
}

// measure answers when all brokers have, or when the time is over.
func (r *run) measure(q api.Measure) {
	answer, silent := api.Measured{Token: q.Token}, false
	for _, a := range q.Asks {
		b := &r.brokers[a.Broker.ID]
		got := api.MeasuredLog{Broker: b.id, ID: id, Committed: r.sampled, CommittedAge: r.now - r.sampledAt}
		switch leader := a.Logs[0].Leader; {
		case b.status != working || leader != nil && r.brokers[leader.ID].status != working:
			got.Silent, silent = "timed out", true
		case !b.opened:
			got.Silent = "the log is not open"
		default:
			got.Log, got.WasSent, got.Sent = b.log.measure(), b.sent, b.state.LeaderEpoch
			if leader != nil {
				got.Parted = int64(b.log.parted(&r.brokers[leader.ID].log))
			}
		}
		answer.Logs = append(answer.Logs, got)
	}
	if silent {
		r.sendAfter(q.Within, answer)
	} else {
		r.send(answer)
	}
}

// proveStall comes before each tick, because a proof is repeated more often than it expires.
func (r *run) proveStall() {
	if b := &r.brokers[r.stalled]; b.status == stalled && r.now >= max(r.begunAt, r.claimedAt)+sessionTimeout {
		r.send(api.BrokersStalled{Brokers: []stall.Broker{{ID: b.id, Epoch: b.epoch}}})
	}
}

// reportSilence comes before each tick, because the real code repeats its requests for the starts of logs without a pause.
func (r *run) reportSilence() {
	var silent []int32
	for i := range r.brokers {
		if b := &r.brokers[i]; b.epoch != 0 && b.status != working {
			silent = append(silent, b.id)
		}
	}
	if len(silent) == 0 {
		return
	}
	var read api.GapsRead
	if f := reflect.ValueOf(&read).Elem().FieldByName("Silent"); f.IsValid() { // older planners do not have it
		f.Set(reflect.ValueOf(silent))
		r.step(read)
	}
}

// sample reads the high watermark and the starts of the logs when that is due.
func (r *run) sample() {
	if r.now < r.readAt {
		return
	}
	r.readAt = r.now + sampleEvery
	if l := r.leader(); l != nil {
		r.sampled, r.sampledAt = &election.HighWatermark{End: int64(l.high), Epoch: int32(l.state.LeaderEpoch)}, r.now
	}
	r.later(r.readLogStarts)
}

// readLogStarts compares the replicas with the leader. The real code does so sooner if an election waits for it, which is not relied on.
func (r *run) readLogStarts() {
	p := r.machine.View().Image.Partition(id)
	var read api.GapsRead
	for _, replica := range p.Assignment.Replicas {
		b, was := &r.brokers[replica], p.Gaps().Of(replica)
		if p.State.Leader < 0 || b.status != working || !b.opened || r.brokers[p.State.Leader].status != working {
			continue
		}
		if replica == p.State.Leader && was.To == 0 {
			continue
		}
		var is partition.Gap
		switch from := r.brokers[p.State.Leader].log.start; {
		case replica == p.State.Leader && int64(b.log.start) > was.From && was.To > 0:
			is = was
			is.Epoch = b.epoch
		case b.log.start > from:
			is = partition.Gap{Broker: replica, Epoch: b.epoch, From: int64(from), To: int64(b.log.start)}
		}
		read.Replicas = append(read.Replicas, api.GapRead{ID: id, Created: topicCreated, Broker: replica, Was: was, Is: is})
		if is != was {
			r.say("Baton reads that the log of broker %d begins at offset %d", replica, b.log.start)
		}
	}
	if len(read.Replicas) > 0 {
		r.step(read)
	}
}
