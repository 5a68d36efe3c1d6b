package zkstore

import (
	"testing"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/znode"
)

// TestARewrittenStateHasAVersionThatBrokersAccept: the state znode is created with its parents or overwritten, in as many multis as
// needed.
func TestARewrittenStateHasAVersionThatBrokersAccept(t *testing.T) {
	s, _ := pair(t)
	st := s.Store(claim(t, s, 2_000_001))
	state := stateOf(1, 0, 1, 2)
	state.ControllerEpoch = st.fence.Epoch
	for _, p := range []struct {
		what    string
		number  int32
		found   string // the state's content, if there is one
		new     bool
		least   int32
		want    api.Outcome
		version int32
	}{
		{what: "a topic without partitions", number: 0, new: true, least: 7, version: 7},
		{what: "many versions", number: 1, new: true, least: 3*setsOfRewrite + 1, version: 3*setsOfRewrite + 1},
		{what: "over an old copy", number: 2, found: string(znode.EncodeState(stateOf(2, 0, 2))), least: 9, version: 9},
		{what: "an old copy that was not expected", number: 3, found: string(znode.EncodeState(stateOf(2, 0, 2))), new: true, least: 9,
			want: api.Conflict},
		{what: "nothing where an old copy was expected", number: 4, least: 9, want: api.Conflict},
		{what: "what cannot be read", number: 5, found: "garbage", new: true, least: 9, want: api.Conflict},
	} {
		id := partition.ID{Topic: "t", Number: p.number}
		write(t, s, znode.TopicPath("t"), `{"version":1,"partitions":{"0":[1,2]}}`)
		if p.found != "" {
			write(t, s, znode.StatePath(id), p.found)
		}
		got, err := commitAll(t, st, api.RestoreState{ID: id, State: state, New: p.new, Least: p.least})
		if err != nil {
			t.Fatal(err)
		}
		r := got[0]
		if r.Outcome != p.want || r.Version != p.version || (r.Found == nil) != (p.want == api.Applied) {
			t.Errorf("%s: %+v", p.what, r)
		}
		if p.want != api.Applied {
			continue
		}
		if n, err := s.get(t.Context(), znode.StatePath(id)); err != nil || string(n.data) != string(znode.EncodeState(state)) ||
			n.stat.Version != p.version {
			t.Errorf("%s: found %s at version %d, %v", p.what, n.data, n.stat.Version, err)
		}
	}
	got, err := commitAll(t, st, api.RestoreState{ID: partition.ID{Topic: "gone"}, State: state, New: true, Least: 1})
	if err != nil || !got[0].Gone || got[0].Outcome != api.Failed {
		t.Errorf("a topic that does not exist: %+v, %v", got, err)
	}
}
