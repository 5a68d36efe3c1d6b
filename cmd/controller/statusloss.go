package main

import (
	"fmt"
	"io"

	"baton/admin"
	"baton/analysis/explain"
)

// refusingBrokers says of registered brokers that accept no connections what that means for their partitions and for a restart.
func refusingBrokers(w io.Writer, st admin.Status) {
	for _, b := range st.Brokers {
		if b.RefusesSince.IsZero() {
			continue
		}
		text := fmt.Sprintf("Broker %d has refused connections since %s, so its process has probably ended.", b.ID, explain.Stamp(b.RefusesSince))
		if b.Silent {
			text = fmt.Sprintf("Broker %d closed its connection at %s and does not answer new ones, so its host has probably been removed.", b.ID, explain.Stamp(b.RefusesSince))
		}
		if b.NotSuspected != "" {
			text += " It keeps its partitions until its ZooKeeper session expires: " + b.NotSuspected + "."
		}
		until := ""
		if !b.SessionExpiresBy.IsZero() {
			until = ", at " + explain.Stamp(b.SessionExpiresBy) + " at the latest"
		}
		_, _ = fmt.Fprintf(w, "\n%s\nIf you start it again, it cannot register until its old ZooKeeper session has expired%s. Until then,\nKafka logs \"node already exists\" and exits.\n", text, until)
	}
}
