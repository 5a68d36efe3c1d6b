package znode

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"baton/controller/api"
)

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

func EncodeDrained(brokers []api.DrainedBroker) []byte {
	out := drainedJSON{Version: 1}
	for _, b := range brokers {
		out.Brokers = append(out.Brokers, drainedBrokerJSON{b.ID, b.Who, b.Why, time.UnixMilli(b.Since).UTC(), b.PerSecond})
	}
	return MustJSON(out)
}

func DecodeDrained(data []byte) ([]api.DrainedBroker, error) {
	var in drainedJSON
	if err := decodeOwn(data, &in, &in.Version); err != nil {
		return nil, err
	}
	var out []api.DrainedBroker
	for _, b := range in.Brokers {
		if b.ID < 0 || b.PerSecond < 1 {
			return nil, fmt.Errorf("expected a broker id and a positive leaders_per_second, found %d and %d", b.ID, b.PerSecond)
		}
		out = append(out, api.DrainedBroker{ID: b.ID, Who: b.Who, Why: b.Why, Since: b.Since.UnixMilli(), PerSecond: b.PerSecond})
	}
	slices.SortFunc(out, func(a, b api.DrainedBroker) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(out, func(a, b api.DrainedBroker) bool { return a.ID == b.ID }), nil
}
