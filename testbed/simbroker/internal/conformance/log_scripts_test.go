package conformance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// askEach sends each request with which Baton reads a log.
func (r *run) askEach(listener, step string, l logOf) {
	r.askAs(listener, step+", end", l.listOffsets(debugging, latest))
	r.askAs(listener, step+", high watermark", l.listOffsets(consumer, latest))
	r.askAs(listener, step, l.endOfEpoch(0))
	r.askAs(listener, step, l.fetch(0, 1))
	r.askAs(listener, step+", end of an epoch", l.fetchEpoch(0))
}

func clientEpochs(r *run) {
	r.assign(topicA("current"), leads(1, 5, 5), leads(2, 5, 5))
	for n, role := range []string{"leader", "follower"} {
		for i, age := range []string{"older", "equal", "newer"} {
			l, step, epoch := logOf{"current", int32(n)}, role+", "+age, int32(4+i)
			end, high, epochEnd, fetch := l.listOffsets(debugging, latest), l.listOffsets(consumer, latest), l.endOfEpoch(5), l.fetch(0, 1)
			end.Topics[0].Partitions[0].CurrentLeaderEpoch, high.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch, epoch
			epochEnd.Topics[0].Partitions[0].CurrentLeaderEpoch, fetch.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch, epoch
			r.ask(step+", end", end)
			r.ask(step+", high watermark", high)
			r.ask(step, epochEnd)
			r.ask(step, fetch)
		}
	}
	r.ask("a consumer at a follower", logOf{"current", 1}.fetchAs(consumer, 0))
}

func unknownPartitions(r *run) {
	r.askEach(batonUser, "unknown topic", logOf{"unknown", 0})
	r.askEach(batonUser, "unknown number", logOf{"current", 7})
	r.um("on other brokers", topicA("elsewhere"), leads(2, 0, 0), on(2, 3))
	r.askEach(batonUser, "on other brokers", logOf{"elsewhere", 0})
	r.lai("rejected", topicA("elsewhere"), leads(2, 0, 0), on(2, 3))
	r.askEach(batonUser, "after a rejected LeaderAndIsr", logOf{"elsewhere", 0})
	r.lai("without UpdateMetadata", topicA("uncached"), leads(1, 0, 0))
	r.askEach(batonUser, "without UpdateMetadata", logOf{"uncached", 0})
	r.askAs(superUser, "without UpdateMetadata", logOf{"uncached", 0}.produce(1, 1, 1))
	r.assign(topicA("deleted"), leads(1, 0, 0))
	r.sr("deleted", noID("deleted"), deletes(0, -2))
	r.askEach(batonUser, "deleted", logOf{"deleted", 0})
}

// highWatermark plays the followers 2 and 3.
func highWatermark(r *run) {
	t, l := topicA("high"), logOf{"high", 0}
	high := func(step string) { r.ask(step, l.listOffsets(consumer, latest)) }
	r.assign(t, leads(1, 0, 0))
	r.write(l, 3, 1)
	r.write(l, 2, 1)
	high("no follower has fetched")
	r.ask("follower 2 has all records", l.fetchAs(2, 5))
	r.ask("follower 3 has the first batch", l.fetchAs(3, 3))
	high("the first batch is committed")
	r.ask("a consumer", l.fetchAs(consumer, 0))
	r.ask("a consumer above the high watermark", l.fetchAs(consumer, 4))
	r.ask("a broker that is not a replica", l.fetchAs(9, 0))
	r.assign(t, leads(1, 1, 1))
	high("below the start of a new leader epoch")
	r.ask("a follower has all records in the new epoch", l.fetchAs(2, 5))
	r.ask("both followers have all records", l.fetchAs(3, 5))
	high("at the start of the new leader epoch")

	t, l = topicA("few"), logOf{"few", 0}
	r.assign(t, leads(1, 0, 0), isr(1), leads(1, 0, 0), on(1))
	r.askAs(superUser, "acks=all below min.insync.replicas", l.produce(-1, 1, 1))
	r.askAs(superUser, "acks=1 below min.insync.replicas", l.produce(1, 1, 1))
	high("below min.insync.replicas")
	l.number = 1
	r.askAs(superUser, "acks=all with fewer replicas than min.insync.replicas", l.produce(-1, 1, 1))
	r.askAs(superUser, "acks=1 with fewer replicas than min.insync.replicas", l.produce(1, 1, 1))
	high("fewer replicas than min.insync.replicas")
}

func fetchLimits(r *run) {
	const large, small = 100_000, 1000 // the size of a batch is a little more than that of its value
	r.assign(topicA("sizes"), leads(1, 3, 3), leads(1, 3, 3), leads(1, 3, 3), leads(1, 3, 3))
	large0, large1, small2, empty3 := logOf{"sizes", 0}, logOf{"sizes", 1}, logOf{"sizes", 2}, logOf{"sizes", 3}
	for range 2 {
		r.write(large0, 1, large)
		r.write(large1, 1, large)
		r.write(small2, 1, small)
	}
	r.ask("an oversized batch", large0.fetch(0, 1))
	r.ask("an oversized batch, limit 0", large0.fetch(0, 0))
	r.ask("two oversized batches", large0.fetch(0, 64<<10, 1))
	r.ask("an oversized batch after an empty log", empty3.fetch(0, 64<<10, 0, 1))
	r.ask("an oversized batch after a small one", small2.fetch(0, 64<<10, 0))
	r.ask("a small batch after an oversized one", large0.fetch(0, 64<<10, 1, 2))
	r.ask("the limit is within the second batch", large0.fetch(0, large*3/2, 1))
	r.ask("all batches fit", large0.fetch(0, 1<<20, 1, 2))
	for _, limit := range []int32{1, large * 3 / 2, large * 5 / 2, large * 7 / 2} {
		req := large0.fetch(0, 1<<20, 1, 2)
		req.MaxBytes = limit
		r.ask(fmt.Sprint("the response is limited to ", limit), req)
	}
}

// truncation has the broker follow a leader that lacks some of its records.
func truncation(r *run) {
	t, peer := topicA("cut"), client{r.peer.Addr(batonUser), "baton"}
	names := []string{"the last epoch is lost", "a part of an epoch is lost", "all records are lost", "records are replaced"}
	all := func(leader, epoch int32) (options []option) {
		for range names {
			options = append(options, leads(leader, epoch, epoch), on(1, peerID))
		}
		return append(options, t, brokerEpoch(-1))
	}
	r.assign(all(1, 2)...)
	r.assignAt(peer, all(peerID, 2)...)
	for n := range int32(len(names)) {
		r.write(logOf{"cut", n}, 3, 1)
		if n != 2 {
			r.writeAt(peer, logOf{"cut", n}, 3, 1)
		}
	}
	r.write(logOf{"cut", 1}, 2, 1)
	r.assign(all(1, 4)...)
	for _, n := range []int32{0, 3} {
		r.write(logOf{"cut", n}, 2, 1)
	}
	r.assignAt(peer, all(peerID, 6)...)
	r.writeAt(peer, logOf{"cut", 3}, 4, 1)
	r.assign(all(peerID, 6)...)
	for n, end := range []int64{3, 3, 0, 7} {
		r.measureCopy(names[n], logOf{"cut", int32(n)}, 0, end)
	}
}

// purgedLeader has the broker copy logs whose first records are deleted.
func purgedLeader(r *run) {
	peer := client{r.peer.Addr(batonUser), "baton"}
	for n, start := range []int64{3, 4, 6} {
		l := logOf{"purged", int32(n)}
		in := func(epoch int32, replicas ...int32) []option {
			return []option{topicA(l.topic), leads(peerID, epoch, epoch), number(l.number), on(replicas...), isr(peerID), brokerEpoch(-1)}
		}
		r.assignAt(peer, in(2, peerID)...)
		r.writeAt(peer, l, 3, 1)
		r.writeAt(peer, l, 3, 1)
		r.send(peer, l.deleteRecords(start))
		r.assignAt(peer, in(4, 1, peerID)...)
		r.assign(in(4, 1, peerID)...)
		r.measureCopy(fmt.Sprint("the leader starts at ", start), l, start, 6)
	}
}

// measureCopy measures a follower's log once it has the offsets of its leader.
func (r *run) measureCopy(step string, l logOf, start, end int64) {
	r.until("the follower to have the leader's log: "+step, func() bool {
		return r.answer(l.fetch(end, 1)) == fmt.Sprintf("[] (start %d, high %d)", start, end) &&
			strings.HasPrefix(r.answer(l.listOffsets(debugging, latest)), fmt.Sprint(end, " in"))
	})
	r.measure(step, l, end)
}

// storedLogs are the partitions of the topic "logs", with their ends.
var storedLogs = []struct {
	name string
	end  int64
}{{"three epochs", 11}, {"empty", 0}, {"a last epoch without records", 5}, {"purged within a batch", 7}, {"purged", 5}}

func logs(r *run) {
	lead := func(n, epoch int32, options ...option) logOf {
		r.assign(append([]option{topicA("logs"), leads(1, epoch, epoch), number(n)}, options...)...)
		return logOf{"logs", n}
	}
	r.write(lead(0, 2), 5, 1)
	r.write(lead(0, 4), 3, 1)
	r.write(logOf{"logs", 0}, 2, 1)
	lead(0, 5)
	r.write(lead(0, 7), 1, 1)
	lead(1, 3)
	r.write(lead(2, 2), 5, 1)
	lead(2, 7)
	// A sole replica commits its records at once, and only committed records can be deleted.
	r.write(lead(3, 2, on(1)), 2, 1)
	r.write(lead(3, 4, on(1)), 2, 1)
	r.askAs(superUser, "within a batch", logOf{"logs", 3}.deleteRecords(3))
	r.askAs(superUser, "below the start", logOf{"logs", 3}.deleteRecords(1))
	r.askAs(superUser, "above the end", logOf{"logs", 3}.deleteRecords(9))
	r.write(lead(3, 7), 3, 1)
	r.write(lead(4, 2, on(1)), 2, 1)
	r.write(lead(4, 4, on(1)), 3, 1)
	r.askAs(superUser, "all", logOf{"logs", 4}.deleteRecords(-1))
	r.measureAll("leader")
	r.assign(allLogs(2, 10)...)
	r.measureAll("follower")
	r.assign(allLogs(-1, 11)...)
	r.measureAll("no leader")
}

// restarted continues with the logs of the script "logs".
func restarted(r *run) {
	r.assign(topicA("left"), leads(1, 5, 5), leads(1, 5, 5), leads(1, 5, 5), leads(1, 5, 5))
	r.restart()
	r.ask("before any UpdateMetadata", newMetadata(1, "logs"))
	r.askEach(batonUser, "before any request of the controller", logOf{"logs", 0})
	r.um("the controller epoch is forgotten", append(allLogs(-1, 11), controllerEpoch(1))...)
	r.askEach(batonUser, "before any LeaderAndIsr", logOf{"logs", 0})
	r.lai("no leader", allLogs(-1, 11)...)
	r.measureAll("no leader")
	r.lai("leader in that epoch", allLogs(1, 11)...)
	r.lai("leader in the next epoch", allLogs(1, 12)...)
	r.measureAll("leader")
	r.sr("a log that is not open, kept", noID("left"), stops(0, 0))
	r.sr("a log that is not open, deleted with an older epoch", noID("left"), deletes(0, 0))
	r.lai("the leader epoch is forgotten", topicA("left"), leads(2, 1, 1), number(1), notNew)
	r.lai("the topic id is not forgotten", topicB("left"), leads(1, 6, 6), number(2), notNew)
	r.sr("the log with the other id", noID("left"), deletes(2, 0))
	r.lai("no longer a replica", topicA("left"), leads(2, 6, 6), number(3), on(2, 3), notNew)
	r.sr("no longer a replica", noID("left"), deletes(3, 6))
}

func allLogs(leader, epoch int32) []option {
	return append(slices.Repeat([]option{leads(leader, epoch, epoch), notNew}, len(storedLogs)), topicA("logs"))
}

func (r *run) measureAll(state string) {
	for n, l := range storedLogs {
		r.measure(state+", "+l.name, logOf{"logs", int32(n)}, l.end)
	}
}

// measure asks for the offsets, the batches and the epochs of a log.
func (r *run) measure(step string, l logOf, end int64) {
	r.askAll(step+", start, end, high watermark",
		l.listOffsets(debugging, earliest), l.listOffsets(debugging, latest), l.listOffsets(consumer, latest))
	r.askAll(step+", offset 0, last, end, beyond", l.fetch(0, 1), l.fetch(end-1, 1), l.fetch(end, 1), l.fetch(end+1, 1))
	var ofLeader, ofReplica []kmsg.Request
	for _, epoch := range []int32{0, 2, 3, 4, 6, 7, 12, 13} {
		ofLeader, ofReplica = append(ofLeader, l.endOfEpoch(epoch)), append(ofReplica, l.fetchEpoch(epoch))
	}
	step += ", epochs 0 2 3 4 6 7 12 13"
	if r.askAll(step, ofLeader...); r.fetchesEpochs() {
		r.askAll(step, ofReplica...)
	}
}

// askAll notes the answers to requests of one kind in one line, and only once if they are all equal.
func (r *run) askAll(step string, requests ...kmsg.Request) {
	var answers []string
	for _, req := range requests {
		answers = append(answers, r.answer(req))
	}
	if !slices.ContainsFunc(answers, func(a string) bool { return a != answers[0] }) {
		answers = answers[:1]
	}
	r.note(kmsg.NameForKey(requests[0].Key())+", "+step, strings.Join(answers, " | "))
}
