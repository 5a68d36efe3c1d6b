#!/bin/sh
# Fails if Go is older than the toolchain of go.mod, because a binary contains the standard library of its Go, with the vulnerabilities.
set -eu
cd "$(dirname "$0")/../../.."
needed=$(sed -n 's/^toolchain //p' go.mod)
used=$(${GO:-go} env GOVERSION)
if [ "$(printf '%s\n' "$needed" "$used" | sort -V | head -1)" = "$needed" ]; then exit 0; fi
if [ "${ALLOW_OLD_GO:-}" = 1 ]; then
	echo "warning: $used lacks the security fixes of $needed; use these packages only for tests" >&2
	exit 0
fi
cat >&2 <<END
No package was built: $used lacks the security fixes of $needed, the toolchain in go.mod.
Install $needed or later, or run one of these:
  make dist GOTOOLCHAIN=auto   # downloads $needed and builds with it; your installed Go stays as it is
  make dist ALLOW_OLD_GO=1     # builds with $used; use these packages only for tests
END
exit 1
