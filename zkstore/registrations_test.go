package zkstore

import (
	"testing"

	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/znode"
)

func TestALoadRenewsTheRegistrations(t *testing.T) {
	a, b := pair(t)
	fence := claim(t, a, 2000001)
	st := follow(t, a, fence).Store
	expect := func(want string) {
		t.Helper()
		if n, err := b.get(t.Context(), znode.PathRegistrations); err != nil || string(n.data) != want {
			t.Fatalf("the znode has %s, want %s: %v", n.data, want, err)
		}
	}
	expect(`{"version":1,"controller_epoch":1,"broker_epochs":{}}`)

	saved := api.Registrations{ControllerEpoch: fence.Epoch, Brokers: map[int32]epoch.Broker{3: 70}}
	if _, err := commitAll(t, st, api.SaveRegistrations{Registrations: saved}); err != nil {
		t.Fatal(err)
	}
	expect(`{"version":1,"controller_epoch":1,"broker_epochs":{"3":70}}`)
	if found, err := st.renewRegistrations(t.Context(), &api.Claimed{Fence: fence}); err != nil || found.Brokers[3] != 70 {
		t.Errorf("the next claim finds %v: %v", found, err)
	}
}

func TestTheRegistrationsCoverARaisedControllerEpoch(t *testing.T) {
	a, b := pair(t)
	fence := claim(t, a, 2000001)
	loaded := &api.Claimed{Fence: fence, States: []api.StateRead{{Exists: true, State: partition.State{ControllerEpoch: 40}}}}
	if _, err := follow(t, a, fence).renewRegistrations(t.Context(), loaded); err != nil {
		t.Fatal(err)
	}
	if got, _, err := access.ReadOwn(t.Context(), b.tree, znode.PathRegistrations, znode.DecodeRegistrations); err != nil ||
		got.ControllerEpoch != 41 {
		t.Errorf("the term writes its states in controller epoch 41, and the record is %v: %v", got, err)
	}
}
