#!/bin/sh
# Adds to a directory with bin/baton what else the Containerfile needs: image.sh DIRECTORY.
set -eu
tree=$(cd "$1" && pwd)
cd "$(dirname "$0")"
cp Containerfile "$tree"
mkdir -p "$tree/container/tmp" "$tree/container/run/baton" "$tree/container/var/lib/baton"
${GO:-go} test -vet=off -count=1 . -run '^TestPublicCAs$' -public-cas "$tree/ca-certificates.crt"
