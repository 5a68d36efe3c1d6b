#!/bin/sh
# Prints the version of a build, such as 1.2.3+1700.gc0ffee00: the release, then the count of commits, which orders its builds, and the commit.
set -eu
cd "$(dirname "$0")/../../.."
version=$(cat internal/version/VERSION)
if [ -e .git ] && count=$(git rev-list --count HEAD 2> /dev/null); then
	version=$version+$count.g$(git describe --always --abbrev=8 --exclude '*' --dirty=.dirty)
fi
echo "$version"
