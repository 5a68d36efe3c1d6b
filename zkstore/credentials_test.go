package zkstore

import (
	"strings"
	"testing"

	"baton/zkstore/znode"
)

func TestScramCredentials(t *testing.T) {
	tr, st := newTree(t, Config{})
	tr.put(znode.PathUserConfigs+"/a%2Ab%20%7E", `{"version":1,"config":{"SCRAM-SHA-256":"salt=s","x":"1"}}`)
	tr.put(znode.PathUserConfigs+"/bad", `{"version":1,"config":{"SCRAM-SHA-256":["secret"]}}`)
	tr.put(znode.PathUserConfigs+"/<default>", `{"version":1,"config":{"SCRAM-SHA-256":"salt=s"}}`)
	for _, c := range []struct{ mechanism, user, want string }{
		{"SCRAM-SHA-256", "a*b ~", "salt=s"}, {"SCRAM-SHA-512", "a*b ~", ""}, {"SCRAM-SHA-256", "other", ""}, {"SCRAM-SHA-256", "", ""}, {"SCRAM-SHA-256", "<default>", ""},
	} {
		if got, err := st.s.Configs.Scram(t.Context(), c.mechanism, c.user); got != c.want || err != nil {
			t.Errorf("%s of %q: %q, %v", c.mechanism, c.user, got, err)
		}
	}
	if _, err := st.s.Configs.Scram(t.Context(), "SCRAM-SHA-256", "bad"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("an unreadable credential: %v", err)
	}
}
