package topicsettings

import (
	"strconv"
	"strings"
)

// formatReleases has the releases that message.format.version accepts, with their number of internal versions (-IV0
// …). 0 means that the release has none. The draft versions of 4.0 in Kafka 3.9.1 are left out.
var formatReleases = map[string]int{
	"0.8.0": 0, "0.8.1": 0, "0.8.2": 0, "0.9.0": 0, "0.10.0": 2, "0.10.1": 3, "0.10.2": 1, "0.11.0": 3,
	"1.0": 1, "1.1": 1, "2.0": 2, "2.1": 3, "2.2": 2, "2.3": 2, "2.4": 2, "2.5": 1, "2.6": 1, "2.7": 3, "2.8": 2,
	"3.0": 2, "3.1": 1, "3.2": 1, "3.3": 4, "3.4": 1, "3.5": 3, "3.6": 3, "3.7": 5, "3.8": 1, "3.9": 1,
}

// checkFormatVersion accepts releases up to that of the brokers, their internal versions, and longer release numbers.
// A broker that does not know the version rejects every LeaderAndIsr request with the topic. From inter-broker
// protocol 3.0 on, brokers ignore the value (KIP-724) but still reject an invalid version.
func checkFormatVersion(d Def, v string) *Error {
	parts := strings.Split(v, ".")
	n := 2
	if parts[0] == "0" {
		n = 3
	}
	name, iv, hasIV := strings.Cut(strings.Join(parts[:min(n, len(parts))], "."), "-IV")
	ivs, ok := formatReleases[name]
	if ok && hasIV {
		i, err := strconv.Atoi(iv)
		ok = err == nil && i >= 0 && i < ivs && strconv.Itoa(i) == iv
	}
	if ok {
		release, err := ReleaseOf(name)
		ok = err == nil && !d.release.before(release)
	}
	switch {
	case ok:
		return nil
	case d.release.before(Release{3, 3}):
		return invalidValue(d, v, "Version `"+v+"` is not a valid version")
	}
	return invalidValue(d, v, "Version "+v+" is not a valid version")
}
