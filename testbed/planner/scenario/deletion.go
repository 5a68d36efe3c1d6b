package scenario

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/testbed/kit/tier"

	"github.com/cockroachdb/datadriven"
)

// RunWithDeletions interrupts each scenario: all brokers return, and all topics are deleted. Whatever was in progress,
// the deletions end, each call gets one reply, and the machine keeps nothing of the topics. What it kept would grow with each deleted
// topic, or be applied to the next topic with that name or slot.
func RunWithDeletions(t *testing.T) {
	skipRewrite(t)
	stride := tier.Pick(3, 3, 1)
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var steps []datadriven.TestData
		datadriven.RunTest(t, path, func(_ *testing.T, d *datadriven.TestData) string {
			steps = append(steps, *d)
			return d.Expected
		})
		for n := len(steps); n > 0 && !t.Failed(); n -= stride {
			w := NewWorld(false)
			for i := range steps[:n] {
				w.run(t, &steps[i])
			}
			if problems := w.deleteEverything(); len(problems) > 0 {
				t.Errorf("after %s: %s", steps[n-1].Pos, strings.Join(problems, "\n"))
			}
		}
	})
}

// deleteEverything deletes all topics, and returns what is wrong afterwards.
func (w *World) deleteEverything() (problems []string) {
	if !w.M.Active() || !w.M.Snapshot().Settings.DeleteTopics {
		return nil
	}
	w.out.Reset()
	for _, b := range w.M.Stats().Bad { // these wait for an operator
		if name, ok := strings.CutPrefix(b.Path, "/brokers/topics/"); ok && !strings.Contains(name, "/") {
			return nil
		}
	}
	var names []string
	for round := range 6 { // a topic that is being created is deleted in the next round; together they outlast every pause
		marked := slices.Sorted(slices.Values(w.M.TopicNames()))
		names = append(names, marked...)
		w.Step(api.WorkChanged{Deleting: marked})
		if w.finishWork(); round == 1 {
			w.registerAll()
		}
		w.Now += 200_000
		w.Step(api.Tick{})
	}
	w.finishWork()
	if left := w.M.TopicNames(); len(left) > 0 {
		return []string{fmt.Sprintf("the topics %v are not deleted: %v", left, w.M.Stats().Deleting)}
	}
	if strings.Contains(w.out.String(), "broken invariant") || strings.Contains(w.out.String(), "RESIGN") {
		problems = append(problems, w.out.String())
	}
	if uint64(len(w.replied)) != w.Token {
		problems = append(problems, fmt.Sprintf("of %d calls, only %v have a reply", w.Token, w.replied))
	}
	s := search{names: names, seen: map[uintptr]bool{}}
	s.visit("Machine", reflect.ValueOf(w.M))
	return append(problems, s.found...)
}

// registerAll registers and connects the brokers that the scenarios use.
func (w *World) registerAll() {
	image := w.M.View().Image
	var all []cluster.Broker
	ids := append(slices.Clone(image.AssignableBrokers()), 1, 2, 3, 4)
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		if b := image.Broker(id); b != nil {
			all = append(all, *b)
		} else {
			all = append(all, cluster.Broker{ID: id, Epoch: 900 + epoch.Broker(id)})
		}
	}
	w.Step(api.BrokersChanged{Brokers: all})
	for _, b := range all {
		delete(w.inFlight, b.ID)
		w.Step(api.ChannelUp{Broker: b.ID, Epoch: b.Epoch, Conn: 1_000_000 + uint64(b.ID)})
	}
}

// finishWork applies all writes, and answers all requests and reads. Measurements time out.
func (w *World) finishWork() {
	for range 1000 {
		switch {
		case len(w.writes) > 0:
			w.Step(w.commit(w.takeWrite(Target(w.writes[0].Body))))
		case len(w.inFlight) > 0:
			w.reply(slices.Min(slices.Collect(maps.Keys(w.inFlight))), 0, nil)
		case len(w.reads) > 0:
			r := w.reads[0]
			w.reads = w.reads[1:]
			w.Step(w.readResult(r))
		default:
			return
		}
	}
	w.T.Fatal("still writes, reads or requests after 1000 results")
}

// readResult returns what a read finds if ZooKeeper has the same as the image.
func (w *World) readResult(r api.Read) api.Event {
	if r.TopicConfig != "" {
		return api.TopicConfigRead{Topic: r.TopicConfig}
	}
	var ev api.Refreshed
	for _, id := range r.States {
		s := api.StateRead{ID: id, Zxid: 50}
		if p := w.M.View().Image.Partition(id); p != nil {
			s.Exists, s.State = p.Known, p.State
		}
		ev.States = append(ev.States, s)
	}
	return ev
}

// search finds the places in a machine that name a topic, or have the slot of a partition.
type search struct {
	names []string
	seen  map[uintptr]bool
	found []string
}

// mayKeep are the fields that may outlast a topic.
var mayKeep = []string{
	"Plan", "Event", "DecisionRecord", "current", "both", "skipped", "onlyFollowed", // they are overwritten before their next use
	"missedDeletions", "orphanedLogs", "stored", "storedOrders", // they wait for a broker's next registration
	"Image", "image", "Settings", "settings", "live", // a string in them may equal a topic's name by chance
}

func (s *search) visit(path string, v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		if slices.Contains(s.names, v.String()) {
			s.found = append(s.found, fmt.Sprintf("%s still has the topic %s", path, v))
		}
	case reflect.Pointer:
		if !v.IsNil() && !s.seen[v.Pointer()] {
			s.seen[v.Pointer()] = true
			s.visit(path, v.Elem())
		}
	case reflect.Interface:
		s.visit(path, v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			s.visit(path, v.Index(i))
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			s.visit(path, key)
			s.visit(path, value)
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[cluster.Slots]() {
			if v.FieldByName("n").Int() > 0 {
				s.found = append(s.found, path+" still has a slot")
			}
			return
		}
		for i := range v.NumField() {
			if name := v.Type().Field(i).Name; name != "base" && name != "areas" && !slices.Contains(mayKeep, name) {
				s.visit(path+"."+name, v.Field(i))
			}
		}
	default:
	}
}
