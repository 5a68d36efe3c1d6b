package version

import (
	"regexp"
	"strings"

	"golang.org/x/mod/semver"
)

// OldestPeer is the oldest release beside which this one works in a cluster. Code that serves an older peer names its release, and is
// deleted when this number rises above it. That does not apply to stored data, which Baton reads from any release.
const OldestPeer = "1.0.0"

// commit matches the versions of the releases up to 0.3.0, which had no number.
var commit = regexp.MustCompile(`^[0-9a-f]{7,40}\b`)

// TooOld reports whether the version of another Baton is below OldestPeer. A text that a packager has made up proves nothing.
func TooOld(version string) bool {
	number, _, _ := strings.Cut("v"+strings.TrimPrefix(version, "v"), "-")
	return commit.MatchString(version) || semver.IsValid(number) && semver.Compare(number, "v"+OldestPeer) < 0
}

// UpgradeFirst completes a sentence about a Baton that is TooOld.
const UpgradeFirst = "is older than " + OldestPeer + ", the oldest release beside which this one works: " +
	"upgrade it to " + OldestPeer + " first"
