package zkstore

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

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
func (c *commit) saveDrained(ctx context.Context, w planner.SaveDrained) (planner.Result, error) {
	if len(w.Brokers) == 0 {
		return c.deleteIfExists(ctx, pathDrained)
	}
	data := encodeDrained(w.Brokers)
	if len(data) > maxZnode {
		return tooLarge(pathDrained, len(data)), nil
	}
	return c.update(ctx, pathDrained, func(n node) (planner.Result, error) {
		if bytes.Equal(n.data, data) {
			return applied(0), nil // also after a lost reply
		}
		return c.send(ctx, pathDrained, applied(0), c.s.opPut(pathDrained, n, data))
	})
}
