#!/usr/bin/env bash
# Installs with apt-get what `make test-ci` needs besides Go: a JDK (17 or newer), Maven, kcat, MIT's KDC, Chromium for the test
# of the web page, a C compiler for the race detector, and for root ip and nft. What is there already stays as it is.
# Where this cannot install anything, it prints the command and fails.
# The arguments python and node add what the tests of the client libraries need.
set -euo pipefail

for tool in "$@"; do
  [[ $tool == python || $tool == node ]] || { echo "unknown tool $tool; expected python or node" >&2; exit 2; }
done
wanted=(jdk maven kcat kerberos chromium gcc "$@")
# Only root can run the tests with a firewall in a network namespace, and the PATH of other users lacks nft.
if [[ $(id -u) == 0 ]]; then wanted+=(iproute2 nftables); fi

# javac comes with the JDK; java alone may be a runtime, or older.
have_jdk() {
  command -v java >/dev/null && command -v javac >/dev/null || return 1
  local version
  version=$(java -version 2>&1) || return 1
  [[ $version =~ \"([0-9]+) ]] && ((BASH_REMATCH[1] >= 17))
}

kerberos=(krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit faketime)

# installed says whether dpkg has all these packages.
installed() { [[ $(dpkg-query -W -f '${db:Status-Status} ' "$@" 2>/dev/null) == "$(printf 'installed %.0s' "$@")" ]]; }

have() {
  case $1 in
    jdk) have_jdk ;;
    maven) command -v mvn >/dev/null ;;
    kcat) command -v kcat >/dev/null ;;
    # The KDC's programs are in /usr/sbin. Tests also need kcat's plug-in for Kerberos, and a KDC with another time.
    kerberos) installed "${kerberos[@]}" ||
      { ! command -v dpkg-query >/dev/null && command -v krb5kdc >/dev/null && command -v faketime >/dev/null; } ;;
    chromium) command -v chromium >/dev/null && command -v chromedriver >/dev/null ;;
    gcc) [[ -n ${CC:-} ]] || command -v gcc >/dev/null ;;
    iproute2) command -v ip >/dev/null || installed iproute2 ;;
    nftables) command -v nft >/dev/null || installed nftables ;;
    python) python3 -m pip --version >/dev/null 2>&1 ;;
    node) command -v node >/dev/null && command -v npm >/dev/null ;;
  esac
}

missing() {
  local tool
  for tool in "${wanted[@]}"; do
    have "$tool" || echo "$tool"
  done
}

# Debian 13 has no Java 17; its default is newer.
jdk_package() {
  if ! command -v apt-cache >/dev/null || [[ -n $(apt-cache madison openjdk-17-jdk-headless 2>/dev/null) ]]; then
    echo openjdk-17-jdk-headless
  else
    echo default-jdk-headless
  fi
}

# set_packages names the packages of the missing tools.
set_packages() {
  packages=()
  local tool
  for tool in "${tools[@]}"; do
    case $tool in
      jdk) packages+=("$(jdk_package)") ;;
      kerberos) packages+=("${kerberos[@]}") ;;
      gcc) packages+=(gcc libc6-dev) ;;
      chromium) packages+=(chromium chromium-driver) ;;
      python) packages+=(python3 python3-pip) ;;
      node) packages+=(nodejs npm) ;;
      *) packages+=("$tool") ;;
    esac
  done
}

fail() {
  set_packages
  {
    echo "The tests on real Kafka need ${tools[*]}: $1. Run this command, then try again:"
    echo "  sudo apt-get update && sudo apt-get install -y --no-install-recommends ${packages[*]}"
  } >&2
  exit 1
}

mapfile -t tools < <(missing)
if ((${#tools[@]} == 0)); then exit 0; fi

command -v apt-get >/dev/null || fail "this machine has no apt-get to install them with"
as_root=()
if [[ $(id -u) != 0 ]]; then
  [[ -t 0 ]] || fail "only root can install them, and there is no terminal to ask for sudo"
  command -v sudo >/dev/null || fail "only root can install them, and there is no sudo"
  read -r -p "The tests on real Kafka need ${tools[*]}. Install with sudo apt-get? [y/N] " answer || true
  [[ ${answer:-} == [yY]* ]] || fail "not installed"
  as_root=(sudo)
fi

"${as_root[@]}" apt-get update -q || fail "apt-get update failed"
set_packages
"${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "${packages[@]}" ||
  fail "apt-get install failed"

mapfile -t tools < <(missing)
if ((${#tools[@]})); then fail "they are still missing after apt-get install; look for older ones earlier in PATH"; fi
