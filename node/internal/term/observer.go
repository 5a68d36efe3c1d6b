package term

import (
	"cmp"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.uber.org/zap"

	"baton/admin/metrics"
	"baton/cluster/news"
	"baton/controller"
	"baton/controller/api"
	"baton/controller/statelog"
	"baton/epoch"
	"baton/internal/phrase"
	"baton/node/internal/record"
	"baton/partition"
)

// observer writes what a term does to the log, the metrics, the state-change log and the journal. Only the event loop uses its maps.
type observer struct {
	*Options
	isCurrent func() bool // whether ZooKeeper has confirmed the session recently; may be nil
	term      *Term
	brokers   map[int32]bool // the brokers that have metric series
	// denying has the brokers that deny Baton's requests. The alarm is raised with the first one, and ends with the last.
	denying  map[int32]bool
	lastBulk atomic.Pointer[time.Time] // when the last request with many partitions was sent or expected; nil: never
	// pendingSince has since when brokers have pending partitions and have accepted no request.
	pendingSince map[int32]time.Time
	offline      offlineLog
}

func newObserver(o *Options) *observer {
	return &observer{Options: o, brokers: map[int32]bool{}, denying: map[int32]bool{}, pendingSince: map[int32]time.Time{}}
}

// PendingSince returns since when a broker has pending partitions and has accepted no request. It must be called on the event loop.
func (t *Term) PendingSince(broker int32) (since time.Time, pending bool) {
	since, pending = t.observer.pendingSince[broker]
	return since, pending
}

const (
	// many is how many partitions in one request mean that a failover or another bulk change is in progress.
	many = 100
	// bulkPause is how long after the last such request the bulk change counts as complete. Its requests follow each other much faster.
	bulkPause = 500 * time.Millisecond
)

// Busy reports whether the term is loading the cluster, or making a large change.
func (t *Term) Busy() bool { return !t.Loaded() || t.observer.busy() }

// busy reports whether brokers are being sent requests with many partitions.
func (o *observer) busy() bool {
	at := o.lastBulk.Load()
	return at != nil && time.Since(*at) < bulkPause
}

// close removes the metrics of the active controller after its term. On a standby they would be outdated.
func (o *observer) close() {
	o.forget(nil)
	o.Alarms.End(record.Denied)
	o.Env.Metrics.Rejected(nil)
	o.Env.Metrics.Recovering(0, 0, 0)
}

// forget removes the metric series of brokers that are not in now.
func (o *observer) forget(now map[int32]api.BrokerStats) {
	for id := range o.brokers {
		if _, ok := now[id]; !ok {
			o.Env.Metrics.ForgetBroker(id)
			delete(o.brokers, id)
			delete(o.pendingSince, id)
			o.accepted(id)
		}
	}
}

func (o *observer) identity(f epoch.Fence) statelog.Identity {
	return statelog.Identity{ID: o.Env.ID(), Epoch: int32(f.Epoch)}
}

// Note implements controller.Observer.
func (o *observer) Note(f epoch.Fence, n api.Note) {
	log, m := o.Env.Log, o.Env.Metrics
	o.States.Note(o.identity(f), n)
	if o.Notes != nil {
		o.Notes(int32(f.Epoch), n)
	}
	o.Journal.Note(int32(f.Epoch), n)
	switch n.Kind {
	case api.NoteElection:
		m.Election(string(n.Strategy))
		level := zap.DebugLevel
		if n.Strategy == partition.Unclean {
			level = zap.WarnLevel
		}
		if n.Strategy == partition.Leaderless {
			level = o.offline.level(log)
		}
		if line := log.Check(level, "partition leader changed"); line != nil {
			line.Write(zap.String("change", n.Line()))
		}
		o.moved(f, n)
	case api.NoteNoElection:
		log.Debug("no partition leader elected", zap.String("change", n.Text))
	case api.NoteISRChange:
		if line := log.Check(zap.DebugLevel, "ISR changed"); line != nil {
			line.Write(zap.String("change", n.Line()))
		}
	case api.NoteRefused:
		for reason, count := range n.Refused {
			m.RefusedISRChanges(reason, count)
		}
		log.Debug("ISR change rejected", zap.String("request", n.Text))
	case api.NoteConflict:
		m.Conflict()
		log.Info("partition state changed in ZooKeeper, recomputing", zap.String("conflict", n.Text))
	case api.NoteAlarm, api.NoteBad:
		o.Alarms.Raise(record.OfNote(n))
	case api.NoteReturned:
		m.ReturnedLog(n.Returned.Measured)
		o.Losses.Compared(n.Partition, n.Broker, n.Returned)
		log.Warn("replica is online again", zap.String("text", n.Text))
		o.term.logNote(n.Partition, logNoteNow(n.Returned.Text))
	case api.NoteShortLog:
		o.Losses.Outage(n.Outage)
		log.Warn("records may be lost", zap.String("text", n.Text))
	case api.NoteUnmade:
		o.Losses.Unmade(n.Partition, int32(n.Returned.SinceEpoch))
	case api.NoteAllCompared:
		o.Losses.AllCompared(n.Broker)
	case api.NoteSuspected, api.NoteSuspicionWithdrawn, api.NoteSuspicionPrevented, api.NoteSuspectReplaced:
		o.suspicion(n)
	case api.NoteGapLost:
		o.term.lostOldest(&n)
	case api.NoteJob:
		log.Info("job", zap.String("text", n.Text))
		if n.Partition.Topic == "" {
			o.Disks.Refresh() // the next proposal needs the sizes of the new replicas
		}
	case api.NoteWriteFailed, api.NoteTold, api.NoteDirectory, api.NoteRescue:
		log.Warn(string(n.Kind), zap.String("text", n.Text))
	default:
		if n.OtherID {
			o.Alarms.End(record.OtherID)
		}
		if n.About != nil && n.About.What == news.ShuttingDown {
			o.ShuttingDown(n.Broker)
		}
		if n.Deleted {
			o.Alarms.EndOffline(func(id partition.ID) bool { return id.Topic == n.Partition.Topic })
		}
		log.Info(string(n.Kind), zap.String("text", n.Text))
	}
}

// suspicion logs and counts a note about a suspicion.
func (o *observer) suspicion(n api.Note) {
	m, level := o.Env.Metrics, zap.WarnLevel
	switch n.Kind {
	case api.NoteSuspected:
		m.Suspected(n.Broker)
		if n.Reason == api.ReasonSilence {
			m.SuspectedForSilence(n.Broker)
		}
	case api.NoteSuspicionWithdrawn:
		if n.Reason == "" { // otherwise the detection was switched off
			m.FalseAlarm(n.Broker)
		}
	case api.NoteSuspicionPrevented:
		m.SuspicionPrevented(n.Broker, n.Reason)
	default:
		m.SuspectReplaced(time.Duration(n.Took) * time.Millisecond)
		level = zap.InfoLevel
	}
	o.Env.Log.Log(level, string(n.Kind), zap.Int32("broker", n.Broker), zap.String("text", n.Text))
}

// Names of events after which brokers are sent many partitions.
var claimed, brokersChanged = api.EventName(api.Claimed{}), api.EventName(api.BrokersChanged{})

// Handling implements controller.Observer.
func (o *observer) Handling(name string) { o.Env.Metrics.ControllerState(kafkaStates[name]) }

// Event implements controller.Observer.
func (o *observer) Event(name string, waited, took time.Duration) {
	if name == claimed || name == brokersChanged {
		o.BrokersChanged()
		o.lastBulk.Store(new(time.Now())) // usually, requests follow soon
	}
	o.Env.Metrics.ControllerState(metrics.StateIdle)
	o.Env.Metrics.EventQueueTime(waited)
	o.Env.Metrics.EventHandled(kafkaStates[name], took)
	o.Env.Metrics.LoopProgress(time.Now())
}

// QueueSize implements controller.Observer.
func (o *observer) QueueSize(n int) { o.Env.Metrics.EventQueueSize(n) }

// Sending implements controller.Observer.
func (o *observer) Sending(f epoch.Fence, r api.Request) {
	partitions := 0
	for i := range r.Topics {
		partitions += len(r.Topics[i].Partitions)
	}
	if partitions >= many {
		o.lastBulk.Store(new(time.Now()))
	}
	o.Brokers.Sent(r.Broker, r.BrokerEpoch)
	o.States.Sending(o.identity(f), r)
	o.Journal.Sending(int32(f.Epoch), r)
}

// Answered implements controller.Observer.
func (o *observer) Answered(f epoch.Fence, a api.BrokerReplied) {
	o.States.Answered(o.identity(f), a.Kind, a)
	o.Journal.Answered(int32(f.Epoch), a)
	if a.Code == 0 {
		delete(o.pendingSince, a.Broker)
	}
	if a.Code == kerr.ClusterAuthorizationFailed.Code {
		o.denied(a.Broker)
	} else if len(o.denying) > 0 {
		o.accepted(a.Broker)
	}
}

// denied raises an alarm when the first broker denies Baton's requests. When a cluster is set up, the ACL is often created after the first
// broker has started. The planner sends the requests again until they are accepted.
func (o *observer) denied(broker int32) {
	if o.denying[broker] {
		return
	}
	if o.denying[broker] = true; len(o.denying) > 1 {
		return // one ACL is missing for all of them
	}
	principal := cmp.Or(o.Security.OwnPrincipal(o.Env.Config()), "User:NAME")
	text := fmt.Sprintf("broker %d denies the controller's requests, so it does not learn which partitions it leads: "+
		"Baton's principal, %[2]s, has no ClusterAction permission. Requests are repeated until it has. "+
		"Run `baton check` on this host, which prints the command, or "+
		"kafka-acls --bootstrap-server HOST:PORT --add --allow-principal %[3]s --operation ClusterAction --cluster",
		broker, principal, phrase.Quote(principal))
	o.Alarms.Raise(record.Alarm{Text: text, Cause: record.Denied})
}

// accepted is called when a broker does not deny requests any more, or is offline.
func (o *observer) accepted(broker int32) {
	if !o.denying[broker] {
		return
	}
	if delete(o.denying, broker); len(o.denying) == 0 {
		o.Alarms.End(record.Denied)
		o.Env.Log.Info("no broker denies the controller's requests any more")
	}
}

// Planned implements controller.Observer.
func (o *observer) Planned(f epoch.Fence, decided []*api.Decision, learned []api.DecisionResult) {
	o.Journal.Planned(int32(f.Epoch), decided, learned)
}

// Timed implements controller.Observer. It writes one log line, a metric for each phase, and a journal entry.
func (o *observer) Timed(f epoch.Fence, p controller.Phases) {
	fields := []zap.Field{zap.String("trigger", string(p.Trigger)), zap.Int("writes", p.Writes), zap.Int("requests", p.Requests)}
	text := []string{fmt.Sprintf("%s: %d writes, %d requests", p.Trigger, p.Writes, p.Requests)}
	for _, ph := range []struct {
		name string
		took time.Duration
	}{{"read", p.Read}, {"decide", p.Decide}, {"write", p.Write}, {"first_told", p.FirstTold}, {"last_told", p.LastTold}} {
		if ph.took == 0 {
			continue
		}
		o.Env.Metrics.Timed(string(p.Trigger), ph.name, ph.took)
		fields = append(fields, zap.Duration(ph.name, ph.took))
		text = append(text, fmt.Sprintf("%s %v", ph.name, ph.took.Round(100*time.Microsecond)))
	}
	o.Env.Log.Info("operation finished", fields...)
	o.Journal.Note(int32(f.Epoch), api.Note{Kind: "timed", Text: strings.Join(text, ", ")})
}
