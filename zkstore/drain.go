package zkstore

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"baton/jute"
	"baton/planner"
)

// pathDrained has the drained brokers. Only the active Baton writes it.
const pathDrained = "/baton/drained"

type drainedJSON struct {
	Version int                 `json:"version"`
	Brokers []drainedBrokerJSON `json:"brokers"`
}

type drainedBrokerJSON struct {
	ID        int32     `json:"id"`
	Who       string    `json:"who,omitempty"`
	Why       string    `json:"why,omitempty"`
	Since     time.Time `json:"since"`
	PerSecond int       `json:"leaders_per_second"`
}

func encodeDrained(brokers []planner.DrainedBroker) []byte {
	out := drainedJSON{Version: 1}
	for _, b := range brokers {
		out.Brokers = append(out.Brokers, drainedBrokerJSON{b.ID, b.Who, b.Why, time.UnixMilli(b.Since).UTC(), b.PerSecond})
	}
	return mustJSON(out)
}

func decodeDrained(data []byte) ([]planner.DrainedBroker, error) {
	var in drainedJSON
	if err := decodeOwn(data, &in, &in.Version); err != nil {
		return nil, err
	}
	var out []planner.DrainedBroker
	for _, b := range in.Brokers {
		if b.ID < 0 || b.PerSecond < 1 {
			return nil, fmt.Errorf("expected a broker id and a positive leaders_per_second, found %d and %d", b.ID, b.PerSecond)
		}
		out = append(out, planner.DrainedBroker{ID: b.ID, Who: b.Who, Why: b.Why, Since: b.Since.UnixMilli(), PerSecond: b.PerSecond})
	}
	slices.SortFunc(out, func(a, b planner.DrainedBroker) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(out, func(a, b planner.DrainedBroker) bool { return a.ID == b.ID }), nil
}

// readDrained reads the drained brokers. An unreadable znode does not stop a claim: no broker counts as drained then, until the next `drain` replaces it.
func (st *Store) readDrained(ctx context.Context) ([]planner.DrainedBroker, error) {
	n, err := st.s.get(ctx, pathDrained)
	if err != nil || !n.exists {
		return nil, err
	}
	brokers, err := decodeDrained(n.data)
	if err != nil {
		st.alarms = append(st.alarms, fmt.Sprintf("%s: no broker is drained any more, run `controller drain` again: %v", pathDrained, err))
	}
	return brokers, nil
}

// saveDrained writes the drained brokers, or deletes the znode if there are none.
func (c *commit) saveDrained(ctx context.Context, seq uint64, w planner.SaveDrained) error {
	data := encodeDrained(w.Brokers)
	if len(data) > maxZnode {
		c.failed(seq, fmt.Errorf("%s: %w: %d bytes", pathDrained, errTooLarge, len(data)))
		return nil
	}
	return c.retry(ctx, seq, pathDrained, func(n node) (bool, error) {
		var op jute.MultiOp
		switch {
		case len(w.Brokers) == 0 && !n.exists, n.exists && len(w.Brokers) > 0 && bytes.Equal(n.data, data):
			c.result(planner.Result{Seq: seq, Outcome: planner.Applied}) // also after a lost reply
			return true, nil
		case len(w.Brokers) == 0:
			op = c.s.opDelete(pathDrained, n.stat.Version)
		case n.exists:
			op = c.s.opSet(pathDrained, data, n.stat.Version)
		default:
			op = c.s.opCreate(pathDrained, data, 0)
		}
		a, err := c.attempt(ctx, "saving "+pathDrained, []jute.MultiOp{op})
		if err != nil {
			return false, err
		}
		return c.reported(pathDrained, a, planner.Result{Seq: seq, Outcome: planner.Applied}), nil
	})
}
