#!/usr/bin/env bash
# Runs promtool with the given arguments: the one on PATH, or else that of Debian's package prometheus, which is unpacked into .cache. The package is not
# installed, because that would start a server. The exit code is 127 if promtool is missing and cannot be fetched.
set -euo pipefail

if command -v promtool >/dev/null; then exec promtool "$@"; fi

cache=$(cd "$(dirname "$0")/../../.." && pwd)/.cache/promtool
if [[ ! -x $cache/promtool ]]; then
  fail() { echo "promtool is missing, and $1. Install it, for example with the package prometheus." >&2; exit 127; }
  command -v apt-get >/dev/null && command -v dpkg-deb >/dev/null || fail "this is no Debian system to fetch it from"
  mkdir -p "$cache"
  new=$(mktemp -d "$cache/new.XXXXXX")
  trap 'rm -rf "$new"' EXIT
  fetch() { (cd "$new" && timeout 60 apt-get -q download prometheus) >&2; }
  fetch || { [[ $(id -u) == 0 ]] && timeout 60 apt-get -q update >&2 && fetch; } || fail "apt-get cannot fetch it"
  dpkg-deb -x "$new"/prometheus_*.deb "$new"
  mv "$new/usr/bin/promtool" "$cache/promtool"
  rm -rf "$new"
  trap - EXIT
fi
exec "$cache/promtool" "$@"
