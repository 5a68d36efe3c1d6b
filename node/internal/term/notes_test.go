package term

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/controller"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/node/internal/session"
	"baton/partition"
	"baton/partition/election"
	"baton/zkstore/standby"
	"baton/zkstore/znode"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Each note of the planner is in the log, and counts in its metric.
func TestNotesAreLoggedAndCounted(t *testing.T) {
	for name, c := range map[string]struct {
		note   api.Note
		logged string
		counts map[string]float64
	}{
		"an alarm":         {api.Note{Kind: api.NoteAlarm}, "the text", map[string]float64{"alarms_total": 1}},
		"an invalid znode": {api.Note{Kind: api.NoteBad}, "the text", map[string]float64{"alarms_total": 1}},
		"a conflict":       {api.Note{Kind: api.NoteConflict}, "recomputing", map[string]float64{"conflicts_total": 1}},
		"a failed write":   {api.Note{Kind: api.NoteWriteFailed}, "the text", map[string]float64{"alarms_total": 0}},
		"a new topic":      {api.Note{Kind: api.NoteTopic}, "the text", nil},
		"a refused ISR":    {api.Note{Kind: api.NoteRefused, Refused: map[string]int{"X": 3}}, "", map[string]float64{"refused_isr_changes_total": 3}},
		"a clean election": {api.Note{Kind: api.NoteElection, Strategy: "preferred"}, "", map[string]float64{"elections_total": 1}},
		"an unclean one":   {api.Note{Kind: api.NoteElection, Strategy: partition.Unclean}, "leader changed", nil},
		"no leader":        {api.Note{Kind: api.NoteElection, Strategy: partition.Leaderless}, "leader changed", nil},
		"a returned log":   {api.Note{Kind: api.NoteReturned, Returned: &api.Returned{Measured: true, Lost: 4}}, "online again", map[string]float64{"returned_logs_total": 1}},
		"a suspicion":      {api.Note{Kind: api.NoteSuspected}, "the text", map[string]float64{"broker_suspicions_total": 1, "broker_silence_suspicions_total": 0}},
		"a silence":        {api.Note{Kind: api.NoteSuspected, Reason: api.ReasonSilence}, "the text", map[string]float64{"broker_silence_suspicions_total": 1}},
		"a false alarm":    {api.Note{Kind: api.NoteSuspicionWithdrawn}, "the text", map[string]float64{"broker_false_alarms_total": 1}},
		"switched off":     {api.Note{Kind: api.NoteSuspicionWithdrawn, Reason: "x"}, "the text", map[string]float64{"broker_false_alarms_total": 0}},
	} {
		o, p := observing(t)
		passed := 0
		o.Notes, c.note.Text = func(int32, api.Note) { passed++ }, "the text"
		if o.Note(epoch.Fence{}, c.note); passed != 1 || p.Logged(c.logged) != min(len(c.logged), 1) {
			t.Errorf("%s: passed on %d times, logged %d times", name, passed, p.Logged(c.logged))
		}
		for metric, want := range c.counts {
			if got := p.Metric("baton_" + metric); got != want {
				t.Errorf("%s: %s is %v", name, metric, got)
			}
		}
	}
}

func TestAlarmsEndWithTheirCause(t *testing.T) {
	o, _ := observing(t)
	for _, topic := range []string{"elected", "deleted", "offline"} {
		o.Note(epoch.Fence{}, api.Note{Kind: api.NoteAlarm, Text: topic, Partition: partition.ID{Topic: topic}, Offline: true})
	}
	var none partition.State
	none.Leader = isr.NoLeader
	o.Note(epoch.Fence{}, api.Note{Kind: api.NoteElection, Partition: partition.ID{Topic: "elected"}})
	o.Note(epoch.Fence{}, api.Note{Kind: api.NoteElection, Partition: partition.ID{Topic: "offline"}, To: none})
	o.Note(epoch.Fence{}, api.Note{Kind: api.NoteTopic, Partition: partition.ID{Topic: "offline"}})
	o.Note(epoch.Fence{}, api.Note{Kind: api.NoteTopic, Partition: partition.ID{Topic: "deleted"}, Deleted: true})
	denied := api.BrokerReplied{Broker: 1, Code: kerr.ClusterAuthorizationFailed.Code}
	o.Stats(api.Stats{Brokers: map[int32]api.BrokerStats{1: {}}})
	for cause, end := range map[string]func(){"the broker is offline": func() { o.Stats(api.Stats{}) }, "the term is over": o.close} {
		o.denying, o.brokers[1] = map[int32]bool{}, true
		o.Answered(epoch.Fence{}, denied)
		if end(); len(o.Alarms.List()) != 1 || countAlarms(o, "offline") != 1 {
			t.Errorf("%s: %+v", cause, o.Alarms.List())
		}
	}
}

func TestStatsBecomeMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, p := observing(t)
		expect := func(when string, want map[string]float64) {
			t.Helper()
			for metric, value := range want {
				if got := p.Metric(metric); got != value {
					t.Errorf("%s: %s is %v", when, metric, got)
				}
			}
		}
		st, begun := api.Stats{Brokers: map[int32]api.BrokerStats{1: {Untold: 5, Requests: 2}, 2: {}}, Bad: []api.Bad{{Path: "/x"}},
			Rejected: []api.Rejected{{Broker: 1}}}, time.Now()
		o.Stats(st)
		time.Sleep(time.Second)
		o.Stats(st)
		o.Measured(api.Measure{}, []api.MeasuredLog{{}, {Log: &election.Log{}}, {Log: &election.Log{}}}, time.Second)
		o.QueueSize(7)
		o.Event("x", time.Second, time.Second)
		o.Timed(epoch.Fence{}, controller.Phases{Trigger: "claim", Write: time.Second})
		expect("during the term", map[string]float64{"baton_untold_partitions": 5, "baton_rejected_partition_info": 1, "baton_bad_znode_info": 1,
			"baton_measured_logs_total": 3, "baton_loop_busy_seconds_total": 1, "baton_phase_seconds": 1,
			"kafka_controller_controllerchannelmanager_queuesize": 2, "kafka_controller_controllereventmanager_eventqueuesize": 7})
		if p.Metric("baton_measured_logs_total", "silent") != 1 || p.Logged("write:1s") != 1 || p.Logged("decide") != 0 {
			t.Error("the silent log is not counted, or the phases are not logged")
		}
		o.Answered(epoch.Fence{}, api.BrokerReplied{Broker: 1, Code: kerr.StaleBrokerEpoch.Code})
		_, idle := o.term.PendingSince(2)
		if since, pending := o.term.PendingSince(1); !pending || !since.Equal(begun) || idle {
			t.Errorf("broker 1 has pending partitions since %v", since)
		}
		o.Answered(epoch.Fence{}, api.BrokerReplied{Broker: 1})
		if _, pending := o.term.PendingSince(1); pending {
			t.Error("a broker that accepts requests counts as silent")
		}
		o.close()
		expect("after the term", map[string]float64{"baton_rejected_partition_info": 0})
	})
}

// Sampling gives way while brokers are sent many partitions.
func TestBulkChangesPauseTheSampler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, _ := observing(t)
		send := func(n int) {
			o.Sending(epoch.Fence{}, api.Request{Broker: 1, BrokerEpoch: 9, Topics: []api.TopicStates{{Partitions: make([]*api.PartitionState, n)}}})
		}
		for name, c := range map[string]struct {
			event func()
			busy  bool
		}{
			"a small request": {func() { send(many - 1) }, false}, "a large one": {func() { send(many) }, true},
			"a claim": {func() { o.Event(claimed, 0, 0) }, true}, "a lost broker": {func() { o.Event(brokersChanged, 0, 0) }, true},
			"another event": {func() { o.Event("x", 0, 0) }, false},
		} {
			if c.event(); o.busy() != c.busy {
				t.Errorf("%s: busy: %v", name, o.busy())
			}
			time.Sleep(bulkPause)
		}
		if served := o.Brokers.LastServed(1); o.busy() || served != 9 {
			t.Errorf("busy: %v, served: %v", o.busy(), served)
		}
	})
}

// The sampler has found that a leader's log ends before the high watermark.
func TestLostRecordsAreReported(t *testing.T) {
	o, _ := observing(t)
	o.term.Term = controller.NewTerm(epoch.Fence{}, nil, o)
	id := partition.ID{Topic: "t"}
	o.term.lostRecords(id, 1, 10, 5)
	losses, _ := o.Losses.Read(t.Context(), nil)
	if len(losses.Losses) != 1 || losses.Losses[0].Records != 5 || losses.Losses[0].Exact || len(o.term.logNotes[id]) != 1 ||
		countAlarms(o, "t-0: records are lost") != 1 {
		t.Errorf("%+v, %+v", losses, o.Alarms.List())
	}
}

// cached is a session with a standby cache.
type cached struct{ session.Session }

func (cached) ViewCache(func(standby.Cache)) bool { return true }

// A Baton that may not claim the role leaves the brokers alone.
func TestWhichStandbySamples(t *testing.T) {
	o, p := observing(t, "controller.mode=observe")
	for name, st := range map[string]session.Standing{
		"":                    {Seen: true, TakenOver: true},
		"it only watches":     {Seen: true},
		"it is active":        {Seen: true, TakenOver: true, Active: true},
		"it has no role view": {TakenOver: true},
		"there is a hold":     {Seen: true, TakenOver: true, View: znode.RoleView{Hold: &znode.Hold{}}},
	} {
		if p.Publish(st); (&standbySource{with: o.Options, session: cached{}, role: p}).View(nil) != (name == "") {
			t.Errorf("%q: it samples: %v", name, name != "")
		}
	}
}

// tokens is a session whose first attempt to remove tokens fails, and whose third one is fenced.
type tokens struct {
	session.Session
	attempts *int
}

func (s tokens) ExpireTokens(context.Context, epoch.Fence, time.Time) (int, error) {
	*s.attempts++
	return *s.attempts - 1, []error{errors.New("no connection"), nil, epoch.ErrFenced}[*s.attempts-1]
}

func TestTokensAreTriedAgainSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, p := observing(t)
		o.term.Term, o.term.claim.Session = controller.NewTerm(epoch.Fence{}, nil, o), tokens{attempts: new(int)}
		begun := time.Now()
		o.term.expireTokens(t.Context())
		if time.Since(begun) != tokenRetry+time.Hour || p.Logged("cannot remove") != 1 || p.Logged("removed expired") != 1 {
			t.Errorf("it has ended after %v, with %d lines in the log", time.Since(begun), p.Logged(""))
		}
	})
}

func TestMissingListenersAreLoggedOnce(t *testing.T) {
	o, p := observing(t)
	both := cluster.Broker{Endpoints: []cluster.Endpoint{{Listener: "INTERNAL"}, {Listener: "EXTERNAL"}}}
	o.term.warnListeners(&api.Claimed{Brokers: []cluster.Broker{both, both}, Self: cluster.Broker{Endpoints: both.Endpoints[:1]}})
	if p.Logged("EXTERNAL") != 1 || p.Logged("INTERNAL") != 0 {
		t.Errorf("%d lines", p.Logged(""))
	}
}
