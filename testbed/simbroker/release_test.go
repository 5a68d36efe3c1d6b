package simbroker

import (
	"strings"
	"testing"
)

func TestABrokerDoesNotStartAsAReleaseThatCannotExist(t *testing.T) {
	for _, c := range []struct{ release, protocol, want string }{
		{"2.3.1", "", `release "2.3.1"`},
		{"2.9.0", "", `release "2.9.0"`},
		{"4.0.0", "", `release "4.0.0"`},
		{"newest", "", `release "newest"`},
		{"2.8.2", "3.3", `protocol "3.3"`},
		{"", "0.11", `protocol "0.11"`},
		{"3.3.2", "2.7-IV2", "no ZooKeeper servers"}, // the release and the protocol are accepted
	} {
		err := New(Options{Release: c.release, Protocol: c.protocol}).Start(t.Context())
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("release %q with protocol %q: %v, want an error about %s", c.release, c.protocol, err, c.want)
		}
	}
}
