package standby

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster/observed"
	"baton/partition"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// reported is an image with a reporter, which gets events and answers without a server.
type reported struct {
	*image
	queue changeQueue
	zxid  int64
}

// newReported has topic t with one partition on the brokers 1, 2 and 3, and broker 3 as the controller.
func newReported() *reported {
	r := &reported{image: newImage(), zxid: 10}
	r.reporter = newReporter(&r.queue)
	r.reporter.toList, r.reporter.toRead = nil, nil
	r.list([]string{"t"})
	r.answer(znode.TopicItself, 5, topicText("1,2,3"))
	r.answer(0, 6, stateText(0))
	r.reporter.brokers = map[int32]int64{1: 1, 2: 2, 3: 3}
	r.controllerIs(`{"version":1,"brokerid":3,"timestamp":"1"}`)
	return r
}

func (r *reported) znode(created int64, data string) jute.Znode {
	r.zxid++
	r.reporter.zxid = r.zxid
	n := jute.Znode{Exists: true, Data: []byte(data)}
	n.Stat.Czxid, n.Stat.Mzxid, n.Stat.EphemeralOwner = created, r.zxid, 1
	return n
}

func (r *reported) answer(number int32, created int64, data string) {
	id := partition.ID{Topic: "t", Number: number}
	r.mark(id)
	r.take()
	r.merge(id, r.znode(created, data))
}

func (r *reported) controllerIs(data string) {
	r.reporter.controller(r.znode(r.zxid, data))
	r.reporter.begin(r.image)
}

// expect compares the kinds of the changes since the last call.
func (r *reported) expect(t *testing.T, want string) []observed.Change {
	t.Helper()
	changes := r.queue.take()
	var kinds []string
	for _, c := range changes {
		is := []bool{c.Began, c.Ended != "", c.Registered != nil, c.Unregistered != nil, c.Claimed != nil, c.Assigned != nil, c.Written != nil, c.Untouched != nil, c.FailedDir != nil}
		kinds = append(kinds, strings.Fields("began ended registered unregistered claimed assigned written untouched failed")[slices.Index(is, true)])
	}
	if got := strings.Join(kinds, " "); got != want {
		t.Fatalf("reported %q, want %q", got, want)
	}
	return changes
}

const begins = "began registered registered registered claimed"

func TestChangesAreReportedWhileABrokerIsTheController(t *testing.T) {
	r := newReported()
	r.expect(t, begins)
	r.reporter.event(jute.EventDeleted, "/brokers/ids/1")
	r.answer(0, 6, stateText(1))
	c := r.expect(t, "unregistered written")
	if w := c[1].Written; w.Before.LeaderEpoch != 0 || w.After.LeaderEpoch != 1 || c[0].Unregistered.Zxid > w.After.Zxid {
		t.Errorf("%+v after %+v", w, c[0].Unregistered)
	}
	r.answer(znode.TopicItself, 5, topicText("1,2,3"))
	r.answer(znode.TopicItself, 5, topicText("2,3"))
	r.expect(t, "assigned")

	r.controllerIs(string(znode.EncodeController(2000001, znode.BatonInfo{Name: "a"}, time.Now())))
	r.answer(0, 6, stateText(2))
	r.expect(t, "ended")
	r.controllerIs(`{"version":1,"brokerid":2,"timestamp":"1"}`)
	r.answer(0, 6, stateText(3))
	r.expect(t, "began registered registered claimed written")
}

func TestDeletionsAreNoDecisions(t *testing.T) {
	r := newReported()
	r.expect(t, begins)
	r.reporter.event(jute.EventCreated, "/admin/delete_topics/t")
	r.answer(0, 6, stateText(1))
	r.reporter.event(jute.EventDeleted, "/admin/delete_topics/t")
	created := r.zxid + 1
	r.answer(0, created, stateText(0)) // of the next topic of this name, which was not read yet
	r.expect(t, "")
	r.answer(znode.TopicItself, created, topicText("1,2,3"))
	r.answer(0, created, stateText(0))
	if w := r.expect(t, "written")[0].Written; !w.IsNew() {
		t.Errorf("%+v is not new", w)
	}
}

func TestStatesFromBeforeARestartAreReported(t *testing.T) {
	r := newReported()
	r.expect(t, begins)
	member := r.topics["t"].states[0].state.ISR[0]
	path := fmt.Sprint("/brokers/ids/", member)
	r.reporter.event(jute.EventDeleted, path)
	r.reporter.read(path, r.znode(r.zxid+1, "{}"))
	r.reporter.review(r.image)
	r.expect(t, "unregistered registered")
	r.reporter.reviews[member] = time.Now().Add(-reviewAfter)
	r.reporter.review(r.image)
	r.reporter.review(r.image)
	r.expect(t, "untouched")
}

func TestTooManyChangesEndTheWatch(t *testing.T) {
	r := newReported()
	for range maxChanges + 10 {
		r.reporter.read("/log_dir_event_notification/log_dir_event_1", jute.Znode{})
		r.reporter.begin(r.image)
	}
	if all := r.queue.take(); len(all) != maxChanges+1 || all[maxChanges].Ended == "" {
		t.Fatalf("%d changes, the last is %+v", len(all), all[len(all)-1])
	}
	r.reporter.begin(r.image)
	r.expect(t, begins)
}
