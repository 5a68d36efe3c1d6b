package zkstore

import (
	"strings"
	"testing"

	"baton/cluster/restart"
	"baton/zkstore/znode"
)

// Release 0.6.0 has written this znode. Later releases only add keys.
func TestRestartKeepsTheFormatOfTheLastRelease(t *testing.T) {
	const released = `{"version":1,"data":{"owner":"OQGYUGHYPJQOFHVJJBPLCLSTI2","sequence":8,"replaces":0,"stopped":true,"who":"ann@ops1",` +
		`"since":"2027-01-04T01:38:36.144131129Z","brokers":[{"id":1,"step":1,"phase":"done","epoch":25},` +
		`{"id":2,"step":2,"phase":"failed","epoch":42},{"id":3,"step":3,"phase":"waiting"}]}}`
	s, other := pair(t)
	write(t, other, znode.PathRestart, released)
	r, err := s.Records.ReadRestart(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r.Activity, r.Baseline, r.Brokers[0].Returned = restart.Activity{Text: "waits"}, restart.Baseline{Brokers: []int32{1, 2, 3}}, 164
	stored := func(r restart.Record) string {
		if err := s.Records.SaveRestart(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		n, err := s.get(t.Context(), znode.PathRestart)
		if err != nil {
			t.Fatal(err)
		}
		return string(n.data)
	}
	newKeys := strings.NewReplacer(`,"returned":164`, "", `,"activity":{"text":"waits"},"baseline":{"brokers":[1,2,3]}`, "")
	if got := stored(r); got == released || newKeys.Replace(got) != released {
		t.Errorf("the znode is %s", got)
	}
}
