package term

import (
	"context"
	"slices"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/kafka/leaderends"
	"baton/kafka/replicalogs"
	"baton/node/internal/brokers"
	"baton/node/internal/process"
	"baton/node/internal/security"
	"baton/partition"
)

// measurer implements controller.Measurer.
type measurer struct {
	with    *Options
	samples *leaderends.Sampler
}

// measureWait is how long a broker may take for one request about the logs of its replicas.
const measureWait = 5 * time.Second

// LogReader reads logs over the listener that brokers use among each other.
func LogReader(env process.Env, s *security.Security) replicalogs.Measurer {
	return replicalogs.Measurer{Dial: s.Dial(env.Config().InterBrokerListener), Timeout: measureWait}
}

// Measure reads what the machine has to know about the logs of replicas.
func (x measurer) Measure(ctx context.Context, q api.Measure) []api.MeasuredLog {
	var wanted []replicalogs.Wanted
	withEpochs := map[partition.ID]bool{}
	var out []api.MeasuredLog
	reader := LogReader(x.with.Env, x.with.Security)
	listener := x.with.Env.Config().InterBrokerListener
	for _, a := range q.Asks {
		w := replicalogs.Wanted{Broker: a.Broker.ID, Addr: brokers.Address(a.Broker, listener),
			Logs: make([]replicalogs.Partition, 0, len(a.Logs))}
		compared := replicalogs.Wanted{Broker: w.Broker, Addr: w.Addr}
		var with []replicalogs.Against
		for _, l := range a.Logs {
			log := replicalogs.Partition{ID: l.ID, Epoch: int32(l.Epoch)}
			if l.Leader == nil {
				if w.Logs = append(w.Logs, log); l.Epochs {
					withEpochs[l.ID] = true
				}
				continue
			}
			compared.Logs = append(compared.Logs, log)
			with = append(with, replicalogs.Against{Addr: brokers.Address(*l.Leader, listener), Epoch: log.Epoch})
		}
		wanted = append(wanted, w)
		for i, got := range reader.Parted(ctx, compared, with) {
			id := compared.Logs[i].ID
			x.samples.Elected(id, got.Elected)
			out = append(out, api.MeasuredLog{Broker: w.Broker, ID: id, Log: got.Log, Silent: got.Silent, Parted: got.At,
				WasSent: got.WasSent, High: got.High, LeastLost: x.samples.LeastLost(id), LeaderWasEmpty: got.Elected == 0})
		}
	}
	var histories []replicalogs.Asked
	var places []int // of these logs in out
	for i, logs := range reader.Measure(ctx, wanted) {
		out = slices.Grow(out, len(logs))
		for j, got := range logs {
			if id := wanted[i].Logs[j].ID; withEpochs[id] && got.Log != nil {
				histories, places = append(histories, replicalogs.Asked{Addr: wanted[i].Addr, ID: id, Log: *got.Log}), append(places, len(out))
			}
			committed := x.samples.LastCommitted(wanted[i].Logs[j].ID)
			out = append(out, api.MeasuredLog{Broker: wanted[i].Broker, ID: wanted[i].Logs[j].ID, Log: got.Log, Silent: got.Silent,
				WasSent: got.WasSent, Sent: epoch.Leader(got.Sent), Newer: epoch.Leader(got.Newer), High: got.High, GrownTo: got.GrownTo,
				Leads: got.Leads, Committed: committed.HighWatermark, CommittedAge: api.Millis(committed.Age.Milliseconds()) + 1,
				Stored: committed.Stored})
		}
	}
	for i, got := range reader.Histories(ctx, histories) {
		l := &out[places[i]]
		if l.History = &got.History; got.Silent != "" {
			l.Silent = "its leader epochs cannot be read: " + got.Silent
		}
	}
	return out
}
