package topicsettings

import (
	"fmt"
	"strconv"
	"strings"
)

// Release is a Kafka release, such as 3.9. The zero value means 3.9, the last release with ZooKeeper.
type Release struct{ Major, Minor int }

// oldest is the first release that Baton supports. Its brokers may use an older inter-broker protocol version, but
// they have the configs and message formats of 2.4.
var oldest = Release{2, 4}

// ReleaseOf returns the release of an inter-broker protocol version such as 2.8-IV1. For versions before 2.4 it
// returns 2.4.
func ReleaseOf(protocol string) (Release, error) {
	parts := strings.SplitN(protocol, ".", 3)
	if len(parts) < 2 {
		return Release{}, fmt.Errorf("invalid inter-broker protocol version %q", protocol)
	}
	minor, _, _ := strings.Cut(parts[1], "-IV")
	major, err := strconv.Atoi(parts[0])
	n, err2 := strconv.Atoi(minor)
	if err != nil || err2 != nil {
		return Release{}, fmt.Errorf("invalid inter-broker protocol version %q", protocol)
	}
	if r := (Release{major, n}); !r.before(oldest) {
		return r, nil
	}
	return oldest, nil
}

// before reports whether r is older than o. The zero value is the newest release.
func (r Release) before(o Release) bool {
	if r == (Release{}) {
		return false
	}
	return r.Major < o.Major || r.Major == o.Major && r.Minor < o.Minor
}
