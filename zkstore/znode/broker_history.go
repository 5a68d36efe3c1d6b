package znode

import (
	"fmt"
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
)

type brokerHistoryJSON struct {
	Version         int                   `json:"version"`
	ControllerEpoch int32                 `json:"controller_epoch"`
	SeenMS          int64                 `json:"seen_ms"`
	Offline         []brokerSinceJSON     `json:"offline"`
	Registered      []brokerSinceJSON     `json:"registered"`
	Unknown         []int32               `json:"unknown,omitempty"`
	Uncompared      []int32               `json:"uncompared,omitempty"`
	Incomplete      []incompleteJSON      `json:"incomplete,omitempty"`
	Removed         []removedReplicaJSON  `json:"removed,omitempty"`
	Deletions       []pendingDeletionJSON `json:"deletions,omitempty"`
	JobFromBackup   bool                  `json:"job_from_backup,omitempty"`
	MinISR          int32                 `json:"min_isr,omitempty"`
	MinISRMS        int64                 `json:"min_isr_ms,omitempty"`
	// The other keys exist only while partitions wait for a comparison of their logs. Earlier releases ignore them.
	LossMS      int64                 `json:"loss_ms,omitempty"`
	ListsMS     int64                 `json:"lists_ms,omitempty"`
	InDoubt     bool                  `json:"in_doubt,omitempty"`
	Compared    []comparedBrokerJSON  `json:"compared,omitempty"`
	Interrupted []interruptedWaitJSON `json:"interrupted,omitempty"`
}

type incompleteJSON struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Created   int64     `json:"czxid"`
	Gaps      []gapJSON `json:"gaps,omitempty"`
	Copies    []int32   `json:"copies,omitempty"`
	// These copies were in no ISR up to that version of the state.
	NeverInSync []int32         `json:"never_in_sync,omitempty"`
	UpTo        epoch.Partition `json:"state_version,omitempty"`
}

type removedReplicaJSON struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Created   int64  `json:"czxid"`
	Broker    int32  `json:"id"`
	FailedDir bool   `json:"failed_dir,omitempty"`
}

type pendingDeletionJSON struct {
	Broker     int32        `json:"id"`
	Topic      string       `json:"topic"`
	Partitions []int32      `json:"partitions"`
	FailedIn   epoch.Broker `json:"failed_dir_epoch,omitempty"`
	Metadata   bool         `json:"metadata,omitempty"`
	Exclusive  bool         `json:"exclusive,omitempty"`
}

type gapJSON struct {
	Broker    int32        `json:"id"`
	Epoch     epoch.Broker `json:"broker_epoch"`
	From      int64        `json:"from"`
	To        int64        `json:"log_start"`
	Compacted bool         `json:"compacted,omitempty"`
	Possible  bool         `json:"possible,omitempty"`
}

type comparedBrokerJSON struct {
	ID           int32        `json:"id"`
	Epoch        epoch.Broker `json:"broker_epoch"`
	Awaited      api.Millis   `json:"awaited_ms"`
	Acknowledged api.Millis   `json:"acknowledged_ms"`
	Known        api.Millis   `json:"known_ms"`
	Failed       bool         `json:"failed,omitempty"`
	HasRecords   bool         `json:"has_records,omitempty"`
}

type interruptedWaitJSON struct {
	ID    int32      `json:"id"`
	Began api.Millis `json:"began_ms"`
	For   api.Millis `json:"ms"`
}

type brokerSinceJSON struct {
	ID int32 `json:"id"`
	MS int64 `json:"ms"`
}

func EncodeBrokerHistory(h api.BrokerHistory) []byte {
	list := func(in []api.BrokerSince) []brokerSinceJSON {
		out := make([]brokerSinceJSON, 0, len(in))
		for _, b := range in {
			out = append(out, brokerSinceJSON{b.ID, int64(b.For)})
		}
		return out
	}
	out := brokerHistoryJSON{Version: 1, ControllerEpoch: int32(h.ControllerEpoch), SeenMS: int64(h.Seen), Offline: list(h.Offline),
		Registered: list(h.Registered), Unknown: h.Unknown, LossMS: int64(h.LossFor), InDoubt: h.InDoubt, JobFromBackup: h.JobFromBackup,
		MinISR: h.MinISR, MinISRMS: int64(h.MinISRFor), Uncompared: h.Uncompared, ListsMS: int64(h.ListsFor)}
	for _, b := range h.Compared {
		out.Compared = append(out.Compared, comparedBrokerJSON(b))
	}
	for _, w := range h.Interrupted {
		out.Interrupted = append(out.Interrupted, interruptedWaitJSON(w))
	}
	for _, r := range h.Incomplete {
		one := incompleteJSON{Topic: r.ID.Topic, Partition: r.ID.Number, Created: r.Created, Copies: r.Copies}
		one.NeverInSync, one.UpTo = r.NeverInSync, r.UpTo
		for _, g := range r.Gaps {
			one.Gaps = append(one.Gaps, gapJSON(g))
		}
		out.Incomplete = append(out.Incomplete, one)
	}
	for _, r := range h.Removed {
		out.Removed = append(out.Removed, removedReplicaJSON{r.ID.Topic, r.ID.Number, r.Created, r.Broker, r.InFailedDir})
	}
	for _, d := range h.Deletions {
		out.Deletions = append(out.Deletions, pendingDeletionJSON(d))
	}
	return MustJSON(out)
}

// DecodeBrokerHistory decodes /baton/brokers. The caller sets the age.
func DecodeBrokerHistory(data []byte) (*api.BrokerHistory, error) {
	var in brokerHistoryJSON
	if err := decodeOwn(data, &in, &in.Version); err != nil {
		return nil, err
	}
	out := &api.BrokerHistory{ControllerEpoch: epoch.Controller(in.ControllerEpoch), Seen: api.Millis(in.SeenMS), Unknown: in.Unknown}
	out.LossFor, out.InDoubt, out.JobFromBackup = api.Millis(in.LossMS), in.InDoubt, in.JobFromBackup
	out.MinISR, out.MinISRFor, out.Uncompared = in.MinISR, api.Millis(in.MinISRMS), in.Uncompared
	out.ListsFor = api.Millis(in.ListsMS)
	bad := in.SeenMS < 0 || in.ListsMS < 0 || in.LossMS < 0 || in.MinISR < 0 || in.MinISRMS < 0
	for _, b := range in.Compared {
		bad = bad || b.ID < 0 || min(b.Awaited, b.Acknowledged, b.Known) < -1
		out.Compared = append(out.Compared, api.ComparedBroker(b))
	}
	for _, w := range in.Interrupted {
		bad = bad || w.ID < 0 || w.For < 0 || w.Began < w.For
		out.Interrupted = append(out.Interrupted, api.InterruptedWait(w))
	}
	for _, r := range in.Incomplete {
		one := api.IncompleteReplicas{ID: partition.ID{Topic: r.Topic, Number: r.Partition}, Created: r.Created, Copies: r.Copies}
		one.NeverInSync, one.UpTo = r.NeverInSync, r.UpTo
		for _, g := range r.Gaps {
			bad = bad || g.Broker < 0 || g.From < 0 || g.To < g.From
			one.Gaps = append(one.Gaps, partition.Gap(g))
		}
		out.Incomplete = append(out.Incomplete, one)
	}
	for _, r := range in.Removed {
		bad = bad || r.Broker < 0
		id := partition.ID{Topic: r.Topic, Number: r.Partition}
		out.Removed = append(out.Removed, api.RemovedReplica{ID: id, Created: r.Created, Broker: r.Broker, InFailedDir: r.FailedDir})
	}
	for _, d := range in.Deletions {
		bad = bad || d.Broker < 0 || slices.ContainsFunc(d.Partitions, func(n int32) bool { return n < 0 })
		out.Deletions = append(out.Deletions, api.PendingDeletion(d))
	}
	list := func(in []brokerSinceJSON) (out []api.BrokerSince) {
		for _, b := range in {
			bad = bad || b.ID < 0 || b.MS < 0
			out = append(out, api.BrokerSince{ID: b.ID, For: api.Millis(b.MS)})
		}
		return out
	}
	if out.Offline, out.Registered = list(in.Offline), list(in.Registered); bad {
		return nil, fmt.Errorf("expected ids and times from 0 on, found %s", Excerpt(data))
	}
	return out, nil
}
