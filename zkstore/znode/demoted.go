package znode

import (
	"baton/controller/api"
	"baton/epoch"
)

type demotedJSON struct {
	Version int                 `json:"version"`
	Brokers []demotedBrokerJSON `json:"brokers"`
}

type demotedBrokerJSON struct {
	ID    int32        `json:"id"`
	Epoch epoch.Broker `json:"broker_epoch"`
}

func DecodeDemoted(data []byte) (out []api.DemotedBroker, _ error) {
	var in demotedJSON
	if err := decodeOwn(data, &in, &in.Version); err != nil {
		return nil, err
	}
	for _, b := range in.Brokers {
		out = append(out, api.DemotedBroker(b))
	}
	return out, nil
}

func EncodeDemoted(brokers []api.DemotedBroker) []byte {
	out := demotedJSON{Version: 1}
	for _, b := range brokers {
		out.Brokers = append(out.Brokers, demotedBrokerJSON(b))
	}
	return MustJSON(out)
}
