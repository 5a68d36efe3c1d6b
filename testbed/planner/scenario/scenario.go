// Package scenario runs the planner's scenario files. Each file gives a machine events, and has the plans that it expects. The files lie in
// the directory testdata of the package whose decisions they test. commands.go has the commands that a file can use.
package scenario

import (
	"flag"
	"fmt"
	"slices"
	"sort"
	"strings"
	"testing"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/loss"
	"baton/testbed/kit/tier"

	"github.com/cockroachdb/datadriven"
)

// Run runs the files in testdata. Each one tests the behaviour in its name. -rewrite updates the expected output;
// read the changes line by line.
func Run(t *testing.T) { runScenarios(t, false) }

// RunWithShortResponses does the same with shorter responses. A channel leaves the partitions without an error out of a response to
// LeaderAndIsr if it can. That must not change any decision.
func RunWithShortResponses(t *testing.T) {
	skipRewrite(t)
	runScenarios(t, true)
}

func skipRewrite(t *testing.T) {
	if flag.Lookup("rewrite").Value.String() == "true" {
		tier.Unable(t, "TestScenarios is writing the files")
	}
}

func runScenarios(t *testing.T, errorsOnly bool) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		w := NewWorld(errorsOnly)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return w.run(t, d) })
	})
}

// World has what the machine waits for: writes, requests and reads in flight. The scenario provides their results.
type World struct {
	T        *testing.T
	M        *planner.Machine
	Now      api.Millis
	conn     uint64
	Token    uint64
	writes   []api.Write
	reads    []api.Read
	measures []api.Measure
	chans    map[int32]epoch.Broker // open channels
	inFlight map[int32]api.Request
	out      strings.Builder
	outages  loss.Record
	args     *arguments
	input    []string
	saved    saved
	plan     api.ForgetPlan // the last one that the operator has seen
	replied  []uint64       // the tokens of calls

	lastRequest uint64 // its Seq
	errorsOnly  bool   // responses to LeaderAndIsr name only the partitions with an error
	journal     bool   // the output has the journal
}

func NewWorld(errorsOnly bool) *World {
	return &World{M: planner.New(), chans: map[int32]epoch.Broker{}, inFlight: map[int32]api.Request{}, errorsOnly: errorsOnly}
}

// arguments rejects arguments that a command does not use. Otherwise a scenario with a misspelt argument would test something else.
type arguments struct {
	d    *datadriven.TestData
	used map[string]bool
}

func (a *arguments) has(key string) bool { a.used[key] = true; return a.d.HasArg(key) }

func (a *arguments) text(key, otherwise string) string {
	a.used[key] = true
	for _, c := range a.d.CmdArgs {
		if c.Key == key {
			return strings.Join(c.Vals, ",")
		}
	}
	return otherwise
}

func (w *World) num(key string, otherwise int64) int64 {
	s := w.args.text(key, "")
	if s == "" {
		return otherwise
	}
	return w.parseNum(s)
}

// rest returns the arguments that were not read by name, in order.
func (a *arguments) rest() []string {
	var out []string
	for _, c := range a.d.CmdArgs {
		if !a.used[c.Key] {
			a.used[c.Key] = true
			if len(c.Vals) > 0 {
				w := c.Key + "=" + strings.Join(c.Vals, ",")
				out = append(out, w)
				continue
			}
			out = append(out, c.Key)
		}
	}
	return out
}

func (w *World) run(t *testing.T, d *datadriven.TestData) string {
	w.T, w.args = t, &arguments{d, map[string]bool{}}
	w.out.Reset()
	w.input = nil
	if d.Input != "" {
		w.input = strings.Split(strings.TrimSpace(d.Input), "\n")
	}
	w.Now += api.Millis(w.num("after", 0))
	do, ok := commands[d.Cmd]
	if !ok {
		d.Fatalf(t, "unknown command %q", d.Cmd)
	}
	do(w)
	if len(w.input) > 0 {
		d.Fatalf(t, "input not used: %q", w.input)
	}
	for _, c := range d.CmdArgs {
		if !w.args.used[c.Key] {
			d.Fatalf(t, "argument %q is not used by %q", c.Key, d.Cmd)
		}
	}
	if w.out.Len() == 0 {
		return "nothing\n"
	}
	return w.out.String()
}

func (w *World) printf(format string, args ...any) { fmt.Fprintf(&w.out, format+"\n", args...) }

// Step passes an event to the machine and prints its plan.
func (w *World) Step(ev api.Event) {
	p := w.M.Step(w.Now, ev)
	if err := w.M.Verify(); err != nil {
		w.printf("broken invariant: %v", err)
	}
	w.recordOutages(p)
	if w.checkPlan(ev, p); w.journal {
		w.printJournal(p)
	}
	for _, n := range p.Notes {
		switch n.Kind {
		case api.NoteElection, api.NoteISRChange, api.NoteBroker: // the writes show this
		case api.NoteShortLog: // the command losses shows this
		default:
			w.printf("note %s: %s", n.Kind, n.Text)
		}
	}
	for _, c := range p.Channels {
		if c.Close {
			delete(w.chans, c.Broker.ID)
			w.printf("close channel to %d", c.Broker.ID)
		} else {
			w.chans[c.Broker.ID] = c.Broker.Epoch
			w.printf("open channel to %d@%d", c.Broker.ID, c.Broker.Epoch)
		}
		delete(w.inFlight, c.Broker.ID)
	}
	for _, x := range p.Writes {
		w.writes = append(w.writes, x)
		w.printf("write %s%s", showWrite(x.Body), showLoss(x.Loss))
	}
	for _, r := range p.Reads {
		w.reads = append(w.reads, r)
		if r.TopicConfig != "" {
			w.printf("read the configuration of %s", r.TopicConfig)
		} else {
			w.printf("read states %v", r.States)
		}
	}
	for _, r := range p.Requests {
		if o, busy := w.inFlight[r.Broker]; busy {
			w.T.Fatalf("a second request to %d while %v is in flight", r.Broker, o.Kind)
		}
		w.inFlight[r.Broker] = r
		w.printf("send %d@%d %s", r.Broker, r.BrokerEpoch, showRequest(r))
	}
	for _, q := range p.Measures {
		w.measures = append(w.measures, q)
		w.printf("measure, within %d ms: %s", q.Within, showAsks(q.Asks))
	}
	for _, r := range p.Replies {
		if slices.Contains(w.replied, r.Token) {
			w.T.Errorf("a second reply to call %d", r.Token)
		}
		w.replied = append(w.replied, r.Token)
		w.printf("reply to call %d: %s", r.Token, showReply(r.Body))
	}
	if p.Again {
		w.printf("more to do")
	}
	if p.Reclaim {
		w.printf("verify the fence, claim again")
	}
	if p.RereadBrokers {
		w.printf("read the brokers again")
	}
	if p.Resign != "" {
		w.printf("RESIGN: %s", p.Resign)
	}
	if len(p.Requests)+len(p.Writes) > 0 && !w.M.Active() {
		w.T.Fatal("requests or writes of a machine that is not active")
	}
}

// Target is the name of a write in a scenario, for example the partition or the topic.
func Target(b api.WriteBody) string {
	switch b := b.(type) {
	case api.SetState:
		return b.ID.String()
	case api.CreateState:
		return b.ID.String()
	case api.RestoreState:
		return b.ID.String()
	case api.SaveRemovedTopic:
		return "removed-" + b.Name
	case api.SaveDrained:
		return "drained"
	case api.SaveRegistrations:
		return "registrations"
	case api.SaveForgotten:
		return fmt.Sprint("forgotten-", b.ID)
	case api.SaveBrokerHistory:
		return "broker-history"
	case api.SetTopic:
		return b.Name
	case api.CreateTopic:
		return b.Name
	case api.NextProducerIDs:
		return "producer-ids"
	case api.SetLegacyReassignments:
		return "legacy"
	case api.MarkTopic:
		return "mark-" + b.Topic
	case api.ConfirmMarker:
		return "marker-" + b.Topic
	case api.DropMarker:
		return "drop-" + b.Topic
	case api.DeleteTopic:
		return "znodes-" + b.Name
	}
	return "notifications"
}

func (w *World) takeWrite(name string) api.Write {
	i := slices.IndexFunc(w.writes, func(x api.Write) bool { return Target(x.Body) == name })
	if i < 0 {
		w.T.Fatalf("no write of %s is in flight", name)
	}
	x := w.writes[i]
	w.writes = slices.Delete(w.writes, i, i+1)
	return x
}

// Applied returns the result of a successful write.
func Applied(x api.Write) api.Result {
	r := api.Result{Seq: x.Seq}
	switch b := x.Body.(type) {
	case api.SetState:
		r.Version = int32(b.State.PartitionEpoch) + 1
	case api.RestoreState:
		r.Version = b.Least
	case api.SetTopic:
		r.Version = b.Version + 1
	case api.SetLegacyReassignments:
		r.Version = b.Version + 1
	case api.NextProducerIDs:
		r.Start, r.Length = 4000, 1000
	}
	return r
}

func showWrite(b api.WriteBody) string {
	switch b := b.(type) {
	case api.SetState:
		return fmt.Sprintf("%v: %s, by %d, over version %d", b.ID, showState(b.State, false), b.State.ControllerEpoch, b.State.PartitionEpoch)
	case api.CreateState:
		return fmt.Sprintf("%v: %s, by %d, new", b.ID, showState(b.State, false), b.State.ControllerEpoch)
	case api.SaveRemovedTopic:
		switch {
		case !b.SupersededBy.IsZero():
			return fmt.Sprintf("removed-%s: superseded by id %d", b.Name, b.SupersededBy[0])
		case len(b.Partitions) == 0:
			return fmt.Sprintf("removed-%s: nothing to keep", b.Name)
		}
		return fmt.Sprintf("removed-%s: id %d, %d partitions", b.Name, b.ID[0], len(b.Partitions))
	case api.RestoreState:
		over := "new"
		if !b.New {
			over = fmt.Sprintf("over version %d", b.State.PartitionEpoch)
		}
		return fmt.Sprintf("%v: %s, by %d, %s, until its version is %d", b.ID, showState(b.State, false), b.State.ControllerEpoch, over, b.Least)
	case api.SaveDrained:
		return fmt.Sprintf("drained: %v", b.Brokers)
	case api.SaveRegistrations:
		return fmt.Sprintf("registrations: %v", b.Brokers)
	case api.SaveForgotten:
		return showForgotten(b)
	case api.SaveBrokerHistory:
		return "broker-history: " + showHistory(b.BrokerHistory)
	case api.SetTopic:
		wanted := ""
		if b.Wanted > 0 {
			wanted = fmt.Sprintf(", %d replicas wanted", b.Wanted)
		}
		return fmt.Sprintf("topic %s: id %d, %s, over version %d%s", b.Name, b.ID[0], showLists(b.Partitions), b.Version, wanted)
	case api.CreateTopic:
		return fmt.Sprintf("topic %s: id %d, %s, new, %d configs", b.Name, b.ID[0], showLists(b.Partitions), len(b.Configs))
	case api.NextProducerIDs:
		return fmt.Sprintf("producer-ids: the next block, for %d", b.Broker)
	case api.SetLegacyReassignments:
		return fmt.Sprintf("legacy: remaining %v, over version %d", b.Left, b.Version)
	case api.MarkTopic:
		return "mark-" + b.Topic
	case api.ConfirmMarker:
		return fmt.Sprintf("marker-%s: do the marker and the topic exist?", b.Topic)
	case api.DropMarker:
		return fmt.Sprintf("drop-%s: delete the marker, topic known: %v", b.Topic, b.Known)
	case api.DeleteTopic:
		return fmt.Sprintf("znodes-%s: delete some of the topic's znodes, at version %d", b.Name, b.Version)
	}
	return fmt.Sprintf("notifications: %+v", b)
}

func showHistory(h api.BrokerHistory) string {
	out := []string{fmt.Sprintf("by %d, seen %d ms ago", h.ControllerEpoch, h.Seen)}
	for _, b := range h.Offline {
		out = append(out, fmt.Sprintf("%d offline for %d ms", b.ID, b.For))
	}
	for _, b := range h.Registered {
		out = append(out, fmt.Sprintf("%d registered %d ms ago", b.ID, b.For))
	}
	for _, id := range h.Unknown {
		out = append(out, fmt.Sprintf("%d unknown", id))
	}
	for _, r := range h.Removed {
		out = append(out, fmt.Sprintf("%d has to delete %v", r.Broker, r.ID))
		if r.InFailedDir {
			out[len(out)-1] += " from a failed directory"
		}
	}
	for _, d := range h.Deletions {
		text := fmt.Sprintf("%d has to delete %s %v", d.Broker, d.Topic, d.Partitions)
		if d.Metadata {
			text += " from its metadata"
		} else if d.FailedIn != 0 {
			text += " from a failed directory"
		}
		out = append(out, text)
	}
	if h.LossFor > 0 {
		out = append(out, fmt.Sprintf("long wait for %d ms", h.LossFor))
	}
	if h.InDoubt {
		out = append(out, "in doubt")
	}
	if len(h.Uncompared) > 0 {
		out = append(out, fmt.Sprint("uncompared ", h.Uncompared))
	}
	for _, w := range h.Interrupted {
		out = append(out, fmt.Sprintf("waited beside %d for %d ms from %d ms ago", w.ID, w.For, w.Began))
	}
	for _, b := range h.Compared {
		out = append(out, fmt.Sprintf("%d@%d awaited/acknowledged/known %d/%d/%d ms ago", b.ID, b.Epoch, b.Awaited, b.Acknowledged, b.Known))
	}
	return strings.Join(out, ", ")
}

func showAsks(asks []api.Ask) string {
	var out []string
	for _, a := range asks {
		var logs []string
		for _, l := range a.Logs {
			text := fmt.Sprintf("%v up to epoch %d", l.ID, l.Epoch)
			if l.Epochs {
				text += ", with its epochs"
			}
			if l.Leader != nil {
				text += fmt.Sprintf(", compared with leader %d", l.Leader.ID)
			}
			logs = append(logs, text)
		}
		out = append(out, fmt.Sprintf("%d@%d has %s", a.Broker.ID, a.Broker.Epoch, strings.Join(logs, ", ")))
	}
	return strings.Join(out, "; ")
}

func showLists(parts []api.PartitionRead) string {
	var out []string
	for _, p := range parts {
		out = append(out, fmt.Sprintf("%d on %s", p.Number, showAssignment(&p.Assignment)))
	}
	return strings.Join(out, ", ")
}

func showAssignment(a *partition.Assignment) string {
	text := fmt.Sprint(a.Replicas)
	if len(a.Adding) > 0 {
		text += fmt.Sprintf(" adding %v", a.Adding)
	}
	if len(a.Removing) > 0 {
		text += fmt.Sprintf(" removing %v", a.Removing)
	}
	return text
}

func showLoss(l *api.ElectionLoss) string {
	if l == nil {
		return ""
	}
	text := "; may lose records"
	if l.Records > 0 {
		text = fmt.Sprintf("; loses %d records", l.Records)
	}
	if len(l.Uncompared) > 0 {
		text += fmt.Sprintf(", without %v", l.Uncompared)
	}
	if len(l.Diverged) > 0 {
		text += fmt.Sprintf(", diverged from %v", l.Diverged)
	}
	return text
}

func showState(s partition.State, version bool) string {
	text := fmt.Sprintf("leader %d epoch %d isr %v", s.Leader, s.LeaderEpoch, []int32(s.ISR))
	if s.Recovery != 0 {
		text += " recovering"
	}
	if s.LostRecords {
		text += " lost records"
	}
	if s.Damaged != nil {
		text += fmt.Sprintf(" damaged %v", []int32(*s.Damaged))
	}
	if version {
		text += fmt.Sprintf(" version %d by %d", s.PartitionEpoch, s.ControllerEpoch)
	}
	return text
}

func showRequest(r api.Request) string {
	text := r.Kind.String()
	if r.Delete {
		text += " with delete"
	}
	if r.Kind == api.UpdateMetadata {
		var ids []string
		for _, l := range r.Live {
			if l.ID == Self {
				ids = append(ids, "Baton")
			} else {
				ids = append(ids, fmt.Sprint(l.ID))
			}
		}
		text += " live [" + strings.Join(ids, " ") + "]"
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			switch {
			case r.Delete:
				text += fmt.Sprintf("\n    %s-%d: epoch %d", t.Name, p.Number, p.State.LeaderEpoch)
				continue
			case p.State.Leader == isr.LeaderDuringDelete:
				text += fmt.Sprintf("\n    %s-%d: deleted, leader %d epoch %d", t.Name, p.Number, p.State.Leader, p.State.LeaderEpoch)
				continue
			}
			text += fmt.Sprintf("\n    %s-%d: %s", t.Name, p.Number, showState(p.State, true))
			if p.IsNew && r.Kind == api.LeaderAndISR {
				text += " new"
			}
			if p.Assignment.Reassigning() {
				text += " on " + showAssignment(p.Assignment)
			}
			if len(p.Offline) > 0 && r.Kind == api.UpdateMetadata {
				text += fmt.Sprintf(" offline %v", p.Offline)
			}
		}
	}
	return text
}

func showReply(b api.ReplyBody) string {
	out := showTopics(b)
	switch r := b.(type) {
	case api.AlterPartitionReply:
		if r.Err != nil {
			return r.Err.Message
		}
		for _, it := range r.Items {
			if it.Err != nil {
				out = append(out, fmt.Sprintf("%s-%d %s", it.Topic, it.Number, it.Err.Message))
			} else {
				out = append(out, fmt.Sprintf("%s-%d %s", it.Topic, it.Number, it.State))
			}
		}
	case api.ChangeDrainedReply:
		if r.Err != nil {
			return r.Err.Message + ": " + r.Message
		}
		return "done"
	case api.ForgetBrokerReply:
		if r.Err != nil {
			return r.Err.Message + ": " + r.Message
		}
		return "done"
	case api.ControlledShutdownReply:
		if r.Err != nil {
			return r.Err.Message
		}
		return fmt.Sprintf("remaining %v", r.Remaining)
	case api.AllocateProducerIDsReply:
		if r.Err != nil {
			return r.Err.Message
		}
		return fmt.Sprintf("%d ids from %d", r.Length, r.Start)
	case api.ElectLeadersReply:
		if r.Err != nil {
			return r.Err.Message
		}
		for _, e := range r.Results {
			switch {
			case e.Err == nil:
				out = append(out, e.ID.String()+" elected")
			case e.Message == "":
				out = append(out, e.ID.String()+" "+e.Err.Message)
			default:
				out = append(out, fmt.Sprintf("%v %s: %s", e.ID, e.Err.Message, e.Message))
			}
		}
		if len(out) == 0 {
			return "nothing"
		}
	case api.CreateTopicsReply:
		for _, t := range r.Topics {
			if t.Err != nil {
				out = append(out, fmt.Sprintf("%s %s: %s", t.Name, t.Err.Message, t.Message))
			} else {
				out = append(out, fmt.Sprintf("%s created, id %d, %d partitions, factor %d", t.Name, t.ID[0], t.Partitions, t.Factor))
			}
		}
		out = append(out, throttle(r.Throttle)...)
	}
	if r, ok := b.(api.AlterReassignmentsReply); ok {
		if r.Err != nil {
			return r.Err.Message
		}
		for _, it := range r.Items {
			if it.Err != nil {
				out = append(out, fmt.Sprintf("%v %s: %s", it.ID, it.Err.Message, it.Message))
			} else {
				out = append(out, fmt.Sprintf("%v accepted", it.ID))
			}
		}
	}
	sort.Strings(out)
	return strings.Join(out, "; ")
}

func showTopics(b api.ReplyBody) (out []string) {
	switch r := b.(type) {
	case api.DeleteTopicsReply:
		for _, t := range r.Topics {
			text := fmt.Sprintf("%q deleted", t.Name)
			if t.Err != nil {
				text = fmt.Sprintf("%q id %d: %s", t.Name, t.ID[0], t.Err.Message)
			}
			out = append(out, text)
		}
		out = append(out, throttle(r.Throttle)...)
	case api.CreatePartitionsReply:
		for _, t := range r.Topics {
			text := t.Name + ": partitions added"
			if t.Err != nil {
				text = fmt.Sprintf("%s %s: %s", t.Name, t.Err.Message, t.Message)
			}
			out = append(out, text)
		}
		out = append(out, throttle(r.Throttle)...)
	}
	return out
}

func throttle(wait api.Millis) []string {
	if wait == 0 {
		return nil
	}
	return []string{fmt.Sprintf("throttled for %d ms", wait)}
}

// Play runs commands of the scenario files, and returns the output of the last one. The lines after the first are a command's input.
func (w *World) Play(t *testing.T, commands ...string) (out string) {
	t.Helper()
	for _, text := range commands {
		line, input, _ := strings.Cut(text, "\n")
		cmd, args, err := datadriven.ParseLine(line)
		if err != nil {
			t.Fatal(err)
		}
		out = w.run(t, &datadriven.TestData{Cmd: cmd, CmdArgs: args, Input: input})
	}
	return out
}
