package conformance

import "fmt"

func brokerEpochs(r *run) {
	t := topicA("req")
	r.lai("the first request of all", topicA("first"), leads(1, 0, 0))
	r.lai("follower before any UpdateMetadata", topicA("first"), leads(1, 0, 0), leads(2, 0, 0))
	r.um("the first one")
	for i, c := range []struct {
		name  string
		epoch option
	}{{"older", brokerEpochOffBy(-1)}, {"0", brokerEpoch(0)}, {"-1", brokerEpoch(-1)}, {"newer", brokerEpochOffBy(1000)}} {
		epoch := int32(i + 3)
		r.lai(c.name, t, leads(1, epoch, epoch), leads(2, epoch, epoch), c.epoch)
		r.um(c.name, c.epoch)
		r.sr(c.name, t, stops(0, epoch+1), c.epoch)
	}
	r.lai("no partition")
	if r.leaderAndISR < 7 { // the first version that a KRaft controller can send
		return
	}
	r.lai("KRaft, equal", t, leads(1, 7, 9), fromKRaft)
	r.um("KRaft, equal", fromKRaft)
	r.sr("KRaft, equal", t, stops(0, 7), inVersion(4), fromKRaft)
	r.lai("KRaft, -1, equal leader epoch", t, leads(1, 6, 8), fromKRaft, brokerEpoch(-1))
	r.um("KRaft, -1", fromKRaft, brokerEpoch(-1))
	r.um("after KRaft")
}

func leaders(r *run) {
	t := topicA("lead")
	r.lai("three new partitions", t, leads(1, 5, 7), leads(1, 5, 7), leads(1, 0, 0))
	r.lai("the same again", t, leads(1, 5, 7), leads(1, 5, 7), leads(1, 0, 0))
	r.lai("older leader epoch", t, leads(1, 4, 8))
	r.lai("equal leader epoch, newer partition epoch", t, leads(1, 5, 8))
	r.lai("equal leader epoch, another leader", t, leads(2, 5, 8))
	r.lai("newer leader epoch", t, leads(1, 6, 8))
	r.lai("newer leader epoch, older partition epoch", t, leads(1, 7, 3))
	r.lai("that leader epoch with a newer partition epoch", t, leads(1, 7, 9))
	r.lai("equal, newer, older and new", t, leads(1, 7, 9), leads(1, 6, 8), leads(1, -1, 0), leads(1, 1, 1))
	r.lai("older controller epoch in the state", t, leads(1, 8, 10), func(d *draft) { d.last().ControllerEpoch = 1 })
	t = topicA("twice")
	r.lai("a partition twice: new, then newer", t, leads(1, 3, 3), leads(1, 4, 4), number(0))
	r.lai("a partition twice: newer, then older", t, leads(1, 5, 5), leads(1, 3, 3), number(0))
	r.lai("a partition twice: older, then newer", t, leads(1, 3, 3), leads(1, 6, 6), number(0))
	t = topicA("gone")
	r.lai("not a replica, new", t, leads(2, 5, 7), on(2, 3))
	r.lai("not a replica, again", t, leads(2, 5, 7), on(2, 3))
	r.lai("not a replica, but the leader", t, leads(1, 5, 7), on(2, 3))
	r.lai("now a replica", t, leads(1, 5, 7))
	r.lai("no longer a replica, equal epoch", t, leads(1, 5, 7), on(2, 3))
	r.lai("no longer a replica, older epoch", t, leads(1, 4, 7), on(2, 3))
	r.lai("no longer a replica, newer epoch", t, leads(2, 6, 8), on(2, 3))
}

func followers(r *run) {
	t := topicA("follow")
	r.lai("new", t, leads(2, 5, 7))
	r.lai("the same again", t, leads(2, 5, 7))
	r.lai("the leader is not alive", t, leads(9, 6, 8))
	r.lai("only this request names the leader as alive", t, leads(9, 6, 8), alive(9))
	r.um("the leader is alive", alive(1, 2, 3, 9))
	r.lai("only UpdateMetadata has named the leader as alive", t, leads(9, 6, 8))
	r.lai("that again", t, leads(9, 6, 8))
	r.lai("no leader", t, leads(-1, 7, 9))
	r.lai("no leader, again", t, leads(-1, 7, 9))
	r.lai("becomes the leader in that epoch", t, leads(1, 7, 9))
	r.lai("new replica, no leader", t, leads(-1, 0, 0), number(1))
	r.lai("new replica, unknown leader", t, leads(77, 0, 0), number(2))
	r.lai("a leader is told that there is no leader", t, leads(-1, 8, 10))
	r.lai("a leader is told of an unknown leader", t, leads(77, 8, 10))
	r.lai("a leader follows, older partition epoch", t, leads(2, 8, 1))
	r.lai("unknown leader, older partition epoch", t, leads(77, 9, 1))
	r.um("no broker is alive", alive())
	r.lai("the leader is no longer alive", t, leads(2, 9, 10), alive())
	r.um("all are alive again")
}

func topicIDs(r *run) {
	a, b, none := topicA("ids"), topicB("ids"), noID("ids")
	r.lai("no id", none, leads(1, 5, 7), leads(2, 5, 7), inVersion(4))
	r.lai("the first id, equal epoch", a, leads(1, 5, 7), leads(2, 5, 7))
	r.lai("that again", a, leads(1, 5, 7), leads(2, 5, 7))
	r.lai("another id, newer epoch", b, leads(1, 6, 8), leads(2, 6, 8))
	r.lai("another id, older epoch", b, leads(1, 4, 6))
	r.lai("another id, not a replica", b, leads(2, 6, 6), on(2, 3))
	r.lai("no id any more, equal epoch", none, leads(1, 5, 7), leads(2, 5, 7), inVersion(4))
	r.lai("no id any more, newer epoch", none, leads(1, 7, 9), leads(2, 7, 9), inVersion(4))
	r.lai("the zero id, equal epoch", none, leads(1, 7, 9), leads(2, 7, 9))
	r.lai("the zero id, newer epoch", none, leads(1, 8, 10), leads(2, 8, 10))
	r.lai("the zero id, new", noID("zero"), leads(1, 0, 0))
	r.lai("the first id, newer epoch", topicA("zero"), leads(1, 1, 1))
	r.lai("another id after that", topicB("zero"), leads(1, 2, 2))
}

// stoppedReplicas has the broker lead the even partitions, and follow the odd ones.
func stoppedReplicas(r *run) {
	t := topicA("stop")
	r.lai("new", t, leads(1, 5, 7), leads(2, 5, 7))
	r.sr("unknown partition, kept", t, stops(8, 0))
	r.sr("unknown partition, deleted", t, deletes(9, 0))
	for i, c := range []struct {
		name  string
		epoch int32
	}{{"older", 4}, {"equal", 5}, {"newer", 6}, {"-1", -1}, {"-2", -2}, {"-3", -3}} {
		topic := topicA(fmt.Sprint("stop-", i))
		r.assign(topic, leads(1, 5, 7), leads(2, 5, 7))
		r.sr(c.name+" leader epoch, kept", topic, stops(0, c.epoch), stops(1, c.epoch))
		r.lai("equal leader epoch after the stop with "+c.name, topic, leads(1, 5, 7), leads(2, 5, 7))
		r.sr(c.name+" leader epoch, deleted", topic, deletes(0, c.epoch), deletes(1, c.epoch))
	}
	r.sr("a partition twice", t, deletes(0, -2), stops(0, 1))
	r.sr("topic deletion", t, deletes(0, -2), deletes(1, -2))
	r.sr("deleted again, older epoch", t, deletes(0, 0), deletes(1, 0))
	r.lai("the topic is recreated", topicB("stop"), leads(1, 0, 0), leads(2, 0, 0))
	r.sr("the old deletion arrives late", t, deletes(0, -2))
	r.lai("the recreated topic again", topicB("stop"), leads(1, 0, 0))
}

// oldVersions sends all versions, also those that the release does not have.
func oldVersions(r *run) {
	for v := range int16(8) {
		name := fmt.Sprint("v", v)
		r.lai(name+", new", topicA(name), leads(1, 3, 3), leads(2, 3, 3), inVersion(v))
		r.lai(name+", again", topicA(name), leads(1, 3, 3), leads(2, 3, 3), inVersion(v))
	}
	for v := range int16(5) {
		name := fmt.Sprint("v", v)
		r.sr(name+", older epoch, kept", noID(name), stops(0, 2), inVersion(v))
		r.sr(name+", newer epoch, deleted", noID(name), deletes(0, 4), inVersion(v))
		r.lai(name+", recreated", topicB(name), leads(1, 0, 0))
	}
	for v := range int16(9) {
		r.um(fmt.Sprint("v", v), topicA("versions"), leads(1, 0, 0), inVersion(v))
	}
}

func controllerEpochs(r *run) {
	t := topicA("epochs")
	r.lai("older", t, leads(1, 5, 7), leads(2, 5, 7), controllerEpoch(9))
	r.lai("older, v3", t, leads(1, 5, 7), controllerEpoch(9), inVersion(3))
	r.um("older", controllerEpoch(9))
	r.sr("older", noID("lead"), deletes(0, -2), controllerEpoch(9))
	r.lai("newer, with an older broker epoch", t, leads(1, 5, 7), controllerEpoch(99), brokerEpochOffBy(-1))
	r.um("that one was not stored")
	r.sr("newer", t, stops(0, 5), controllerEpoch(11))
	r.lai("older than that of StopReplica", t, leads(1, 5, 7))
	r.um("newer", controllerEpoch(12))
	r.sr("older than that of UpdateMetadata", t, stops(0, 5), controllerEpoch(11))
	r.lai("newer", t, leads(1, 5, 7), controllerEpoch(13))
	r.um("older than that of LeaderAndIsr", controllerEpoch(12))
	r.um("older, with an older broker epoch", controllerEpoch(1), brokerEpochOffBy(-1))
	r.controllerEpoch = 13
}
