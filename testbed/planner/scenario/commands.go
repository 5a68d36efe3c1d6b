package scenario

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"baton/cluster"
	"baton/cluster/quota"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/loss"
	"baton/partition/unclean"
)

const Self int32 = 2000001

// commands are the commands of the scenario files. Input lines are: broker 1@11 2@12 …, bad-broker ID REASON, topic NAME id=N version=N
// : 1,2,3 4,2,3,1+4-1 (adding 4, removing 1), bad-topic NAME REASON, legacy version=N zxid=N : t-0=1,2 …, and state t-0 leader=1
// epoch=0 isr=1,2,3 version=0 zxid=N age=MS | state t-0 absent | state t-0 bad REASON.
var commands map[string]func(*World)

func init() {
	commands = map[string]func(*World){
		// claim [epoch=5] [unclean] [default=true] [no-recovery] [no-ids] [no-delete] [batons=7,8] [deleting=a] [rebalance=PERCENT
		// every=MS] [per-second=N] [settled=MS] [measure-returned=MS] [log-wait=MS] [samples] [min-isr=N] [recovery=STRATEGY]
		// [recovery-topics=(a=STRATEGY,b-*=STRATEGY)] [recovery-wait=MS] [in-flight=WRITES]: the Baton becomes active. The input is everything
		// that it has read.
		"claim": func(w *World) { w.Step(w.claimed()) },
		// failover, with the arguments and the input of claim: another Baton becomes active, and also reads what this one has saved
		"failover": failover,
		// settings, with the arguments of claim: the settings change
		"settings": func(w *World) { w.Step(api.SettingsChanged{Settings: w.settings()}) },
		// brokers, topics, refresh: the input was read from ZooKeeper
		"brokers": func(w *World) {
			in := w.parse()
			w.Step(api.BrokersChanged{Brokers: in.brokers, Bad: in.badBrokers, BadIDs: in.badIDs})
		},
		"topics": func(w *World) {
			in := w.parse()
			w.Step(api.TopicsChanged{Topics: in.topics, States: in.states, Gone: w.args.rest()})
		},
		"refresh": func(w *World) { w.reads = nil; w.Step(api.Refreshed{States: w.parse().states}) },
		// default [unclean=true] [dynamic-min-isr=N] [bad]: the cluster-wide dynamic default
		"default": func(w *World) { w.Step(w.defaults("unclean", w.args.has("bad"))) },
		// elect preferred|unclean [all] [timeout=MS] [t-0 …]: ElectLeaders. candidate=ID version=N [live=2@12,3@13] names the new
		// leader.
		"elect": elect,
		// preferred-znode [t-0 …] [bad] [absent]: /admin/preferred_replica_election
		"preferred-znode": func(w *World) {
			ev := api.PreferredRequested{Exists: !w.args.has("absent")}
			if w.args.has("bad") {
				ev.Bad = "garbage"
			}
			ev.Partitions = w.partitions()
			w.Step(ev)
		},
		// continue: the machine continues with deferred work
		"continue": func(w *World) { w.Step(api.Continue{}) },
		// config TOPIC [unclean=true] [min-isr=N] [age=MS]
		"config": config,
		// work [TOPIC …]: deletion markers; input: the legacy reassignments
		"work": func(w *World) {
			w.Step(api.WorkChanged{Deleting: w.args.rest(), Reassigning: w.parse().legacy})
		},
		// directories BROKER …: log directory notifications
		"directories": func(w *World) { w.Step(api.LogDirFailed{Brokers: w.ids(), Paths: []string{"/n/1"}}) },
		// isr-changes PARTITION …: notifications of leaders that write the ISR to ZooKeeper themselves
		"isr-changes": func(w *World) {
			ev := api.ISRChanged{Paths: []string{"/isr_change_notification/isr_change_1"}}
			for _, name := range w.args.rest() {
				ev.Partitions = append(ev.Partitions, w.parseID(name))
			}
			w.Step(ev)
		},
		// connect [BROKER …]: channels are connected, by default all that the machine has opened
		"connect": connect,
		// disconnect BROKER: the broker's connection is lost
		"disconnect": func(w *World) {
			for _, b := range w.ids() {
				delete(w.inFlight, b)
				w.Step(api.ChannelDown{Broker: b, Conn: uint64(b)*1000 + w.conns(b)})
			}
		},
		// refused BROKER [unserved] [guard=TEXT]: the broker refuses connections
		"refused": func(w *World) {
			served, guard := !w.args.has("unserved"), w.args.text("guard", "")
			for _, b := range w.ids() {
				w.Step(api.BrokerRefused{Broker: b, Epoch: w.chans[b], Served: served, Evidence: "refuses connections", Guard: guard})
			}
		},
		// fenced BROKER [follows|unknown] t-0=EPOCH …: the broker knows a newer leader epoch of partitions that it should lead, the same one
		// with another leader, or an older one
		"fenced": func(w *World) {
			var ev api.LeadersFenced
			follows, unknown := w.args.has("follows"), w.args.has("unknown")
			for _, a := range w.args.rest() {
				if name, v, ok := strings.Cut(a, "="); ok {
					ev.Partitions = append(ev.Partitions,
						api.FencedLeader{ID: w.parseID(name), Epoch: epoch.Leader(w.parseNum(v)), Follows: follows, Unknown: unknown})
				} else {
					ev.Broker = int32(w.parseNum(a))
				}
			}
			w.Step(ev)
		},
		// commit NAME …: writes are applied
		"commit": func(w *World) {
			for _, name := range w.args.rest() {
				w.Step(w.commit(w.takeWrite(name)))
			}
		},
		// conflict NAME, fail NAME [gone]: other results of a write. For a conflict, the input is the state in ZooKeeper.
		"conflict": conflict,
		"fail": func(w *World) {
			r := api.Result{Outcome: api.Failed, Reason: "not sent", Gone: w.args.has("gone")}
			r.Seq = w.takeWrite(w.args.rest()[0]).Seq
			w.Step(api.Committed{Results: []api.Result{r}})
		},
		// measured: the oldest measurement returns. The input has a line for each log: BROKER t-0 START..END EPOCH [parted=OFFSET]
		// [sent=EPOCH] [committed=OFFSET/EPOCH[/AGE] [newest=EPOCH@OFFSET] [stored]], or BROKER t-0 silent REASON. An epoch that is not known
		// exactly is LOW-HIGH. parted is the offset where the log diverges from the leader's.
		"measured": measured,
		// answer BROKER … [code=N] [t-0=N]: brokers respond to the requests in flight
		"answer": answer,
		// settle [quietly]: every write is applied and every request answered until none is left. quietly hides the output.
		// With briefly, the output has only writes and replies.
		"settle": settle,
		"alter":  alter,
		// shutdown BROKER@EPOCH
		"shutdown": func(w *World) {
			b := w.parseBroker(w.args.rest()[0])
			w.call(api.ControlledShutdown{Broker: b.ID, BrokerEpoch: b.Epoch})
		},
		// producer-ids BROKER@EPOCH
		"producer-ids": func(w *World) {
			b := w.parseBroker(w.args.rest()[0])
			w.call(api.AllocateProducerIDs{Broker: b.ID, BrokerEpoch: b.Epoch})
		},
		"create": create,
		// reassign t-0=1,2 t-1=cancel … [timeout=MS]
		"reassign": reassign,
		// delete NAME|id=N … [timeout=MS]: DeleteTopics
		"delete": deleteTopics,
		// create-partitions NAME COUNT [1,2;2,3] [timeout=MS] [validate]: CreatePartitions
		"create-partitions": createPartitions,
		// quota NAME=RATE|none …: the controller_mutation_rate of clients
		"quota": quotas,
		// stats: the metrics about deletions and unreadable znodes
		"stats": func(w *World) {
			st := w.M.Stats()
			w.printf("topics to delete %d, ineligible %d; replicas to delete %d, ineligible %d", st.TopicsToDelete, st.TopicsIneligible,
				st.ReplicasToDelete, st.ReplicasIneligible)
			for _, d := range st.Deleting {
				w.printf("%s", d)
			}
			for _, name := range st.Removed {
				w.printf("%s: removed from ZooKeeper without a deletion", name)
			}
			for _, l := range st.Unknown.Logs {
				w.printf("unknown log of %v on broker %d: %s", l.ID(), l.Broker, l.Reason)
			}
			for _, b := range st.Bad {
				w.printf("bad %s: %s", b.Path, b.Reason)
			}
		},
		// health: the counts of partitions, and the brokers and replicas that need attention
		"health": health,
		// more TOPIC: some of the topic's znodes are deleted, others remain
		"more": func(w *World) {
			x := w.takeWrite("znodes-" + w.args.rest()[0])
			w.Step(api.Committed{Results: []api.Result{{Seq: x.Seq, More: true}}})
		},
		// tick [after=MS]
		"tick": func(w *World) { w.Step(api.Tick{}) },
		"role-lost": func(w *World) {
			w.Step(api.RoleLost{Reason: strings.Join(w.args.rest(), " ")})
			w.writes, w.inFlight = nil, map[int32]api.Request{}
		},
		// drain BROKER … [pace=N], undrain BROKER …: an operator drains brokers, or ends that
		"drain": func(w *World) {
			pace, body := int(w.num("pace", 100)), api.ChangeDrained{}
			for _, id := range w.ids() {
				body.Drain = append(body.Drain, api.DrainedBroker{ID: id, Who: "ann", PerSecond: pace})
			}
			w.call(body)
		},
		"undrain": func(w *World) { w.call(api.ChangeDrained{Undrain: w.ids()}) },
		// forget-plan BROKER: an operator reads the plan. forget BROKER: the operator sends the command, with the stakes of the last plan.
		"forget-plan": forgetPlan,
		"forget":      func(w *World) { w.call(api.ForgetBroker{ID: w.ids()[0], Who: "ann", Accepted: w.plan.Stakes}) },
		// image: all partitions in the machine's image
		"image": image,
	}
}

func (w *World) settings() api.Settings {
	set := api.Settings{
		UncleanElection: w.args.has("unclean"), TopicIDs: !w.args.has("no-ids"), LeaderRecovery: !w.args.has("no-recovery"),
		LeadersWriteISR: w.args.has("leaders-write-isr"), ReusesOldLogs: w.args.has("reuses-old-logs"),
		Partitions: 1, Factor: 2, RetryAfter: 1000, ToldWait: 5000, MaxSuspectsPercent: 50, DistrustFor: 60_000,
		SuspectNone: w.args.has("suspect-none"), DeleteTopics: !w.args.has("no-delete"), QuotaWindow: 11_000,
		AutoRebalance: w.args.has("rebalance"), RebalancePercent: int(w.num("rebalance", 0)),
		RebalanceEvery:  api.Millis(w.num("every", 60000)),
		MeasureReturned: api.Millis(w.num("measure-returned", 0)), LogComparisonWait: api.Millis(w.num("log-wait", 600_000)),
		NoSamples:          !w.args.has("samples"),
		MinISR:             int32(w.num("min-isr", 1)),
		MinComparisonWait:  api.Millis(w.num("min-log-wait", 0)),
		RebalancePerSecond: int(w.num("per-second", 0)), SettledAfter: api.Millis(w.num("settled", 0)),
		MaxUnderWay: int(w.num("in-flight", 0)),
		Recovery:    unclean.Policy{Default: unclean.Strategy(w.args.text("recovery", "")), WaitMS: w.num("recovery-wait", 0)},
	}
	for rule := range strings.SplitSeq(w.args.text("recovery-topics", ""), ",") {
		if topic, s, ok := strings.Cut(rule, "="); ok {
			set.Recovery.Topics = append(set.Recovery.Topics, unclean.Rule{Topic: topic, Strategy: unclean.Strategy(s)})
		}
	}
	return set
}

func (w *World) claimed() api.Claimed {
	set := w.settings()
	e := int32(w.num("epoch", 5))
	in := w.parse()
	c := api.Claimed{
		ID: Self, Fence: epoch.Fence{Epoch: epoch.Controller(e), Version: e}, Settings: set, Brokers: in.brokers, BadBrokers: in.badBrokers,
		BadIDs: in.badIDs,
		Topics: in.topics, States: in.states, Batons: []int32{Self}, Defaults: w.defaults("default", false), Reassigning: in.legacy,
		History: in.history,
	}
	if by := w.num("registrations-by", 0); by > 0 { // the controller epoch of a /baton/registrations that lists no broker
		c.Registrations = &api.Registrations{ControllerEpoch: epoch.Controller(by)}
	}
	if b := w.num("unlisted", -1); b >= 0 {
		c.PassedOver = []api.PassedOverReplica{{Broker: int32(b)}}
	}
	if b := w.num("passed-over", -1); b >= 0 { // in each partition, by the election before its state, an hour ago
		for _, s := range in.states {
			t := in.topics[slices.IndexFunc(in.topics, func(t api.TopicRead) bool { return t.Name == s.ID.Topic })]
			c.PassedOver = append(c.PassedOver, api.PassedOverReplica{ID: s.ID, Broker: int32(b), AgeMS: 3_600_000,
				Election: loss.Election{Created: t.Created, LeaderEpoch: int32(s.State.LeaderEpoch) - 1}})
		}
	}
	if d := w.args.text("deleting", ""); d != "" {
		c.Deleting = strings.Split(d, ",")
	}
	return c
}

func config(w *World) {
	ev := api.TopicConfigRead{}
	if v := w.args.text("unclean", ""); v != "" {
		b := v == "true"
		ev.Unclean = &b
	}
	if w.args.has("bad") {
		ev.Bad = "garbage"
	}
	if n := w.num("min-isr", 0); n > 0 {
		v := int32(n)
		ev.MinISR = &v
	}
	ev.Age = api.Millis(w.num("age", 3_600_000))
	ev.Topic = w.args.rest()[0]
	w.reads = nil
	w.Step(ev)
}

func (w *World) defaults(key string, bad bool) api.DefaultsChanged {
	var ev api.DefaultsChanged
	if v := w.args.text(key, ""); v != "" {
		on := v == "true"
		ev.Unclean = &on
	}
	if n := w.num("dynamic-min-isr", 0); n > 0 {
		ev.MinISR = new(int32(n))
	}
	if bad {
		ev.Bad = "garbage"
	}
	return ev
}

func elect(w *World) {
	body := api.ElectLeaders{All: w.args.has("all"), Timeout: api.Millis(w.num("timeout", 30000))}
	if w.args.has("unclean") {
		body.Type = api.Unclean
	} else if !w.args.has("preferred") {
		w.T.Fatal("elect needs preferred or unclean")
	}
	if id := w.num("candidate", -1); id >= 0 {
		body.Candidate = &api.Candidate{ID: int32(id), PartitionEpoch: epoch.Partition(w.num("version", 0)), Live: map[int32]epoch.Broker{}}
		for s := range strings.SplitSeq(w.args.text("live", ""), ",") {
			if s != "" {
				b := w.parseBroker(s)
				body.Candidate.Live[b.ID] = b.Epoch
			}
		}
	}
	body.Partitions = w.partitions()
	w.call(body)
}

func (w *World) partitions() []partition.ID {
	var ids []partition.ID
	for _, s := range w.args.rest() {
		ids = append(ids, w.parseID(s))
	}
	return ids
}

// conns returns the number of the connection to a broker. Conn is broker*1000 plus this number.
func (w *World) conns(b int32) uint64 { return uint64(w.chans[b])%1000 + w.conn }

func connect(w *World) {
	ids := w.ids()
	if len(ids) == 0 {
		ids = slices.Sorted(maps.Keys(w.chans))
	} else {
		w.conn++
	}
	for _, b := range ids {
		delete(w.inFlight, b)
		w.Step(api.ChannelUp{Broker: b, Epoch: w.chans[b], Conn: uint64(b)*1000 + w.conns(b)})
	}
}

func conflict(w *World) {
	r := api.Result{Outcome: api.Conflict, Found: &api.StateRead{}}
	r.Seq = w.takeWrite(w.args.rest()[0]).Seq
	if in := w.parse(); len(in.states) > 0 {
		r.Found = &in.states[0]
	}
	w.Step(api.Committed{Results: []api.Result{r}})
}

// measured answers the oldest measurement, and for the logs of other brokers the oldest one that has asked them.
func measured(w *World) {
	if len(w.measures) == 0 {
		w.T.Fatal("no measurement is in flight")
	}
	var logs []api.MeasuredLog
	for _, line := range w.input {
		f := strings.Fields(line)
		l := api.MeasuredLog{Broker: int32(w.parseNum(f[0])), ID: w.parseID(f[1])}
		f = slices.DeleteFunc(f, func(x string) bool {
			if v, ok := strings.CutPrefix(x, "sent="); ok { // the last leader epoch that the broker was sent
				l.WasSent, l.Sent = true, epoch.Leader(w.parseNum(v))
				return true
			}
			if v, ok := strings.CutPrefix(x, "newer="); ok { // the leader epoch of the last record is above the one in ZooKeeper
				l.Newer = epoch.Leader(w.parseNum(v))
				return true
			}
			if x == "stored" { // the high watermark is from the file of an earlier process
				l.Stored = true
				return true
			}
			if v, ok := strings.CutPrefix(x, "newest="); ok { // EPOCH@OFFSET of the high watermark, after committed=
				e, offset, _ := strings.Cut(v, "@")
				l.Committed.Newest = election.EpochEntry{Epoch: int32(w.parseNum(e)), Offset: w.parseNum(offset)}
				return true
			}
			if x == "leads" { // the broker says that it leads
				l.Leads = true
				return true
			}
			if v, ok := strings.CutPrefix(x, "least-lost="); ok {
				l.LeastLost = w.parseNum(v)
				return true
			}
			if v, ok := strings.CutPrefix(x, "high="); ok {
				l.High = w.parseNum(v)
				return true
			}
			if v, ok := strings.CutPrefix(x, "epochs="); ok { // EPOCH@OFFSET,EPOCH@OFFSET
				for entry := range strings.SplitSeq(v, ",") {
					e, offset, _ := strings.Cut(entry, "@")
					l.History = new(append(l.LeaderEpochs(), election.EpochEntry{Epoch: int32(w.parseNum(e)), Offset: w.parseNum(offset)}))
				}
				return true
			}
			if v, ok := strings.CutPrefix(x, "grown="); ok { // the last end of a log that has grown during the measurement
				l.GrownTo = w.parseNum(v)
				return true
			}
			if v, ok := strings.CutPrefix(x, "committed="); ok { // OFFSET/EPOCH, or OFFSET/EPOCH/AGE
				end, e, _ := strings.Cut(v, "/")
				if of, age, known := strings.Cut(e, "/"); known {
					e, l.CommittedAge = of, api.Millis(w.parseNum(age))
				}
				l.Committed = &election.HighWatermark{End: w.parseNum(end), Epoch: int32(w.parseNum(e))}
				return true
			}
			return false
		})
		if f[2] == "silent" {
			l.Silent = strings.Join(f[3:], " ")
		} else {
			start, end, _ := strings.Cut(f[2], "..")
			low, high, vague := strings.Cut(f[3], "-")
			if !vague || low == "" { // -1: the log has never had a record
				low, high = f[3], f[3]
			}
			l.Log = &election.Log{Start: w.parseNum(start), End: w.parseNum(end),
				Last: election.Epochs{Min: int32(w.parseNum(low)), Max: int32(w.parseNum(high))}}
			if len(f) > 4 {
				l.Parted = w.parseNum(strings.TrimPrefix(f[4], "parted="))
			}
		}
		logs = append(logs, l)
	}
	w.input = nil
	for i := 0; i >= 0; i = slices.IndexFunc(w.measures, func(q api.Measure) bool { return len(logs) > 0 && asks(q, logs[0].Broker) }) {
		q := w.measures[i]
		w.measures = slices.Delete(w.measures, i, i+1)
		w.Step(api.Measured{Token: q.Token, Logs: slices.Clone(logs)})
		logs = slices.DeleteFunc(logs, func(l api.MeasuredLog) bool { return asks(q, l.Broker) })
	}
}

func asks(q api.Measure, broker int32) bool {
	return slices.ContainsFunc(q.Asks, func(a api.Ask) bool { return a.Broker.ID == broker })
}

func answer(w *World) {
	code := int16(w.num("code", 0))
	codes := map[string]int16{}
	var ids []int32
	for _, a := range w.args.rest() {
		if name, v, ok := strings.Cut(a, "="); ok {
			codes[name] = int16(w.parseNum(v))
			continue
		}
		ids = append(ids, int32(w.parseNum(a)))
	}
	for _, b := range ids {
		w.reply(b, code, codes)
	}
	if len(codes) > 0 {
		w.T.Fatalf("partitions that are not in the request: %v", codes)
	}
}

func (w *World) reply(b int32, code int16, codes map[string]int16) {
	r, ok := w.inFlight[b]
	if !ok {
		w.T.Fatalf("broker %d has no request in flight", b)
	}
	delete(w.inFlight, b)
	ev := api.BrokerReplied{Broker: b, Conn: r.Conn, Seq: r.Seq, Code: code}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			id := partition.ID{Topic: t.Name, Number: p.Number}
			ev.Partitions = append(ev.Partitions, api.PartitionCode{ID: id, Code: codes[id.String()]})
			delete(codes, id.String())
		}
	}
	if ev.Whole = w.errorsOnly && r.Kind == api.LeaderAndISR; ev.Whole {
		ev.Partitions = slices.DeleteFunc(ev.Partitions, func(p api.PartitionCode) bool { return p.Code == 0 })
	}
	w.Step(ev)
}

func settle(w *World) {
	quietly, briefly := w.args.has("quietly"), w.args.has("briefly")
	for range 200 {
		switch {
		case len(w.writes) > 0:
			x := w.takeWrite(Target(w.writes[0].Body))
			w.printf("(%s is written)", Target(x.Body))
			w.Step(w.commit(x))
		case len(w.inFlight) > 0:
			b := slices.Sorted(maps.Keys(w.inFlight))[0]
			w.printf("(%d answers)", b)
			w.reply(b, 0, nil)
		default:
			all := w.out.String()
			if quietly || briefly {
				w.out.Reset()
			}
			for line := range strings.Lines(all) {
				if briefly && (strings.HasPrefix(line, "write ") || strings.HasPrefix(line, "reply ") || strings.HasPrefix(line, "broken ")) {
					w.out.WriteString(line)
				}
			}
			return
		}
	}
	w.T.Fatal("still writes or requests after 200 results")
}

// alter BROKER@EPOCH t-0 epoch=0 version=0 isr=1,2 [api=3] [recovering]
func alter(w *World) {
	req := isr.AlterRequest{
		LeaderEpoch: epoch.Leader(w.num("epoch", 0)), PartitionEpoch: epoch.Partition(w.num("version", 0)), ISR: w.list(w.args.text("isr", "")),
	}
	if w.args.has("recovering") {
		req.Recovery = isr.Recovering
	}
	version := int16(w.num("api", 3))
	rest := w.args.rest()
	b, id := w.parseBroker(rest[0]), w.parseID(rest[1])
	it := api.AlterItem{Topic: id.Topic, Number: id.Number, Request: req}
	if t := w.M.View().Image.Topic(id.Topic); t != nil {
		it.TopicID = t.ID
	}
	w.call(api.AlterPartition{Broker: b.ID, BrokerEpoch: b.Epoch, Version: version, Items: []api.AlterItem{it}})
}

// create NAME … [partitions=N] [factor=N] [timeout=MS] [id=N] [validate] [automatic] [on=1,2;2,3] [config=KEY:VALUE|KEY]
func create(w *World) {
	t := api.NewTopic{
		Partitions: int32(w.num("partitions", -1)), Factor: int16(w.num("factor", -1)), ID: cluster.TopicID{byte(w.num("id", 9))},
	}
	if on := w.args.text("on", ""); on != "" {
		t.Assignment = map[int32][]int32{}
		for n, l := range strings.Split(on, ";") {
			t.Assignment[int32(n)] = w.list(l)
		}
	}
	if key, value, ok := strings.Cut(w.args.text("config", ""), ":"); ok {
		t.Configs = []api.TopicConfig{{Name: key, Value: &value}}
	} else if key != "" {
		t.Configs = []api.TopicConfig{{Name: key}}
	}
	body := api.CreateTopics{Caller: w.caller(), Timeout: api.Millis(w.num("timeout", 30000)), ValidateOnly: w.args.has("validate")}
	body.Automatic = w.args.has("automatic")
	for _, name := range w.args.rest() {
		t.Name = name
		body.Topics = append(body.Topics, t)
		t.ID[0]++
	}
	w.call(body)
}

// reassign t-0=1,2 t-1=cancel …
func reassign(w *World) {
	body := api.AlterReassignments{Timeout: api.Millis(w.num("timeout", 30000))}
	for _, a := range w.args.rest() {
		name, v, _ := strings.Cut(a, "=")
		r := api.Reassignment{ID: w.parseID(name)}
		if v != "cancel" {
			r.Replicas = append([]int32{}, w.list(v)...)
		}
		body.Items = append(body.Items, r)
	}
	w.call(body)
}

func deleteTopics(w *World) {
	body := api.DeleteTopics{Caller: w.caller(), Timeout: api.Millis(w.num("timeout", 30000))}
	for _, name := range w.args.rest() {
		t := api.TopicToDelete{Name: name}
		if id, ok := strings.CutPrefix(name, "id="); ok {
			t = api.TopicToDelete{ID: cluster.TopicID{byte(w.parseNum(id))}}
		}
		body.Topics = append(body.Topics, t)
	}
	w.call(body)
}

func createPartitions(w *World) {
	body := api.CreatePartitions{Caller: w.caller(), Timeout: api.Millis(w.num("timeout", 30000)),
		ValidateOnly: w.args.has("validate")}
	rest := w.args.rest()
	t := api.CreatePartitionsTopic{Name: rest[0], Count: int32(w.parseNum(rest[1]))}
	if len(rest) > 2 {
		t.Assignments = [][]int32{}
		for l := range strings.SplitSeq(rest[2], ";") {
			t.Assignments = append(t.Assignments, w.list(strings.Trim(l, "-")))
		}
	}
	body.Topics = []api.CreatePartitionsTopic{t}
	w.call(body)
}

func quotas(w *World) {
	var ev api.QuotasChanged
	for _, a := range w.args.rest() {
		name, v, _ := strings.Cut(a, "=")
		r := api.QuotaRead{Entity: quota.Entity{Client: quota.NamedScope(name)}}
		if v != "none" {
			rate := float64(w.parseNum(v))
			r.Rate = &rate
		}
		ev.Read = append(ev.Read, r)
	}
	w.Step(ev)
}

// caller parses by=CLIENT [strict].
func (w *World) caller() api.Caller {
	return api.Caller{Client: quota.Client{User: "ANONYMOUS", ID: w.args.text("by", "")}, Strict: w.args.has("strict")}
}

func (w *World) call(body api.CallBody) {
	w.Token++
	w.Step(api.Call{Token: w.Token, Body: body})
}

func image(w *World) {
	w.M.View().Image.Each(func(t *cluster.Topic, p *cluster.Partition) {
		text := "new"
		if p.Known {
			text = showState(p.State, true)
		}
		if p.StateError() != "" {
			text += ", broken: " + p.StateError()
		}
		if t.Held != "" {
			text += ", held: " + t.Held
		}
		w.printf("%s-%d on %s: %s", t.Name, p.Number, showAssignment(p.Assignment), text)
	})
}

func (w *World) parseNum(s string) int64 {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		w.T.Fatalf("not a number: %q", s)
	}
	return n
}

func (w *World) list(s string) []int32 {
	var out []int32
	for f := range strings.SplitSeq(s, ",") {
		if f != "" {
			out = append(out, int32(w.parseNum(f)))
		}
	}
	return out
}

func (w *World) ids() []int32 { return w.list(strings.Join(w.args.rest(), ",")) }
