// Package statelog writes elections and control requests in the format of Kafka's state-change.log.
//
// The texts must equal Kafka's own, so that existing searches find them, for example "from OfflinePartition to OnlinePartition" or
// "Sending LeaderAndIsr request to broker 2". Do not reword them.
package statelog

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// Identity is the controller and its epoch, at the start of each line.
type Identity struct {
	ID    int32
	Epoch int32
}

func (i Identity) line(format string, args ...any) string {
	return fmt.Sprintf("[Controller id=%d epoch=%d] ", i.ID, i.Epoch) + fmt.Sprintf(format, args...)
}

// Kafka's names of partition states.
const (
	newPartition     = "NewPartition"
	onlinePartition  = "OnlinePartition"
	offlinePartition = "OfflinePartition"
)

// AppendNote appends the line for an election or ISR change to b, and nothing for other notes.
func AppendNote(b []byte, i Identity, n *api.Note) []byte {
	if n.Kind != api.NoteElection && n.Kind != api.NoteISRChange {
		return b
	}
	b = strconv.AppendInt(append(b, "[Controller id="...), int64(i.ID), 10)
	b = strconv.AppendInt(append(b, " epoch="...), int64(i.Epoch), 10)
	b = append(append(b, "] Changed partition "...), n.Partition.Topic...)
	b = strconv.AppendInt(append(b, '-'), int64(n.Partition.Number), 10)
	from, to := states(n)
	if to == offlinePartition {
		b = append(b, " state"...)
	}
	b = append(append(append(append(b, " from "...), from...), " to "...), to...)
	if to == offlinePartition {
		return b
	}
	return appendState(append(b, " with state "...), &n.To.LeaderAndISR)
}

// states returns Kafka's names for the transition. Kafka marks a partition as offline before it elects another leader, so
// an election after the loss of a leader always has "from OfflinePartition".
func states(n *api.Note) (from, to string) {
	from, to = onlinePartition, onlinePartition
	switch {
	case n.Strategy == partition.Initial:
		from = newPartition
	case n.Strategy == partition.OfflineElection, n.Strategy == partition.Unclean, n.From.Leader == isr.NoLeader:
		from = offlinePartition
	}
	if n.To.Leader == isr.NoLeader {
		to = offlinePartition
	}
	if n.Strategy == partition.Leaderless {
		from = onlinePartition
	}
	return from, to
}

func appendState(b []byte, l *isr.LeaderAndISR) []byte {
	recovery := "RECOVERED"
	if l.Recovery == isr.Recovering {
		recovery = "RECOVERING"
	}
	b = strconv.AppendInt(append(b, "LeaderAndIsr(leader="...), int64(l.Leader), 10)
	b = strconv.AppendInt(append(b, ", leaderEpoch="...), int64(l.LeaderEpoch), 10)
	b = append(b, ", isr=List("...)
	for k, id := range l.ISR {
		if k > 0 {
			b = append(b, ", "...)
		}
		b = strconv.AppendInt(b, int64(id), 10)
	}
	b = append(append(b, "), leaderRecoveryState="...), recovery...)
	b = strconv.AppendInt(append(b, ", partitionEpoch="...), int64(l.PartitionEpoch), 10)
	return append(b, ')')
}

// Sending returns the line for a control request.
func Sending(i Identity, r api.Request) string {
	leading, total := count(r)
	switch r.Kind {
	case api.LeaderAndISR:
		return i.line("Sending LeaderAndIsr request to broker %d with %d become-leader and %d become-follower partitions", r.Broker, leading, total-leading)
	case api.UpdateMetadata:
		return i.line("Sending UpdateMetadata request to brokers Set(%d) for %d partitions", r.Broker, total)
	}
	return i.line("Sending stop replica request for %d replicas to broker %d", total, r.Broker)
}

func count(r api.Request) (leading, total int) {
	for _, t := range r.Topics {
		total += len(t.Partitions)
		for _, p := range t.Partitions {
			if p.State.Leader == r.Broker {
				leading++
			}
		}
	}
	return leading, total
}

// kafkaNames are the names of the requests in Kafka's ApiKeys.
var kafkaNames = map[api.RequestKind]string{
	api.LeaderAndISR: "LEADER_AND_ISR", api.UpdateMetadata: "UPDATE_METADATA", api.StopReplica: "STOP_REPLICA",
}

// Answered returns the line for a broker's response, with the errors of a few partitions.
func Answered(i Identity, kind api.RequestKind, a api.BrokerReplied) string {
	const maxNamed = 5
	line := i.line("Received response error code %s for request %s with correlation id %d sent to broker %d",
		errorName(a.Code), kafkaNames[kind], a.Seq, a.Broker)
	failed := slices.DeleteFunc(slices.Clone(a.Partitions), func(p api.PartitionCode) bool { return p.Code == 0 })
	for k, p := range failed {
		if k == maxNamed {
			return line + fmt.Sprintf(", and %d more", len(failed)-maxNamed)
		}
		line += fmt.Sprintf(", %s: %s", p.ID, errorName(p.Code))
	}
	return line
}

func errorName(code int16) string {
	if code == 0 {
		return "NONE"
	}
	if e := kerr.TypedErrorForCode(code); e != nil && e.Code == code {
		return e.Message
	}
	return fmt.Sprint(code)
}
