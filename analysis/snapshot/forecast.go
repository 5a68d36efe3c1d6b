package snapshot

import (
	"maps"
	"slices"

	"baton/controller/api"
)

// Forecast is what the active Baton's election would decide about an offline partition.
type Forecast struct {
	// The replicas whose unknown logs keep the partition offline; only while the logs are compared.
	Awaited []int32 `json:"awaited,omitempty"`
	// The decision if an unclean election is requested; only while the logs are compared.
	Unclean *Prospect `json:"unclean,omitempty"`
	// The decisions if a broker starts with the most records; only for brokers whose logs would be compared.
	Returns []Return `json:"returns,omitempty"`
}

// Return is the start of a broker that has a replica of an offline partition.
type Return struct {
	Broker int32    `json:"broker"` // its id
	Then   Prospect `json:"then"`   // what the election decides then
}

// Prospect is a decision that has not been made.
type Prospect struct {
	Leader int32   `json:"leader"`        // the new leader; -1: none
	ISR    []int32 `json:"isr,omitempty"` // its in-sync replicas
	// The replicas that the election waits for. Without them and without a leader, it waits for an operator.
	Awaited []int32 `json:"awaited,omitempty"`
}

func makeForecast(f api.Forecast) *Forecast {
	out := &Forecast{Awaited: f.Awaited, Unclean: (*Prospect)(f.Unclean)}
	for _, b := range slices.Sorted(maps.Keys(f.Returns)) {
		out.Returns = append(out.Returns, Return{b, Prospect(f.Returns[b])})
	}
	return out
}
