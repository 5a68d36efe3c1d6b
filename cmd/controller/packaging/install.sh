#!/bin/sh
# Installs a built Baton: install.sh BINARY SHARE DESTINATION PREFIX. SHARE has the man pages and completion scripts. DESTINATION is a directory to
# install below, "" for the root directory; PREFIX is where the files are at run time, for example /usr/local.
set -eu
binary=$1 share=$2 to=$3$4 prefix=$4
here=$(dirname "$0")
mkdir -p "$to/bin" "$to/lib/systemd/system" "$to/share/doc/baton"
install -m 755 "$binary" "$to/bin/baton"
cp -R "$share/." "$to/share"
sed "s|/usr/bin/baton|$prefix/bin/baton|" "$here/baton.service" > "$to/lib/systemd/system/baton.service"
install -m 644 "$here/baton.properties" "$here/kubernetes.yaml" "$here/../../../LICENSE" "$here/../../../admin/metrics/rules/alerts.yml" "$here/../../../admin/metrics/rules/dashboard.json" "$to/share/doc/baton"
install -m 644 "$here/../../../CHANGELOG.md" "$here/../../../SECURITY.md" "$to/share/doc/baton"
# The manual, without the pages for developers and their part of the index. Its links to files beside it stay right.
mkdir -p "$to/share/doc/baton/docs/how" "$to/share/doc/baton/docs/reference" "$to/share/doc/baton/docs/page"
for page in "$here"/../../../docs/*.md "$here"/../../../docs/how/*.md "$here"/../../../docs/reference/*.md; do
	sed -e 's|\.\./admin/metrics/rules/|../|g' -e '/^## Developers$/,$d' "$page" > "$to/share/doc/baton/docs/${page##*/docs/}"
done
install -m 644 "$here"/../../../docs/page/*-1440-light.png "$to/share/doc/baton/docs/page"
install -m 644 "$here"/../../../docs/recovery.sh "$to/share/doc/baton/docs"
chmod -R u=rwX,go=rX "$to/lib/systemd/system/baton.service" "$to/share/doc/baton"
