#!/bin/sh
# Runs after a deb or rpm package is installed or upgraded.
set -e

# The service is a member of the brokers' group, kafka, to read their configuration.
for group in baton kafka; do
	getent group $group > /dev/null || groupadd --system $group
done
getent passwd baton > /dev/null ||
	useradd --system --gid baton --home-dir /var/lib/baton --no-create-home --shell /usr/sbin/nologin baton
# The first installation of a deb package creates the settings; nfpm.yaml says why.
if [ "$1" = configure ] && [ -z "$2" ] && [ ! -e /etc/baton/baton.properties ]; then
	install -m 640 /usr/lib/baton/baton.properties /etc/baton/baton.properties
fi
# The settings can contain passwords. An operator may have moved them to another file.
if [ -e /etc/baton/baton.properties ]; then chgrp baton /etc/baton/baton.properties; fi

[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload || true
systemctl --quiet is-active baton.service || exit 0

# An upgrade: restart with the new version. Another Baton gets the controller role first. If there is none, this one takes it again afterwards, unless
# another Baton was faster. Never `handback`: it would keep every Baton from the role until an operator runs `takeover`.
active=
if baton status -o json --timeout 10s 2> /dev/null | tr -d ' \n' | grep -q '"instance":{[^}]*"role":"active"'; then
	active=yes
	if baton handover --yes --reason 'package upgrade' --timeout 1m; then active=; fi
fi
systemctl restart baton.service || { echo 'baton: the service did not start again: see journalctl -u baton' >&2; exit 0; }
[ -n "$active" ] || exit 0
for _ in 1 2 3 4 5 6 7 8 9 10 11 12; do
	code=0
	baton takeover --yes --reason 'package upgrade' --timeout 1m || code=$?
	[ $code = 5 ] || break # 5: not connected to ZooKeeper yet
	sleep 5
done
[ $code = 0 ] || echo 'baton: a broker is the controller now: run `baton takeover`' >&2
exit 0
