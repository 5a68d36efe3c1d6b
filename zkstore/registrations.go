package zkstore

import (
	"context"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
)

type registrationsJSON struct {
	Version         int                    `json:"version"`
	ControllerEpoch epoch.Controller       `json:"controller_epoch"`
	Brokers         map[int32]epoch.Broker `json:"broker_epochs"`
}

func encodeRegistrations(r api.Registrations) []byte {
	return mustJSON(registrationsJSON{Version: 1, ControllerEpoch: r.ControllerEpoch, Brokers: r.Brokers})
}

func decodeRegistrations(data []byte) (api.Registrations, error) {
	var in registrationsJSON
	err := decodeOwn(data, &in, &in.Version)
	return api.Registrations{ControllerEpoch: in.ControllerEpoch, Brokers: in.Brokers}, err
}

// renewRegistrations returns what the previous Baton has recorded, nil if that is unreadable. It writes the record of this claim, which has
// to precede the first state that is written under it.
func (st *Store) renewRegistrations(ctx context.Context, c *api.Claimed) (*api.Registrations, error) {
	found, _, err := readOwn(ctx, st.s, pathRegistrations, decodeRegistrations)
	if err != nil {
		return nil, st.alarmIfUnreadable(err)
	}
	next := found.AfterClaim(c)
	next.ControllerEpoch = max(next.ControllerEpoch, planner.HighestEpoch(c.States)+1) // the term raises its epoch to that; see Raise
	r, err := (&commit{st: st, s: st.s}).saveOwn(ctx, pathRegistrations, encodeRegistrations(next))
	if err == nil && r.Outcome != api.Applied {
		st.alarms = append(st.alarms, "cannot write "+r.Reason+"; "+ownZnode(pathRegistrations).Effect)
	}
	return &found, err
}
