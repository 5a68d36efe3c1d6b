package zkstore

import (
	"context"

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

func decodeDemoted(data []byte) (out []api.DemotedBroker, _ error) {
	var in demotedJSON
	if err := decodeOwn(data, &in, &in.Version); err != nil {
		return nil, err
	}
	for _, b := range in.Brokers {
		out = append(out, api.DemotedBroker(b))
	}
	return out, nil
}

func (st *Store) readDemoted(ctx context.Context) ([]api.DemotedBroker, error) {
	brokers, _, err := readOwn(ctx, st.s, pathDemoted, decodeDemoted)
	return brokers, st.alarmIfUnreadable(err)
}

// saveDemoted writes the demoted brokers, or deletes the znode if there are none.
func (c *commit) saveDemoted(ctx context.Context, w api.SaveDemoted) (api.Result, error) {
	if len(w.Brokers) == 0 {
		return c.saveOwn(ctx, pathDemoted, nil)
	}
	out := demotedJSON{Version: 1}
	for _, b := range w.Brokers {
		out.Brokers = append(out.Brokers, demotedBrokerJSON(b))
	}
	return c.saveOwn(ctx, pathDemoted, mustJSON(out))
}
