package outbox_test

import (
	"testing"

	"baton/controller/api"
)

// partitionsIn returns the number of partitions in a request.
func partitionsIn(r api.Request) (n int) {
	for _, t := range r.Topics {
		n += len(t.Partitions)
	}
	return n
}

// The first request to a broker that has registered has the metadata of all partitions. Its first LeaderAndIsr names all of its replicas,
// even while the states that changed because of the broker's failure are still being written.
func TestARegisteredBrokerIsSentEverythingFirst(t *testing.T) {
	w := newLogWorld(t, nil)
	w.pass(1_000)
	var sent []api.Request
	w.onRequest = func(r api.Request) {
		if r.Broker == 2 {
			sent = append(sent, r)
		}
	}
	w.hold = true // no write gets a result
	w.restartBroker2(90)
	if len(sent) < 2 || sent[0].Kind != api.UpdateMetadata || sent[1].Kind != api.LeaderAndISR {
		t.Fatalf("%d requests", len(sent))
	}
	const all = 3 * logTopics
	if n := partitionsIn(sent[0]); n != all || len(sent[0].Live) != 4 {
		t.Errorf("the first request names %d of %d partitions and %d live brokers", n, all, len(sent[0].Live))
	}
	if n := partitionsIn(sent[1]); n != all {
		t.Errorf("the first LeaderAndIsr names %d of %d replicas", n, all)
	}
	w.hold = false
	w.release()
	w.pass(5_000)
	w.check()
}

// If one request cannot name all partitions, all metadata is sent before the first LeaderAndIsr.
func TestARegisteredBrokerIsSentNoMoreThanItAccepts(t *testing.T) {
	w := newLogWorld(t, nil)
	w.step(api.SettingsChanged{Settings: api.Settings{RetryAfter: 500, MaxRequestBytes: 70_000}})
	w.pass(1_000)
	named, first := 0, 0
	w.onRequest = func(r api.Request) {
		if r.Broker != 2 || first > 0 {
			return
		}
		if n := partitionsIn(r); r.Kind == api.LeaderAndISR {
			first = n
		} else {
			named += n
		}
	}
	w.restartBroker2(90)
	w.pass(5_000)
	if all := 3 * logTopics; named < all || first == 0 {
		t.Errorf("%d of %d partitions before the first LeaderAndIsr, which names %d", named, all, first)
	}
	w.check()
}
