package zkstore

import (
	"strings"
	"testing"

	"baton/controller/api"
	"baton/zkstore/znode"
)

const alicePath = znode.PathConfig + "/users/alice"

// notified lists the notifications for brokers, unordered.
func (t *tree) notified() (out []string) {
	for path, n := range t.nodes {
		if strings.HasPrefix(path, znode.PathConfigChanges+"/") {
			out = append(out, string(n.data))
		}
	}
	return out
}

func alterAlice(remove []string, set map[string]string) api.AlterUser {
	return api.AlterUser{User: "alice", Remove: remove, Set: set}
}

func TestUsersConfigurationIsChangedAndTold(t *testing.T) {
	const notification = `{"version":2,"entity_path":"users/alice"}`
	sha256, sha512 := []string{"SCRAM-SHA-256"}, map[string]string{"SCRAM-SHA-512": "new"}
	for name, tt := range map[string]struct {
		before, client string
		write          api.AlterUser
		outcome        api.Outcome
		after          string // "" : no znode
	}{
		"first":                  {"", "", alterAlice(nil, sha512), api.Applied, `{"version":1,"config":{"SCRAM-SHA-512":"new"}}`},
		"other keys stay":        {`{"version":1,"config":{"x":"1","SCRAM-SHA-256":"a"}}`, "", alterAlice(sha256, sha512), api.Applied, `{"version":1,"config":{"SCRAM-SHA-512":"new","x":"1"}}`},
		"replaced":               {`{"version":1,"config":{"SCRAM-SHA-512":"old"}}`, "", alterAlice(nil, sha512), api.Applied, `{"version":1,"config":{"SCRAM-SHA-512":"new"}}`},
		"last":                   {`{"version":1,"config":{"SCRAM-SHA-256":"a"}}`, "", alterAlice(sha256, nil), api.Applied, ""},
		"last, with clients":     {`{"version":1,"config":{"SCRAM-SHA-256":"a"}}`, "/clients", alterAlice(sha256, nil), api.Applied, `{"version":1,"config":{}}`},
		"no such credential":     {`{"version":1,"config":{"x":"1"}}`, "", alterAlice(sha256, sha512), api.Conflict, `{"version":1,"config":{"x":"1"}}`},
		"no such user":           {"", "", alterAlice(sha256, nil), api.Conflict, ""},
		"garbage is not touched": {`{"version":1,"config":7}`, "", alterAlice(nil, sha512), api.Failed, `{"version":1,"config":7}`},
		"too large": {"", "", alterAlice(nil, map[string]string{"SCRAM-SHA-512": strings.Repeat("x", znode.MaxSize)}), api.Failed,
			""},
	} {
		for _, fate := range []string{"", "before", "after"} {
			tr, st := newTree(t, Config{}, znode.PathConfigChanges, znode.PathConfig+"/users")
			if tt.before != "" {
				tr.put(alicePath, tt.before)
			}
			if tt.client != "" {
				tr.put(alicePath+tt.client, "")
			}
			tr.lose = func(n int) string {
				if n == 1 {
					return fate
				}
				return ""
			}
			got, err := commitAll(t, st, tt.write)
			if err != nil || got[0].Outcome != tt.outcome {
				t.Errorf("%s, reply lost %q: %+v, %v", name, fate, got[0], err)
			}
			after := ""
			if n := tr.nodes[alicePath]; n != nil {
				after = string(n.data)
			}
			if after != tt.after {
				t.Errorf("%s, reply lost %q: found %s, want %s", name, fate, after, tt.after)
			}
			if n := tr.notified(); (tt.outcome == api.Applied) != (len(n) == 1 && n[0] == notification) || len(n) > 1 {
				t.Errorf("%s, reply lost %q: notification %q", name, fate, n)
			}
		}
	}
}
