package check

import (
	"slices"
	"strings"
	"testing"

	"baton/zkstore/znode"
)

// The address at which brokers look for Baton is tested if Baton is running.
func TestOwnAddress(t *testing.T) {
	host, _, addr := serve(t, fakeBroker)
	unused := host + ":1"
	for name, c := range map[string]struct {
		endpoint string
		others   []znode.Member
		want     Level
	}{
		"it answers":               {addr, nil, OK},
		"nothing listens":          {unused, nil, Fail},
		"not even a port":          {host + ":0", nil, OK},
		"Baton does not run":       {"", nil, OK},
		"another Baton reaches it": {unused, []znode.Member{{ID: 9, Reach: &znode.Reach{}}}, Warn},
		"nor does another Baton":   {unused, []znode.Member{{ID: 9, Reach: &znode.Reach{Batons: []int32{2000001}}}}, Fail},
		"an old one does not say":  {unused, []znode.Member{{ID: 9}}, Fail},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy(t)
			f.Role.Members = c.others
			if c.endpoint != "" {
				f.Role.Members = append(f.Role.Members, znode.Member{ID: int32(f.Config.NodeID), Endpoint: c.endpoint})
			}
			f.Address = Prober{}.address(t.Context(), f.Role.Members, int32(f.Config.NodeID))
			found := Evaluate(f).Findings
			i := slices.IndexFunc(found, func(x Finding) bool { return x.Item == "own address" })
			switch {
			case i < 0 && c.want != "", i >= 0 && found[i].Level != c.want:
				t.Errorf("want %q, got %+v", c.want, found)
			case c.want == Fail && !strings.Contains(found[i].Detail, "connection refused"):
				t.Errorf("%+v", found[i])
			}
		})
	}
}

// A Baton that could not take over is reported before it has to.
func TestAnotherBatonThatCannotLead(t *testing.T) {
	f := healthy(t)
	f.Role.Members = []znode.Member{{ID: 9, BatonInfo: znode.BatonInfo{Name: "b"}, Reach: &znode.Reach{Unfit: "it reaches no broker"}}}
	if !slices.ContainsFunc(Evaluate(f).Findings, func(x Finding) bool {
		return x.Level == Warn && strings.Contains(x.Detail, "Baton 9 (b) could not be the controller: it reaches no broker")
	}) {
		t.Errorf("%+v", Evaluate(f).Findings)
	}
}
