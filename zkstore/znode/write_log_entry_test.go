package znode

import (
	"testing"

	"baton/partition"
)

func FuzzEntry(f *testing.F) {
	entry := NewEntry(2)
	entry.Add(pid(1), new(stateOf(1, 2, 1, 2)))
	entry.Add(pid(2), &partition.State{})
	f.Add(entry.Data)
	f.Add([]byte{EntryFormat, 1, 't', 0, 2, 1, 1, 2, 0, 0, 0}) // broker 1 is in the ISR twice
	f.Fuzz(func(t *testing.T, data []byte) {
		_ = DecodeEntry(data, func(id partition.ID, state *partition.State) {
			if id.Topic == "" || id.Number < 0 {
				t.Fatal(id)
			}
			if state != nil {
				if _, err := DecodeState(EncodeState(*state), 0); err != nil {
					t.Fatalf("%+v is no valid state: %v", state, err)
				}
			}
		})
	})
}
