package check

import (
	"fmt"

	"baton/internal/phrase"
)

// detection says how soon Baton notices that a broker has ended. The active Baton and the broker's own socket are two witnesses.
func (e *evaluation) detection() {
	const item = "detection of failed brokers"
	needed, others := e.Config.LossWitnesses, 0
	for _, m := range e.Role.Members {
		if m.ID != int32(e.Config.NodeID) {
			others++
		}
	}
	var unproven []int32
	for i := range e.Brokers {
		if b := &e.Brokers[i]; b.MayBeProxy {
			unproven = append(unproven, b.ID)
		}
	}
	switch {
	case needed == 0:
		e.add(OK, item, "", "when their ZooKeeper sessions expire, because broker.loss.witnesses is 0")
	case others+2 < needed:
		e.add(OK, item, "", "when their ZooKeeper sessions expire, and writes wait until then; within a second if %d Batons run (broker.loss.witnesses is %d), on different hosts; %s",
			needed-1, needed, running(others))
	case len(unproven) > 0 && !e.Config.LossNoProxy:
		e.add(OK, item, "", "for broker %s only when the ZooKeeper session expires, because Baton cannot rule out a proxy. It can on Linux, "+
			"if a broker's socket.receive.buffer.bytes is fixed at 1 MiB or less. If there is no proxy, set broker.loss.no.proxy=true",
			phrase.IDs(unproven))
	default:
		e.add(OK, item, "", "within a second")
	}
}

func running(others int) string {
	switch others {
	case 0:
		return "besides this one, none is running"
	case 1:
		return "besides this one, 1 is running"
	}
	return fmt.Sprintf("besides this one, %d are running", others)
}
