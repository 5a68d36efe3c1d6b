package znode

import (
	"baton/controller/api"
	"baton/epoch"
)

type registrationsJSON struct {
	Version         int                    `json:"version"`
	ControllerEpoch epoch.Controller       `json:"controller_epoch"`
	Brokers         map[int32]epoch.Broker `json:"broker_epochs"`
}

func EncodeRegistrations(r api.Registrations) []byte {
	return MustJSON(registrationsJSON{Version: 1, ControllerEpoch: r.ControllerEpoch, Brokers: r.Brokers})
}

func DecodeRegistrations(data []byte) (api.Registrations, error) {
	var in registrationsJSON
	err := decodeOwn(data, &in, &in.Version)
	return api.Registrations{ControllerEpoch: in.ControllerEpoch, Brokers: in.Brokers}, err
}
