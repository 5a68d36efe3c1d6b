#!/bin/bash
# Tests the packages in dist/ on a fresh Debian and over the last release, the systemd unit, and `make install` from a clone. It needs root,
# apt-get and a Debian mirror.
set -euo pipefail
cd "$(dirname "$0")/../../.."
last_release=$(cat internal/version/LAST_RELEASE)
missing=
for program in debootstrap systemd-analyze git; do command -v $program > /dev/null || missing="$missing ${program/systemd-analyze/systemd}"; done
if [ -n "$missing" ]; then apt-get update -qq && apt-get install -y -qq -o DPkg::Lock::Timeout=300 $missing; fi
export BATON_ROOT BATON_DEB BATON_OLD_DEB BATON_TIER=release
dir=$(mktemp -d)
trap 'rm -rf --one-file-system "$dir"' EXIT

echo '=== git clone and make install'
git clone -q --bare . "$dir/baton.git"
git clone -q "file://$dir/baton.git" "$dir/clone"
make -C "$dir/clone" install PREFIX="$dir/usr"
"$dir/usr/bin/baton" version
test -s "$dir/usr/share/man/man1/baton.1"
rm -rf "$dir/clone"

echo '=== the systemd unit'
MANPATH=$dir/usr/share/man systemd-analyze verify "$dir/usr/lib/systemd/system/baton.service"
systemd-analyze security --offline=yes --threshold=20 "$dir/usr/lib/systemd/system/baton.service" | tail -1
if grep -q ^ProcSubset= "$dir/usr/lib/systemd/system/baton.service"; then echo 'ProcSubset=pid limits the listen backlog to 128'; exit 1; fi

echo '=== the package on a fresh Debian'
BATON_ROOT=$dir/root
BATON_DEB=$(ls "$PWD"/dist/baton_*_"$(dpkg --print-architecture)".deb)
debootstrap --variant=minbase --include=systemd,systemd-sysv,iproute2 "${DEBIAN:-bookworm}" "$BATON_ROOT" > "$dir/debootstrap.log" || { tail "$dir/debootstrap.log"; exit 1; }
${GO:-go} test -vet=off -count=1 -v -run '^TestDebian$' ./cmd/controller/packaging

echo '=== the package over that of the last release'
git clone -q --no-checkout . "$dir/old"
git -C "$dir/old" checkout -q --detach "$last_release"
MAKEFLAGS= env -u VERSION make -C "$dir/old" dist ALLOW_OLD_GO=1 GO="${GO:-go}" > "$dir/old.log" 2>&1 || { tail "$dir/old.log"; exit 1; }
BATON_OLD_DEB=$(ls "$dir"/old/dist/baton_*_"$(dpkg --print-architecture)".deb)
${GO:-go} test -vet=off -count=1 -v -run '^TestUpgrade$' ./cmd/controller/packaging

echo '=== a boot with systemd, before the host is ready'
cp "$BATON_DEB" "$BATON_ROOT/tmp/baton.deb"
chroot "$BATON_ROOT" dpkg --install /tmp/baton.deb
cmd/controller/packaging/boot.sh
